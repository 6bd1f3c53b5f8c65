/**
 * The protocol-independent part of a client connection: byte counters, backpressure, and pausing of
 * reads. A subclass for each protocol parses and runs the commands.
 */
import type { Logger } from "../base/logger.ts";
import type { BufferLimit } from "../server/clients.ts";
import type { ClosingReason } from "../transport/closing.ts";
import type { ByteStream, StreamHandler } from "../transport/stream.ts";
import type { OpenConnection } from "./open-connections.ts";
import type { PushBacklog } from "./push-backlog.ts";
import type { WatchedStream } from "./watch/watched-stream.ts";

/** The services that a connection needs from its door (listener). */
export interface ConnectionDoor<Connection> {
  readonly log: Logger;
  /** Maximum bytes of unsent replies per client. */
  readonly outputLimitBytes: number;
  /** True if the budget is exceeded, and unread replies are a cause of that. */
  readonly delaysReplies: boolean;
  /** Returns the time in ms since the epoch. */
  now(): number;
  /** Updates the store's clock, and returns the time in ms since the epoch. */
  updateClock(): number;
  /** Reports that a large amount of output is waiting for the client. */
  noteReplies(connection: Connection): void;
  /** Suspends a client until its output drains. The door then calls goOn(). */
  hold(connection: Connection): void;
  /** Reports that the buffered output of a client has been sent. */
  drained(connection: Connection): void;
  /** Adjusts the count of buffered input bytes. */
  addPending(bytes: number): void;
  /** Reports that the connection has closed. */
  closed(connection: Connection): void;
}

/** The door counts a client's unsent output above this size, and the budget can delay the client. */
export const MANY_REPLY_BYTES = 64 * 1024;
/**
 * Maximum input to buffer after a command that is waiting. Beyond it, reading pauses until the
 * command has its reply.
 */
const MAX_INPUT_WHILE_WAITING_BYTES = 64 * 1024;
/**
 * The same limit after a blocking command. A close is visible only after all earlier input, and a
 * closed client must not take an element. The socket buffers of both ends hold less.
 */
const MAX_INPUT_WHILE_BLOCKED_BYTES = 16 * 1024 * 1024;

/** A connection without traffic for this many ms has no reply in transit that a reset could lose. */
const IDLE_MS = 2000;
/** How long a shutdown waits for the client of such a connection to close it, in ms. */
const IDLE_GRACE_MS = 50;

export abstract class ClientConnection<ClientState extends OpenConnection["session"]>
  implements StreamHandler, OpenConnection
{
  readonly session: ClientState;
  protected readonly stream: ByteStream;
  /** Set for a network client of a cluster member. It lies beneath `stream`. */
  origin: WatchedStream | undefined;
  readonly #door: ConnectionDoor<ClientConnection<ClientState>>;
  readonly #name: string;
  /**
   * True while a command is waiting for its reply. No other command of this client runs meanwhile.
   */
  protected isWaiting = false;
  /** True while the client is suspended until its output drains. */
  #isHeld = false;
  #isBlocked = false;
  /**
   * Reading is paused because the client uses much of the shared budget, or (next field) because
   * enough input is buffered after a waiting command.
   */
  #pausedByBudget = false;
  #pausedByWait = false;
  /** Reading is paused because the client exceeded its rate limit. */
  #pausedByPace = false;
  /** Reading is paused until the search indexes have caught up with the client's writes. */
  #pausedByIndexing = false;
  #paused = false;
  #closed = false;
  isCutOff = false;
  /** Created when the client first lags behind its pushes. All later output follows its contents. */
  protected backlog: PushBacklog | undefined;
  /** True while the output that is written is a push. */
  protected isPushing = false;
  /** The total size of the written replies, and its value when little output was last pending. */
  protected replyBytes = 0;
  #readReplyBytes = 0;
  /** True if the node is shutting down. Input that arrives from now on is discarded. */
  isStopping = false;
  /** True if the shutdown has lasted so long that buffered commands are no longer started. */
  protected isHalted = false;
  /** Bytes of output that the client had read at the last call of noteTaken(). */
  #takenBytes = 0;
  #writeProgress = 0;
  /**
   * When the client last read some of its pending output, in ms since the epoch. 0 if no output is
   * pending.
   */
  takenAt = 0;
  /** Bytes received and sent since the client connected. */
  inputBytes = 0;
  outputBytes = 0;
  /** The number of reads from the stream, and of writes to it. */
  reads = 0;
  writes = 0;
  /** Set if the client is being disconnected because of a limit. */
  exceededLimit: BufferLimit | undefined;
  /** Time of the last byte received, ms since the epoch. */
  lastInputAt = 0;
  /** Time of the last output that was not an immediate reply, in ms since the epoch. */
  #lateOutputAt = 0;
  #isReceiving = false;
  /** The argument for ByteStream.end(). Connection pools often ignore the end of the stream. */
  protected closeGraceMs: number | undefined;

  /** True if the backend pushes messages to this client, which may therefore stay idle. */
  isSubscribed = false;
  /** True while commands are waiting to be passed to the backend. */
  isHeldByProxy = false;
  /** Bytes of the commands that are waiting to be passed to the backend. */
  protected backendInputBytes = 0;

  /** `kind` is the name for this door's clients in log messages. */
  protected constructor(
    door: ConnectionDoor<ClientConnection<ClientState>>,
    stream: ByteStream,
    session: ClientState,
    kind: string,
  ) {
    this.#door = door;
    this.stream = stream;
    this.session = session;
    this.#name = `${kind} ${session.facts.id}`;
    this.lastInputAt = door.now();
  }

  /** Bytes of commands that are incomplete or have not run yet. */
  abstract get pendingInputBytes(): number;
  abstract get mustWait(): boolean;
  abstract ended(): void;
  /** Answers the received commands, then closes the connection. */
  abstract finish(): void;
  abstract kill(afterReplies: boolean): void;
  /** True if no more commands will run. The connection closes once its replies are sent. */
  protected abstract get isEnding(): boolean;
  /**
   * Processes newly received bytes, after the store's clock has been updated. The bytes are valid
   * only during the call.
   */
  protected abstract take(bytes: Uint8Array): void;
  /** Runs the commands that were waiting. */
  protected abstract resume(): void;
  /** Releases everything held for the connection after it has closed. */
  protected abstract forget(): void;

  watchThrough(origin: WatchedStream | undefined): void {
    this.origin = origin;
    if (origin !== undefined) origin.reader = this;
  }

  /** Records why the connection is about to be closed, for transports that can report it. */
  explain(why: ClosingReason): void {
    if (why === "stalled") this.exceededLimit ??= "budget";
    this.stream.explain?.(why);
  }

  /** True if the client is waiting for a reply or for its output to drain. */
  get waiting(): boolean {
    return this.isWaiting || this.#isHeld;
  }

  /** Bytes of replies and pushes that the client has not read yet. */
  get pendingOutputBytes(): number {
    return this.writtenBytes;
  }

  /** The part of those bytes that has been written. */
  protected get writtenBytes(): number {
    return this.#closed ? 0 : this.stream.bufferedBytes + (this.backlog?.bytes ?? 0);
  }

  get heldOutputBytes(): number {
    return this.#closed ? 0 : this.stream.bufferedBytes + (this.backlog?.overheadBytes ?? 0);
  }

  get heldReplyBytes(): number {
    const bytes = this.replyBytes - this.#readReplyBytes;
    return bytes === 0 ? 0 : Math.min(bytes, this.writtenBytes);
  }

  get unreadPushBytes(): number {
    return this.heldOutputBytes + (this.backlog?.bytes ?? 0) - this.heldReplyBytes;
  }

  /** The memory of the output, with this client's part of the pushes that clients share. */
  get outputMemoryBytes(): number {
    return this.heldOutputBytes + (this.backlog?.proportionalBytes ?? 0);
  }

  protected get isClosed(): boolean {
    return this.#closed;
  }

  received(bytes: Uint8Array): void {
    if (this.#closed || this.isEnding) return;
    // The proxy discards new input itself, and passes on only commands that it had buffered.
    if (this.isStopping && !this.isHeldByProxy) return;
    this.inputBytes += bytes.length;
    this.reads++;
    this.lastInputAt = this.#door.updateClock();
    this.#isReceiving = true;
    try {
      this.take(bytes);
    } catch (error) {
      this.giveUp(error);
    } finally {
      this.#isReceiving = false;
    }
  }

  stop(): void {
    this.origin?.release();
    this.isStopping = true;
    if (this.#isIdle) this.closeGraceMs = IDLE_GRACE_MS;
    this.explain("stopping");
    this.#updateReading();
    this.finish();
  }

  get #isIdle(): boolean {
    if (this.waiting || this.pendingInputBytes + this.pendingOutputBytes > 0) return false;
    return this.#door.now() - Math.max(this.lastInputAt, this.#lateOutputAt) >= IDLE_MS;
  }

  halt(): void {
    this.isHalted = true;
    if (!this.waiting) this.kill(true);
  }

  drained(): void {
    this.#lateOutputAt = this.#door.now();
    this.backlog?.send(true);
    this.#door.drained(this);
  }

  closed(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.backlog?.clear();
    this.forget();
    this.#door.closed(this);
  }

  /** True if replies can still be sent to the client. */
  protected get takesReplies(): boolean {
    return !this.#closed && !this.isCutOff;
  }

  protected write(bytes: Uint8Array): void {
    if (!this.takesReplies) return;
    this.outputBytes += bytes.length;
    this.writes++;
    if (!this.#isReceiving) this.#lateOutputAt = this.#door.now();
    if (this.isStopping) this.closeGraceMs = undefined;
    if (!this.isPushing) this.replyBytes += bytes.length;
    this.transmit(bytes);
    this.#noteWritten();
  }

  /** Passes output on to the stream. */
  protected transmit(bytes: Uint8Array): void {
    this.stream.write(bytes);
  }

  /** Notifies the door if a large amount of output is pending. */
  #noteWritten(): void {
    if (this.writtenBytes > MANY_REPLY_BYTES) this.#door.noteReplies(this);
    else this.#readReplyBytes = this.replyBytes;
  }

  /** Closes the stream after all output. */
  protected endStream(graceMs?: number): void {
    if (this.backlog === undefined) this.stream.end(graceMs);
    else this.backlog.end(graceMs);
  }

  protected countInput(bytes: number): void {
    this.inputBytes += bytes;
    this.lastInputAt = this.#door.now();
  }

  /**
   * Counts input that bypasses this connection on its way to the backend. A negative value undoes
   * the count.
   */
  countRelayedInput(bytes: number): void {
    this.countInput(bytes);
    this.reads += Math.sign(bytes);
  }

  /** Counts output that the backend sent to the client. */
  countRelayedOutput(bytes: number): void {
    this.outputBytes += bytes;
    this.writes++;
    if (!this.isSubscribed) this.replyBytes += bytes;
    this.#noteWritten();
  }

  /** Counts a copy of all replies that the stream now buffers, such as an HTTP response. */
  countBufferedReplies(): void {
    this.replyBytes = this.#readReplyBytes + this.writtenBytes;
    this.#noteWritten();
  }

  /** Counts input that is waiting for the backend. A negative value releases it. */
  holdInput(bytes: number): void {
    this.backendInputBytes += bytes;
    this.#door.addPending(bytes);
  }

  /**
   * Suspends the client until its output drains. `pendingBytes` is the input that has not run yet.
   */
  protected hold(pendingBytes: number): void {
    this.#isHeld = true;
    this.#door.hold(this);
    this.pauseWhileWaiting(pendingBytes);
  }

  goOn(): void {
    if (this.#closed || !this.#isHeld) return;
    this.#isHeld = false;
    try {
      this.resume();
    } catch (error) {
      this.giveUp(error);
    }
  }

  /** Pauses or resumes reading on behalf of the shared budget. */
  setPaused(paused: boolean): void {
    this.#pausedByBudget = paused;
    this.#updateReading();
  }

  /** Pauses reading from a waiting client once enough of its input is buffered. */
  protected pauseWhileWaiting(pendingBytes: number): void {
    const limit = this.#isBlocked ? MAX_INPUT_WHILE_BLOCKED_BYTES : MAX_INPUT_WHILE_WAITING_BYTES;
    this.#pausedByWait = pendingBytes > limit;
    this.#updateReading();
  }

  /** Records whether the client is in a blocking command that a close would cancel. */
  setBlocked(isBlocked: boolean): void {
    this.#isBlocked = isBlocked;
    if (isBlocked && this.#pausedByWait) this.pauseWhileWaiting(this.pendingInputBytes);
  }

  /** Resumes reading after the client has stopped waiting. */
  protected resumeReading(): void {
    this.#pausedByWait = false;
    this.#updateReading();
  }

  /** True if reading is paused because the client exceeded its rate limit. */
  get isThrottled(): boolean {
    return this.#pausedByPace;
  }

  protected setThrottled(isThrottled: boolean): void {
    this.#pausedByPace = isThrottled;
    this.#updateReading();
  }

  protected setPausedByIndexing(paused: boolean): void {
    this.#pausedByIndexing = paused;
    this.#updateReading();
  }

  #updateReading(): void {
    const hasReason =
      this.#pausedByBudget || this.#pausedByWait || this.#pausedByPace || this.#pausedByIndexing;
    // A client may read its replies only after it has sent its whole pipeline.
    const paused = hasReason && !this.isStopping;
    if (this.#paused === paused || this.#closed) return;
    this.#paused = paused;
    if (paused) this.stream.pause();
    else this.stream.resume();
  }

  noteTaken(now: number): number {
    // A stream does not report that a small amount has drained.
    this.backlog?.send();
    const bytes = this.pendingOutputBytes;
    const { writtenBytes } = this;
    const taken = this.outputBytes - writtenBytes;
    const { writeProgress = 0 } = this.stream;
    const hasRead =
      writtenBytes === 0 || taken > this.#takenBytes || writeProgress !== this.#writeProgress;
    if (bytes === 0) this.takenAt = 0;
    else if (hasRead || this.takenAt === 0) this.takenAt = now;
    this.#takenBytes = taken;
    this.#writeProgress = writeProgress;
    return bytes;
  }

  /**
   * Disconnects a client that does not read its replies. `exceeded` names the exceeded limit and its
   * value, for the log.
   */
  cutOff(
    exceeded = `client-output-buffer-limit: ${this.#door.outputLimitBytes}`,
    limit: BufferLimit = "output",
  ): void {
    if (!this.takesReplies) return;
    this.exceededLimit = limit;
    this.isCutOff = true;
    this.#door.log.warn(
      `${this.#name} at ${this.session.facts.remoteAddress} does not read its replies and was disconnected: ${this.pendingOutputBytes} bytes (${exceeded}) waited for it`,
    );
    this.backlog?.clear();
    this.explain("unread");
    this.kill(false);
  }

  /**
   * Handles an internal error that cannot be reported in a reply. The connection closes because the
   * state of its input is unknown, and other connections continue. A kernel trap is rethrown,
   * because the table may be corrupt and no client may continue.
   */
  protected giveUp(error: unknown): void {
    if (error instanceof WebAssembly.RuntimeError) throw error;
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#door.log.error(`${this.#name} was closed because of an internal error: ${detail}`);
    this.explain("failed");
    this.kill(false);
  }
}
