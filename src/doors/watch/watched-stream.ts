/** The stream of a network client, which knows whether the client has given up on its commands. */
import type { Origin } from "../../engine/origin.ts";
import { ForwardingStream } from "../../transport/forwarding-stream.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import { DELAY_MS, type NetworkOutages } from "./network-outages.ts";

/** A step of a check is quiet if less input arrives. A closed socket's backlog arrives faster. */
const QUIET_BYTES = 32 * 1024;
/** A check ends after this many quiet steps in a row, or after MAX_STEPS. */
const QUIET_STEPS = 3;
const MAX_STEPS = 60;
/** The approximate duration of a check in which no input arrives, in ms. */
const QUIET_CHECK_MS = 50;
/** The socket buffers of both ends hold less, so a client that sends more is still connected. */
const MAX_CHECKED_BYTES = 16 * 1024 * 1024;
/** Input that follows a reply within this many ms is most likely the client's reaction to it. */
const REACTION_MS = 100;

/** The services that a stream needs from its ClientWatch. */
export interface StreamWatch {
  readonly mayRefuse: boolean;
  readonly outages: NetworkOutages | undefined;
  /** Calls noteStall() of all streams if the process has stalled. Returns Runtime.monotonic(). */
  look(): number;
  wasTroubledSince(time: number): boolean;
  /** Calls the stream's stepCheck() periodically, until its check has ended. */
  beginCheck(stream: WatchedStream): void;
  /** Counts the input that checks hold, or releases it. Returns false if there is too much. */
  hold(bytes: number): boolean;
  forget(stream: WatchedStream): void;
}

interface StreamReader {
  /** True while earlier commands delay new input. */
  readonly waiting: boolean;
  readonly pendingInputBytes?: number;
  /** Returns true if the next input would run only whole commands that change no data. */
  onlyReads?(bytes: Uint8Array): boolean;
}

/** The times that apply to input which an outage may have delayed. */
interface Doubt {
  readonly holdsUntil: number;
  readonly closeDueAt: number;
}

interface Check {
  steps: number;
  quietSteps: number;
  /** The held bytes at the previous step. */
  bytesBefore: number;
  /** The check does not end before this time. */
  until: number;
  readonly waiting: (() => void)[];
}

export class WatchedStream extends ForwardingStream implements StreamHandler, Origin {
  reader: StreamReader | undefined;
  /** The time at which the connection was accepted, in ms of Runtime.monotonic(). */
  readonly acceptedAt: number;
  isRefused = false;
  isPlain: (() => boolean) | undefined;
  readonly #watch: StreamWatch;
  #handler: StreamHandler | undefined;
  /** The time at which the oldest unanswered command began to wait. */
  #progressAt: number;
  /** When the client was last heard, and (next field) last sent output while it was in doubt. */
  #heardAt: number;
  #writtenAt = Number.NEGATIVE_INFINITY;
  #hasHadInput = false;
  /** Until this time, a close may follow the input that an outage has delayed. */
  #closeDueAt = Number.NEGATIVE_INFINITY;
  /** Set while the delayed input has consisted of reads, because a write may still follow. */
  #doubt: Doubt | undefined;
  #isDelayed = false;
  #hasLeft = false;
  #isPaused = false;
  #check: Check | undefined;
  #checkedAt = Number.NEGATIVE_INFINITY;
  /** The input that has arrived during the check. It stays here if the client has left. */
  #held: Uint8Array[] = [];
  #heldBytes = 0;

  constructor(inner: ByteStream, watch: StreamWatch) {
    super(inner);
    this.#watch = watch;
    this.acceptedAt = watch.look();
    this.#progressAt = this.acceptedAt;
    this.#heardAt = inner.quietSince ?? this.acceptedAt;
    watch.outages?.noteClient(this.acceptedAt);
  }

  get mayBeRefused(): boolean {
    return this.#watch.mayRefuse;
  }

  get isGone(): boolean {
    if (!this.#hasLeft) return false;
    this.#isDelayed ||= this.#hasWaitedLong(this.#watch.look());
    return this.#isDelayed;
  }

  untilChecked(): Promise<void> | undefined {
    const now = this.#watch.look();
    // A stream that is not being read does not report its end.
    const isUnknown = this.#isPaused && now - this.#checkedAt >= DELAY_MS;
    const mayRead = isUnknown && (this.reader?.pendingInputBytes ?? 0) <= MAX_CHECKED_BYTES;
    if (mayRead && this.#check === undefined && this.#hasWaitedLong(now)) this.noteStall();
    if (this.#check === undefined) this.#awaitLateClose(now);
    const check = this.#check;
    return check && new Promise((resolve) => check.waiting.push(resolve));
  }

  /** Begins a check if a waiting command could now be sent, and a close may still be on its way. */
  #awaitLateClose(now: number): void {
    const { outages } = this.#watch;
    if (outages === undefined) return;
    const dueAt = () => Math.max(this.#closeDueAt, outages.lateCloseDueAt(this.#heardAt));
    // The end of the peers' silence can also end the outage, which changes the time.
    if (now < dueAt() && !outages.arePeersSilent()) this.noteStall(dueAt());
  }

  get checkEndsAt(): number | undefined {
    return this.#check?.until || undefined;
  }

  get isBeingChecked(): boolean {
    return this.#check !== undefined;
  }

  /** Records that a reply has been sent, after which the next command begins to wait. */
  noteAnswer(): void {
    if (this.isGone) return;
    const now = this.#watch.look();
    if (this.#isPaused) void this.untilChecked();
    if (this.#check === undefined) this.#isDelayed = false;
    this.#progressAt = now;
  }

  #hasWaitedLong(now: number): boolean {
    return now - this.#progressAt >= DELAY_MS && this.#watch.wasTroubledSince(this.#progressAt);
  }

  /** Marks the client's commands as delayed, and begins a check that lasts at least `until` then. */
  noteStall(until = this.#check?.until ?? 0): void {
    this.#isDelayed = true;
    if (this.#hasLeft) return;
    const waiting = this.#check?.waiting ?? [];
    this.#check = { steps: 0, quietSteps: 0, bytesBefore: this.#heldBytes, until, waiting };
    if (this.#isPaused) this.inner.resume();
    this.#watch.beginCheck(this);
  }

  stepCheck(now: number): void {
    const check = this.#check;
    if (check === undefined) return;
    const isQuiet = this.#heldBytes - check.bytesBefore < QUIET_BYTES;
    check.quietSteps = isQuiet ? check.quietSteps + 1 : 0;
    check.bytesBefore = this.#heldBytes;
    const isOver = check.quietSteps >= QUIET_STEPS || ++check.steps >= MAX_STEPS;
    if (isOver && now >= check.until) this.release();
  }

  /** Ends the check of a client that is still connected, and delivers the held input. */
  release(): void {
    if (this.#check === undefined) return;
    this.#checkedAt = this.#watch.look();
    this.#endCheck();
    if (this.#isPaused) this.inner.pause();
    for (const bytes of this.takeHeld()) this.#handler?.received(bytes);
    if (this.#check === undefined && this.reader?.waiting !== true) this.#isDelayed = false;
  }

  #endCheck(): void {
    for (const resolve of this.#check?.waiting ?? []) resolve();
    this.#check = undefined;
  }

  /** Removes and returns the input that has not been delivered. */
  takeHeld(): Uint8Array[] {
    const held = this.#held;
    this.#watch.hold(-this.#heldBytes);
    this.#held = [];
    this.#heldBytes = 0;
    return held;
  }

  // ---- StreamHandler, called by the inner stream ------------------------------------------------

  received(bytes: Uint8Array): void {
    const now = this.#watch.look();
    if (this.reader?.waiting !== true) this.#progressAt = now;
    if (this.#watch.outages !== undefined) this.#checkAfterOutage(this.#watch.outages, bytes, now);
    if (this.#check === undefined) {
      this.#handler!.received(bytes);
      return;
    }
    this.#held.push(new Uint8Array(bytes));
    this.#heldBytes += bytes.length;
    if (!this.#watch.hold(bytes.length) || this.#heldBytes > MAX_CHECKED_BYTES) this.release();
  }

  /** Begins a check if an outage may have delayed the input that has just arrived. */
  #checkAfterOutage(outages: NetworkOutages, bytes: Uint8Array, now: number): void {
    outages.noteClient(now);
    if (outages.mayHaveDelayed(this.#heardAt, now)) {
      const isReaction = now - this.#writtenAt <= REACTION_MS;
      this.#doubt = {
        holdsUntil: isReaction ? now : outages.holdsInputUntil(now),
        closeDueAt: isReaction ? now : outages.closeDueAt(now),
      };
    } else if (!this.#hasHadInput && outages.mayHaveDelayedConnection(this.#heardAt)) {
      this.noteStall();
    }
    this.#heardAt = now;
    this.#hasHadInput = true;
    if (this.#doubt !== undefined) this.#checkUnlessReading(this.#doubt, bytes, now);
  }

  /** Lets reads run at once. A write that follows them waits as if it had arrived with the first. */
  #checkUnlessReading({ holdsUntil, closeDueAt }: Doubt, bytes: Uint8Array, now: number): void {
    const isOver = now > Math.max(holdsUntil, closeDueAt) + QUIET_CHECK_MS;
    if (!isOver && this.#check === undefined && this.reader?.onlyReads?.(bytes) === true) return;
    this.#doubt = undefined;
    if (isOver) return;
    this.#closeDueAt = closeDueAt;
    this.noteStall(holdsUntil);
  }

  ended(): void {
    this.#leave();
    this.#handler!.ended();
  }

  drained(): void {
    if (!this.#hasLeft && !this.#isDelayed) this.#progressAt = this.#watch.look();
    this.#handler!.drained();
  }

  closed(error?: Error): void {
    this.#leave();
    this.takeHeld();
    this.#watch.forget(this);
    this.#handler!.closed(error);
  }

  #leave(): void {
    this.#watch.look();
    this.#hasLeft = true;
    this.#endCheck();
  }

  // ---- ByteStream, called by the reader ---------------------------------------------------------

  override get heldBytes(): number {
    return super.heldBytes + this.#heldBytes;
  }

  override start(handler: StreamHandler): void {
    this.#handler = handler;
    this.inner.start(this);
  }

  override write(bytes: Uint8Array): void {
    const { outages } = this.#watch;
    if (outages !== undefined && this.#heardAt < outages.noticedAt)
      this.#writtenAt = this.#watch.look();
    this.inner.write(bytes);
  }

  override pause(): void {
    this.#isPaused = true;
    if (this.#check === undefined) this.inner.pause();
  }

  override resume(): void {
    this.#isPaused = false;
    this.inner.resume();
  }
}
