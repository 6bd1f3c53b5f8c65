/**
 * What a leader knows of the log of one member, and how it sends to it:
 *
 *   probe ──── the member has answered ────> replicate     one message at a time; then many, without waiting for answers
 *     │  <──── a message was lost ──────────
 *     └─ what it lacks is compacted away ──> snapshot      nothing, until it has taken over the state
 */
import type { RaftLimits } from "./limits.ts";
import { Pace } from "./pace.ts";
import type { LogIndex } from "./position.ts";

type WindowLimits = Pick<RaftLimits, "maxAppendBytes" | "maxAppendsInFlight" | "maxBytesInFlight">;

export class Progress {
  /** Up to here its log is the leader's, and durable. */
  matches: LogIndex = 0;
  /** The next entry to send. */
  next: LogIndex;
  /** The commit index that it was told last. */
  told: LogIndex = 0;
  /** How often it has answered this leader. */
  answers = 0;
  /** Up to there somebody at it waits for commits. */
  awaits: LogIndex = 0;
  /** The last commit has not waited for it. */
  isSpare = false;
  /** Bytes of entries that it was not sent; Infinity: it lacks more than those that came last. */
  unsentBytes = Number.POSITIVE_INFINITY;
  /** It has said something since the leader looked last. */
  isActive = true;
  #wasActive = true;
  #state: "probe" | "replicate" | "snapshot" = "probe";
  /** Of a probe: it has been sent, and nothing has come back. */
  #isWaiting = false;
  /** Messages that were not answered: the last index of each, and how many bytes were sent before it. */
  #inFlight: { readonly last: LogIndex; readonly bytesBefore: number }[] = [];
  #sentBytes = 0;
  /** What the state that it takes over stands for. */
  #snapshot: LogIndex = 0;
  readonly #limits: WindowLimits;
  readonly pace: Pace;

  constructor(next: LogIndex, limits: WindowLimits) {
    this.next = next;
    this.#limits = limits;
    this.pace = new Pace(limits.maxAppendBytes);
  }

  get state(): "probe" | "replicate" | "snapshot" {
    return this.#state;
  }

  /** Nothing may be sent to it now. */
  get isPaused(): boolean {
    if (this.#state === "probe") return this.#isWaiting;
    if (this.#state === "snapshot") return true;
    const { length } = this.#inFlight;
    if (length === 0) return false;
    const { maxAppendsInFlight, maxBytesInFlight } = this.#limits;
    const bytes = this.#sentBytes - this.#inFlight[0]!.bytesBefore;
    return length >= maxAppendsInFlight || bytes >= maxBytesInFlight;
  }

  /**
   * Whether new entries may wait for more, up to `mostBytes`: the others commit them, and nobody at it waits. Many in one message cost both sides
   * little more than one.
   */
  mayWait(mostBytes: number): boolean {
    const isNeeded = !this.isSpare || this.awaits > this.told;
    return !isNeeded && this.#state === "replicate" && this.unsentBytes < mostBytes;
  }

  /** Bytes of entries in the next message, unless one entry is longer; 0 or less: it has to wait. */
  get allowedBytes(): number {
    const { maxAppendBytes } = this.#limits;
    const catchesUp = this.isSpare && this.unsentBytes === Number.POSITIVE_INFINITY;
    const isPaced = catchesUp && this.#state === "replicate";
    return isPaced ? Math.min(maxAppendBytes, this.pace.bytes) : maxAppendBytes;
  }

  /** An entry of so many bytes has come into the log. */
  appended(bytes: number): void {
    this.unsentBytes += bytes;
    this.pace.appended(bytes);
  }

  /** The leader looks whether it says something. */
  look(): void {
    this.#wasActive = this.isActive;
    this.isActive = false;
  }

  /** Whether it answers, and needs entries up to `index` still, or will when it has the state that it takes over. */
  needsLog(index: LogIndex): boolean {
    if (!this.isActive && !this.#wasActive) return false;
    return this.#state === "snapshot" || this.matches < index;
  }

  /** Entries of so many bytes up to `last` were sent; none where that is below `next`. */
  sent(last: LogIndex, bytes: number): void {
    if (this.#state === "probe") this.#isWaiting = true;
    if (this.#state !== "replicate" || last < this.next) return;
    this.next = last + 1;
    this.#inFlight.push({ last, bytesBefore: this.#sentBytes });
    this.#sentBytes += bytes;
    if (this.unsentBytes === Number.POSITIVE_INFINITY) this.pace.sent(bytes);
  }

  /** Its log is the leader's up to `index`. Whether that is news. */
  matched(index: LogIndex): boolean {
    const isNews = index > this.matches;
    this.matches = Math.max(this.matches, index);
    this.next = Math.max(this.next, index + 1);
    const inFlight = this.#inFlight;
    while (inFlight.length !== 0 && inFlight[0]!.last <= index) inFlight.shift();
    if (this.#state === "probe" || (this.#state === "snapshot" && this.matches >= this.#snapshot)) {
      this.#state = "replicate";
      this.next = this.matches + 1;
      this.#inFlight = [];
    }
    return isNews;
  }

  /** It had nothing like the entry before those that were sent; its log may agree up to `hint`. Whether that was not known. */
  mismatched(previous: LogIndex, hint: LogIndex): boolean {
    const isOld = this.#state === "probe" ? previous !== this.next - 1 : previous <= this.matches;
    if (isOld || this.#state === "snapshot") return false;
    this.#probe(Math.max(Math.min(previous, hint + 1), this.matches + 1));
    return true;
  }

  /** It is there, and may not have got what was sent: a probe may be sent again. */
  heard(): void {
    this.answers++;
    this.isActive = true;
    this.#isWaiting = false;
    // Where all of it is lost, the next one finds that out.
    if (this.#state === "replicate" && this.isPaused) this.#inFlight.shift();
  }

  /** What was sent may be lost. */
  lost(): void {
    if (this.#state === "replicate") this.#probe(this.matches + 1);
  }

  /** It needs the state that stands for everything up to `index`. */
  needsSnapshot(index: LogIndex): void {
    this.#state = "snapshot";
    this.#snapshot = index;
    this.#inFlight = [];
  }

  /** It could not take over the state that it was offered. */
  snapshotFailed(): void {
    if (this.#state === "snapshot") this.#probe(this.matches + 1);
  }

  #probe(next: LogIndex): void {
    this.#state = "probe";
    this.#isWaiting = false;
    this.#inFlight = [];
    this.next = next;
  }
}
