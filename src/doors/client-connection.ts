/**
 * A client that is connected at a door, whatever it speaks: what it has sent and taken, when it must wait, and when nothing is read
 * from it. What came is run by the connection of each protocol.
 */
import type { Logger } from "../base/logger.ts";
import type { ClosingReason } from "../transport/closing.ts";
import type { ByteStream, StreamHandler } from "../transport/stream.ts";
import type { OpenConnection } from "./open-connections.ts";

/** What a connection needs of the door that it came in by. */
export interface ConnectionDoor<Connection> {
  readonly log: Logger;
  /** Bytes of replies that may wait for one client. */
  readonly outputLimitBytes: number;
  /** Whether replies wait for clients, and all that is held for clients is more than the budget. */
  readonly isOverBudget: boolean;
  /** The time, in ms since the epoch. */
  now(): number;
  /** Gives the store the time, in ms since the epoch, and returns it. */
  updateClock(): number;
  /** Many bytes of replies wait for the client. */
  noteReplies(connection: Connection): void;
  /** The client must wait for replies to leave: goOn() when they may have. */
  hold(connection: Connection): void;
  /** Replies have left. */
  drained(): void;
  /** Counts bytes of commands in part. */
  addPending(bytes: number): void;
  /** The connection is gone. */
  closed(connection: Connection): void;
}

/** Bytes of replies that wait for a client, from which on the door counts them. */
const MANY_REPLY_BYTES = 64 * 1024;
/** Bytes that may come behind a command that waits, before reading stops until it has its reply. */
const MAX_BEHIND_WAIT_BYTES = 64 * 1024;

export abstract class ClientConnection<ClientState extends OpenConnection["session"]>
  implements StreamHandler, OpenConnection
{
  readonly session: ClientState;
  protected readonly stream: ByteStream;
  readonly #door: ConnectionDoor<ClientConnection<ClientState>>;
  readonly #name: string;
  /** A command waits for its reply; nothing else of this client runs. */
  protected isWaiting = false;
  /** Replies must leave before more of this client runs. */
  #isHeld = false;
  /** Why nothing is read from the client: it holds much of the budget, or enough to go on with when it has waited. */
  #pausedByBudget = false;
  #pausedByWait = false;
  /** The client has sent more than it may. */
  #pausedByPace = false;
  #paused = false;
  #closed = false;
  #isCutOff = false;
  /** Bytes of replies that the client had taken when noteTaken() looked. */
  #takenBytes = 0;
  /** When the client last took some of the replies that wait, ms since the epoch; 0: none do. */
  takenAt = 0;
  /** Bytes received and sent since the client connected. */
  inputBytes = 0;
  outputBytes = 0;
  /** Time of the last byte received, ms since the epoch. */
  lastInputAt = 0;

  /** The client gets what it does not ask for from the server behind the node: it need not send anything. */
  isListener = false;
  /** Commands wait for the server behind the node. */
  waitsInFront = false;
  /** Bytes of them. */
  protected heldInFrontBytes = 0;

  /** `kind`: what the log calls a client of this door. */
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

  /** Bytes of commands that are not whole yet, or have not run. */
  abstract get pendingInputBytes(): number;
  abstract get mustWait(): boolean;
  abstract ended(): void;
  abstract finish(): void;
  abstract kill(afterReplies: boolean): void;
  /** Whether nothing more of this client runs: it closes when what is answered has been sent. */
  protected abstract get isEnding(): boolean;
  /** Takes bytes that came just now, which the store knows; they are there until this returns. */
  protected abstract take(bytes: Uint8Array): void;
  /** Runs what has waited. */
  protected abstract resume(): void;
  /** The connection is gone, and what is held for it goes too. */
  protected abstract forget(): void;

  /** Says why the connection is about to be closed. */
  explain(why: ClosingReason): void {
    this.stream.explain?.(why);
  }

  /** Whether a command of this client waits, for its reply or for replies to leave. */
  get waiting(): boolean {
    return this.isWaiting || this.#isHeld;
  }

  /** Bytes of replies that the client has not taken. */
  get pendingOutputBytes(): number {
    return this.#closed ? 0 : this.stream.bufferedBytes;
  }

  protected get isClosed(): boolean {
    return this.#closed;
  }

  received(bytes: Uint8Array): void {
    if (this.#closed || this.isEnding) return;
    this.inputBytes += bytes.length;
    this.lastInputAt = this.#door.updateClock();
    try {
      this.take(bytes);
    } catch (error) {
      this.giveUp(error);
    }
  }

  drained(): void {
    this.#door.drained();
  }

  closed(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.forget();
    this.#door.closed(this);
  }

  /** Whether the client may still be sent something. */
  protected get takesReplies(): boolean {
    return !this.#closed && !this.#isCutOff;
  }

  protected write(bytes: Uint8Array): void {
    if (!this.takesReplies) return;
    this.outputBytes += bytes.length;
    this.stream.write(bytes);
    this.noteReplies();
  }

  /** Tells the door where many bytes of replies wait. */
  protected noteReplies(): void {
    if (this.stream.bufferedBytes > MANY_REPLY_BYTES) this.#door.noteReplies(this);
  }

  protected countInput(bytes: number): void {
    this.inputBytes += bytes;
    this.lastInputAt = this.#door.now();
  }

  /** Counts bytes of commands that go to the server behind the node, or, below 0, do not. */
  passedIn(bytes: number): void {
    this.countInput(bytes);
  }

  /** Counts bytes that the server behind the node has answered. */
  passedOut(bytes: number): void {
    this.outputBytes += bytes;
    this.noteReplies();
  }

  /** Counts bytes of commands that wait for the server behind the node, or, below 0, do no more. */
  holdInput(bytes: number): void {
    this.heldInFrontBytes += bytes;
    this.#door.addPending(bytes);
  }

  /** Runs nothing more of this client before replies have left. `pendingBytes`: what has come and was not run. */
  protected hold(pendingBytes: number): void {
    this.#isHeld = true;
    this.#door.hold(this);
    this.pauseBehindWait(pendingBytes);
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

  /** Stops and starts reading from the client. */
  setPaused(paused: boolean): void {
    this.#pausedByBudget = paused;
    this.#updateReading();
  }

  /** Reads no more from a client that waits and has sent enough to go on with. */
  protected pauseBehindWait(pendingBytes: number): void {
    this.#pausedByWait = pendingBytes > MAX_BEHIND_WAIT_BYTES;
    this.#updateReading();
  }

  /** The client does not wait any more. */
  protected readOn(): void {
    this.#pausedByWait = false;
    this.#updateReading();
  }

  /** Whether nothing is read from the client because it has sent more than it may. */
  get isSlowed(): boolean {
    return this.#pausedByPace;
  }

  protected setSlowed(isSlowed: boolean): void {
    this.#pausedByPace = isSlowed;
    this.#updateReading();
  }

  #updateReading(): void {
    const paused = this.#pausedByBudget || this.#pausedByWait || this.#pausedByPace;
    if (this.#paused === paused || this.#closed) return;
    this.#paused = paused;
    if (paused) this.stream.pause();
    else this.stream.resume();
  }

  noteTaken(now: number): number {
    const bytes = this.pendingOutputBytes;
    const taken = this.outputBytes - bytes;
    if (bytes === 0) this.takenAt = 0;
    else if (taken > this.#takenBytes || this.takenAt === 0) this.takenAt = now;
    this.#takenBytes = taken;
    return bytes;
  }

  /** `limit`: what it is over, with the bytes that this allows. */
  cutOff(limit = `client-output-buffer-limit: ${this.#door.outputLimitBytes}`): void {
    this.#isCutOff = true;
    this.#door.log.warn(
      `${this.#name} at ${this.session.facts.remoteAddress} does not read its replies and was disconnected: ${this.pendingOutputBytes} bytes (${limit}) waited for it`,
    );
    this.explain("unread");
    this.kill(false);
  }

  /**
   * Something of our own failed where no reply answers for it. The connection closes, its input being in disorder; the others
   * go on. After a trap of the kernel nobody may: its table may be torn.
   */
  protected giveUp(error: unknown): void {
    if (error instanceof WebAssembly.RuntimeError) throw error;
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#door.log.error(`${this.#name} was closed because of an internal error: ${detail}`);
    this.explain("failed");
    this.kill(false);
  }
}
