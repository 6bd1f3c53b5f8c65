/**
 * The protocol-independent part of a client connection: byte counters, and pausing of
 * reads. A subclass for each protocol parses and runs the commands.
 */
import type { Logger } from "../base/logger.ts";
import type { BufferLimit } from "../server/clients.ts";
import type { ClosingReason } from "../transport/closing.ts";
import type { ByteStream, StreamHandler } from "../transport/stream.ts";
import type { ClientMemory, Holder } from "./client-memory.ts";
import type { ClientOutput } from "./client-output.ts";
import type { OpenConnection } from "./open-connections.ts";
import type { WatchedStream } from "./watch/watched-stream.ts";

/** The services that a connection needs from its door (listener). */
export interface ConnectionDoor<Connection> {
  readonly log: Logger;
  readonly memory: ClientMemory;
  /** Returns the time in ms since the epoch. */
  now(): number;
  /** Updates the store's clock, and returns the time in ms since the epoch. */
  updateClock(): number;
  /** Reports that the connection has closed. */
  closed(connection: Connection): void;
}

/** The state of a client that every protocol has. */
export interface BasicSession {
  readonly facts: { readonly id: number; readonly remoteAddress: string };
  readonly noEvict: boolean;
}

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

export abstract class ClientConnection<ClientState extends BasicSession>
  implements StreamHandler, OpenConnection, Holder
{
  readonly session: ClientState;
  abstract readonly output: ClientOutput;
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
  /** True if the node is shutting down. Input that arrives from now on is discarded. */
  isStopping = false;
  /** True if the shutdown has lasted so long that buffered commands are no longer started. */
  protected isHalted = false;
  /** The bytes received since the client connected, and the number of reads from the stream. */
  inputBytes = 0;
  reads = 0;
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

  get inputMemoryBytes(): number {
    return this.pendingInputBytes;
  }

  get awaitsInput(): boolean {
    return !this.waiting && !this.isHeldByProxy && !this.#pausedByPace && !this.#pausedByIndexing;
  }

  get isRunning(): boolean {
    return false;
  }

  get stateBytes(): number {
    return 0;
  }

  get outputBytes(): number {
    return this.output.bytes;
  }

  get writes(): number {
    return this.output.writes;
  }

  get pendingOutputBytes(): number {
    return this.#closed ? 0 : this.output.pendingBytes;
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
    this.output.drained();
  }

  closed(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.output.discard();
    this.#door.memory.remove(this);
    this.forget();
    this.#door.closed(this);
  }

  protected write(bytes: Uint8Array): void {
    if (!this.#isReceiving) this.#lateOutputAt = this.#door.now();
    if (this.isStopping) this.closeGraceMs = undefined;
    this.output.write(bytes);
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
    this.output.countRelayed(bytes, this.isSubscribed);
  }

  /** Counts input that is waiting for the backend. A negative value releases it. */
  holdInput(bytes: number): void {
    this.backendInputBytes += bytes;
    this.countHeldInput();
  }

  /** Must be called when input that has not reached this connection has grown or shrunk. */
  countHeldInput(): void {
    this.#door.memory.countInput(this);
  }

  /**
   * Suspends the client until its output drains. `pendingBytes` is the input that has not run yet.
   */
  protected hold(pendingBytes: number): void {
    this.#isHeld = true;
    this.#door.memory.hold(this);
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
  protected pauseWhileWaiting(
    pendingBytes: number,
    enoughBytes = MAX_INPUT_WHILE_WAITING_BYTES,
  ): void {
    const limit = this.#isBlocked ? MAX_INPUT_WHILE_BLOCKED_BYTES : enoughBytes;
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

  evict(heldBytes: number): void {
    const budget = this.#door.memory.limits.inFlightBudgetBytes;
    if (this.output.pausedMs !== 0) {
      this.cutOff(`in-flight-budget of all clients: ${budget}`, "budget");
      return;
    }
    this.#door.log.warn(
      `${this.#name} at ${this.session.facts.remoteAddress} was disconnected: it held ${heldBytes} bytes while all clients held more than ${budget} (in-flight-budget)`,
    );
    this.output.discard();
    this.explain("stalled");
    this.kill(false);
  }

  /**
   * Disconnects a client that does not read its replies. `exceeded` names the exceeded limit and its
   * value, for the log.
   */
  cutOff(
    exceeded = `client-output-buffer-limit: ${this.#door.memory.limits.outputLimitBytes}`,
    limit: BufferLimit = "output",
  ): void {
    if (!this.output.isOpen) return;
    this.exceededLimit = limit;
    this.#door.log.warn(
      `${this.#name} at ${this.session.facts.remoteAddress} does not read its replies and was disconnected: ${this.pendingOutputBytes} bytes (${exceeded}) waited for it`,
    );
    this.output.discard();
    this.explain("unread");
    this.kill(false);
  }

  /**
   * Handles an internal error that cannot be reported in a reply. The connection closes because the
   * state of its input is unknown, and other connections continue. A kernel trap is rethrown,
   * because the table may be corrupt and no client may continue.
   */
  giveUp(error: unknown): void {
    if (error instanceof WebAssembly.RuntimeError) throw error;
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#door.log.error(`${this.#name} was closed because of an internal error: ${detail}`);
    this.explain("failed");
    this.kill(false);
  }
}
