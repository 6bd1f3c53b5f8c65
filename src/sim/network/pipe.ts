/**
 * One direction of a simulated connection. Data waits at the sender until the window has space,
 * then travels in segments of arbitrary size and arrives in order. The network can only delay a
 * stream or end it.
 *
 *     write() ─> waiting ─(window)─> in flight ─(latency, blocked?)─> unread ─> received()
 */
import type { Timer } from "../../base/runtime.ts";
import type { Random } from "../random.ts";
import type { SharedLink } from "./shared-link.ts";

/** The model of one direction between two hosts. Times are in ms. */
export interface PathModel {
  /**
   * The fixed latency of every segment, and the mean of an additional, exponentially distributed
   * delay.
   */
  readonly latencyMs: number;
  readonly jitterMs: number;
  /** The probability that a segment has a much longer delay, and the mean of that delay. */
  readonly tailChance: number;
  readonly tailMs: number;
  /** The bandwidth, in bytes per ms. */
  readonly bandwidth: number;
  /** Maximum number of bytes in flight or unread at the receiver. */
  readonly windowBytes: number;
  /** Probability that a segment is split at a random byte even though the window has space. */
  readonly cutChance: number;
  /** The link that this direction shares with others, if any. */
  readonly link?: SharedLink | undefined;
}

/** The environment of a pipe: the network, the sender and the receiver. */
export interface PipeSurroundings {
  readonly nowMs: number;
  readonly random: Random;
  readonly path: PathModel;
  /** True if this direction is currently blocked. wake() is called when the block ends. */
  readonly isBlocked: boolean;
  /**
   * Runs `task` after `delayMs` in the receiver's process, or outside any process if the receiver
   * is gone.
   */
  atReceiver(delayMs: number, task: () => void): Timer;
  /** True if the receiver is accepting data. wake() is called when it resumes. */
  readonly isReading: boolean;
  /** Returns a copy of `bytes` that stays valid while it is in flight. */
  copy(bytes: Uint8Array): Uint8Array;
  /** Delivers data to the receiver. `bytes` is valid only during the call. */
  received(bytes: Uint8Array): void;
  /** Notifies the receiver that the sender has ended the stream. */
  finished(): void;
  /** Notifies the receiver that the connection was reset. */
  wasReset(): void;
  /** Notifies the sender that all its queued data has been passed to the network. */
  drained(): void;
  /** Notifies the sender that its FIN has been passed to the network. */
  finSent(): void;
}

interface Segment {
  readonly arrivalMs: number;
  readonly kind: "data" | "fin" | "reset";
  readonly bytes: Uint8Array;
}

export class Pipe {
  readonly #around: PipeSurroundings;
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #segments: Segment[] = [];
  #travellingBytes = 0;
  #lastArrivalMs = 0;
  /** The scheduled delivery of the first segment. */
  #expected: Timer | undefined;
  /** True if data has had to wait for space in the window. */
  #isHeldUp = false;
  #ending = false;
  #closed = false;
  /** True if the sender is gone and cannot retransmit lost data. */
  #isOrphaned = false;
  #sentEnd: "fin" | "reset" | undefined;

  constructor(around: PipeSurroundings) {
    this.#around = around;
  }

  /** Number of bytes queued at the sender. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Number of bytes in flight or unread at the receiver. */
  get travellingBytes(): number {
    return this.#travellingBytes;
  }

  /** Sends a copy of `bytes`. */
  write(bytes: Uint8Array): void {
    if (this.#ending || this.#closed || bytes.length === 0) return;
    this.#waiting.push(this.#around.copy(bytes));
    this.#waitingBytes += bytes.length;
    this.#pump();
  }

  /** Ends the stream after the queued data has been sent. */
  end(): void {
    if (this.#ending || this.#closed) return;
    this.#ending = true;
    this.#pump();
  }

  /** Ends the stream after the data in flight. Queued data is discarded. */
  close(kind: "fin" | "reset"): void {
    this.abandon();
    if (this.#sentEnd === "reset" || this.#sentEnd === kind) return;
    this.#sentEnd = kind;
    this.#send(kind, EMPTY);
  }

  /** Stops sending and discards queued data. */
  abandon(): void {
    this.#closed = true;
    this.#waiting = [];
    this.#waitingBytes = 0;
  }

  /**
   * Ends the stream without notifying the receiver. Queued data is discarded, and data in flight is
   * truncated at a random byte. The remainder arrives on schedule or not at all, because the sender
   * cannot retransmit it.
   */
  vanish(): void {
    this.abandon();
    this.#truncate();
    this.#isOrphaned = true;
    if (this.#around.isBlocked) this.#loseData();
  }

  /** Truncates the data in flight at a random byte and ends the stream. */
  cut(kind: "fin" | "reset"): void {
    this.#truncate();
    this.close(kind);
  }

  /** Retries delivery of the first segment, which may no longer be blocked. */
  wake(delayMs = 0): void {
    if (this.#segments.length === 0 || this.#expected !== undefined) return;
    this.#expect(delayMs);
  }

  /** Reschedules delivery after the receiving process has died. */
  receiverGone(): void {
    this.#expected?.cancel();
    this.#expected = undefined;
    this.wake();
  }

  #loseData(): void {
    this.#travellingBytes = 0;
    this.#segments = this.#segments.filter(({ kind }) => kind !== "data");
  }

  #truncate(): void {
    let keep = this.#around.random.below(this.#travellingBytes + 1);
    this.#travellingBytes = keep;
    const kept: Segment[] = [];
    for (const segment of this.#segments) {
      if (segment.kind !== "data" || keep === 0) break;
      const bytes = segment.bytes.subarray(0, Math.min(keep, segment.bytes.length));
      kept.push({ ...segment, bytes });
      keep -= bytes.length;
    }
    // A FIN or reset in flight is lost too, so allow a later cut to send another.
    if (this.#segments.some(({ kind }) => kind !== "data")) this.#sentEnd = undefined;
    this.#segments = kept;
  }

  /** Sends as much queued data as the window allows. */
  #pump(): void {
    const { windowBytes, cutChance } = this.#around.path;
    while (this.#waitingBytes !== 0) {
      const freeBytes = windowBytes - this.#travellingBytes;
      // Wait for enough free space, or the window would fill with ever smaller segments.
      if (freeBytes < Math.min(this.#waitingBytes, windowBytes * MIN_FREE_FRACTION)) break;
      const first = this.#waiting[0]!;
      let length = Math.min(first.length, freeBytes, SEGMENT_BYTES);
      if (this.#around.random.chance(cutChance)) length = 1 + this.#around.random.below(length);
      if (length === first.length) this.#waiting.shift();
      else this.#waiting[0] = first.subarray(length);
      this.#waitingBytes -= length;
      this.#travellingBytes += length;
      this.#send("data", length === first.length ? first : first.subarray(0, length));
    }
    if (this.#waitingBytes !== 0) {
      this.#isHeldUp = true;
      return;
    }
    if (this.#isHeldUp) {
      this.#isHeldUp = false;
      if (!this.#closed) this.#around.drained();
    }
    if (this.#ending && !this.#closed && this.#sentEnd === undefined) {
      this.#sentEnd = "fin";
      this.#send("fin", EMPTY);
      this.#around.finSent();
    }
  }

  #send(kind: Segment["kind"], bytes: Uint8Array): void {
    const { nowMs, random, path } = this.#around;
    let latency = path.latencyMs + random.exponential(path.jitterMs);
    if (random.chance(path.tailChance)) latency += random.exponential(path.tailMs);
    const sentMs = path.link?.enqueue(nowMs, bytes.length) ?? nowMs;
    const arrivalMs =
      Math.max(this.#lastArrivalMs, sentMs + latency) + bytes.length / path.bandwidth;
    this.#lastArrivalMs = arrivalMs;
    this.#segments.push({ arrivalMs, kind, bytes });
    if (this.#segments.length === 1) this.wake(arrivalMs - nowMs);
  }

  #expect(delayMs: number): void {
    this.#expected = this.#around.atReceiver(delayMs, this.#arrive);
  }

  /** Delivers the first segment and any others that have arrived with it. */
  readonly #arrive = (): void => {
    this.#expected = undefined;
    const { nowMs } = this.#around;
    while (this.#segments.length !== 0) {
      const first = this.#segments[0]!;
      if (this.#around.isBlocked) {
        if (this.#isOrphaned) this.#loseData();
        return;
      }
      if (first.arrivalMs > nowMs + CLOCK_GRAIN_MS) {
        this.wake(first.arrivalMs - nowMs);
        return;
      }
      if (first.kind !== "reset" && !this.#around.isReading) return;
      if (first.kind !== "data") {
        this.#segments.shift();
        if (first.kind === "fin") this.#around.finished();
        else this.#around.wasReset();
        continue;
      }
      this.#deliver(this.#take(nowMs));
    }
  };

  /**
   * Returns the data for one read: either everything that has arrived, or only the first segment.
   */
  #take(nowMs: number): Uint8Array {
    let count = 1;
    let length = this.#segments[0]!.bytes.length;
    if (this.#around.random.chance(GATHER_CHANCE)) {
      for (; count < this.#segments.length; count++) {
        const next = this.#segments[count]!;
        const isThere = next.kind === "data" && next.arrivalMs <= nowMs + CLOCK_GRAIN_MS;
        if (!isThere || length + next.bytes.length > READ_BYTES) break;
        length += next.bytes.length;
      }
    }
    const taken = this.#segments.splice(0, count);
    if (count === 1) return taken[0]!.bytes;
    const bytes = new Uint8Array(length);
    let at = 0;
    for (const segment of taken) {
      bytes.set(segment.bytes, at);
      at += segment.bytes.length;
    }
    return bytes;
  }

  #deliver(bytes: Uint8Array): void {
    this.#travellingBytes -= bytes.length;
    const { link } = this.#around.path;
    if (link !== undefined) link.bytes += bytes.length;
    this.#around.received(bytes);
    // The bytes were valid only during received(). Overwrite them to expose any later use.
    bytes.fill(POISON);
    this.#pump();
  }
}

const EMPTY = new Uint8Array(0);
const POISON = 0xff;
/** Fraction of the window that must be free before part of the queued data is sent. */
const MIN_FREE_FRACTION = 0.25;
/** Maximum segment size. */
const SEGMENT_BYTES = 64 * 1024;
/** Maximum size of one read. */
const READ_BYTES = 192 * 1024;
/**
 * Probability that a read returns everything that has arrived, rather than only the first segment.
 */
const GATHER_CHANCE = 0.7;
/** Event times are rounded to microseconds. */
const CLOCK_GRAIN_MS = 0.001;
