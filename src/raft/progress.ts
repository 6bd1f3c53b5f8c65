/**
 * The leader's view of one follower's log, and the flow control for that follower.
 *
 *     probe ─────── follower accepts ───────> replicate
 *       │   <────── message lost ────────────
 *       └── needed entries are compacted ───> snapshot
 *
 * In "probe" the leader sends one append at a time. In "replicate" it pipelines appends without
 * waiting for responses. In "snapshot" it sends none until the snapshot is installed.
 */
import { LARGE_ENTRY_BYTES, type RaftLimits } from "./limits.ts";
import { Pace } from "./pace.ts";
import type { LogIndex } from "./position.ts";

type WindowLimits = Pick<RaftLimits, "maxAppendBytes" | "maxAppendsInFlight" | "maxBytesInFlight">;

/**
 * A follower does not respond while it writes a received snapshot to disk. It counts as installing
 * the snapshot for this many quorum checks (election timeouts) of silence.
 */
const MAX_INSTALLING_CHECKS = 200;
/** A client counts as waiting for this many quorum checks after its write was forwarded. */
const AWAITING_CHECKS = 20;
/** At most this many entries are held back. A follower that lacks many more counts as lagging. */
const MAX_HELD_ENTRIES = 256;
/**
 * An idle follower learns of commits at the latest after this many entries or bytes. It cannot
 * acknowledge new entries while it applies a batch, so a batch must be short.
 */
const MAX_UNTOLD_ENTRIES = 32;
const MAX_UNTOLD_BYTES = 32 * 1024;

export class Progress {
  /** The index up to which the follower's log is durable and matches the leader's. */
  matches: LogIndex = 0;
  /** The index of the next entry to send. */
  next: LogIndex;
  /** The last commit index sent to the follower. */
  told: LogIndex = 0;
  /** The bytes sent since `told` has last advanced. */
  #untoldBytes = 0;
  /** The remaining ticks for which the follower counts as idle. See Raft.setIdle(). */
  idleTicks = 0;
  /** The number of responses that this leader has received from the follower. */
  answers = 0;
  /** The highest index whose commit a client of the follower is waiting for. */
  awaits: LogIndex = 0;
  /** Whether the last commit was made without this follower. */
  isSpare = false;
  /** Bytes of entries not sent yet. Infinity if the follower lacks more than the latest entries. */
  unsentBytes = Number.POSITIVE_INFINITY;
  /** Whether the follower has responded since the leader's last quorum check. */
  isActive = true;
  /** The number of consecutive quorum checks before which the follower had not responded. */
  #silentChecks = 0;
  /** The remaining quorum checks for which a client of the follower counts as waiting. */
  #awaitingChecks = 0;
  #state: "probe" | "replicate" | "snapshot" = "probe";
  /** Whether a probe has been sent and not answered. */
  #isWaiting = false;
  /** The unacknowledged appends: the last index of each, and the total bytes sent before it. */
  #inFlight: { readonly last: LogIndex; readonly bytesBefore: number }[] = [];
  #sentBytes = 0;
  /** The index of the last large entry that was sent. */
  #lastLarge: LogIndex = 0;
  /** The index of the snapshot that the follower is installing. */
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

  /** Whether flow control forbids sending appends now. */
  get isPaused(): boolean {
    if (this.#state === "probe") return this.#isWaiting;
    if (this.#state === "snapshot") return true;
    const { length } = this.#inFlight;
    if (length === 0) return false;
    const { maxAppendsInFlight, maxBytesInFlight } = this.#limits;
    const bytes = this.#sentBytes - this.#inFlight[0]!.bytesBefore;
    return length >= maxAppendsInFlight || bytes >= maxBytesInFlight;
  }

  /** Whether a large entry is on its way, or the follower is still storing it. */
  get awaitsLarge(): boolean {
    return this.#state === "replicate" && this.#lastLarge > this.matches;
  }

  get isIdle(): boolean {
    return this.idleTicks !== 0;
  }

  /** Returns true if an idle follower need not learn yet that the log is committed up to `index`. */
  mayMiss(index: LogIndex): boolean {
    const isShort = index - this.told < MAX_UNTOLD_ENTRIES && this.#untoldBytes < MAX_UNTOLD_BYTES;
    return this.isIdle && isShort;
  }

  /** Records the commit index of an append. */
  announced(index: LogIndex): void {
    if (index > this.told) this.#untoldBytes = 0;
    this.told = index;
  }

  /**
   * Returns true if new entries can be held back, up to `mostBytes`, because the other members
   * commit them and no client of this follower is waiting. A message with many entries costs both
   * sides little more than a message with one. `last` is the end of the leader's log.
   */
  mayWait(mostBytes: number, last: LogIndex): boolean {
    const isNeeded =
      !this.isSpare || this.awaits > this.told || last - this.next >= MAX_HELD_ENTRIES;
    return !isNeeded && this.#state === "replicate" && this.unsentBytes < mostBytes;
  }

  /** The size limit of the next append, which a single entry may exceed. 0 or less means wait. */
  get allowedBytes(): number {
    const { maxAppendBytes } = this.#limits;
    const catchesUp = this.isSpare && this.unsentBytes === Number.POSITIVE_INFINITY;
    const isPaced = catchesUp && this.#state === "replicate";
    return isPaced ? Math.min(maxAppendBytes, this.pace.bytes) : maxAppendBytes;
  }

  /** Records that an entry of this size was appended to the leader's log. */
  appended(bytes: number): void {
    this.unsentBytes += bytes;
    this.pace.appended(bytes);
  }

  /** Starts a new quorum check interval. */
  look(): void {
    this.#silentChecks = this.isActive ? 0 : this.#silentChecks + 1;
    this.#awaitingChecks = Math.max(0, this.#awaitingChecks - 1);
    this.isActive = false;
  }

  /**
   * Returns true if the follower is responsive and needs entries up to `index`, or is installing a
   * snapshot, after which it will need the log.
   */
  needsLog(index: LogIndex): boolean {
    const silentChecks = this.isActive ? 0 : this.#silentChecks;
    if (this.#state === "snapshot") return silentChecks < MAX_INSTALLING_CHECKS;
    return silentChecks === 0 && this.matches < index;
  }

  /** Records that the follower has forwarded a write of one of its clients. */
  proposed(): void {
    this.#awaitingChecks = AWAITING_CHECKS;
  }

  /**
   * Returns true if the follower is replaying the log, needs entries up to `index`, and may have
   * clients that are waiting for the replies to their writes.
   */
  awaitsLog(index: LogIndex): boolean {
    return this.#state === "replicate" && this.#awaitingChecks > 0 && this.needsLog(index);
  }

  /**
   * Records an append of `bytes` that ends at `last`. The append was empty if `last` is below
   * `next`.
   */
  sent(last: LogIndex, bytes: number): void {
    if (this.#state === "probe") this.#isWaiting = true;
    if (this.#state !== "replicate" || last < this.next) return;
    this.next = last + 1;
    this.#inFlight.push({ last, bytesBefore: this.#sentBytes });
    this.#sentBytes += bytes;
    this.#untoldBytes += bytes;
    if (bytes > LARGE_ENTRY_BYTES) this.#lastLarge = last;
    if (this.unsentBytes === Number.POSITIVE_INFINITY) this.pace.sent(bytes);
  }

  /** Records that the follower's log matches up to `index`. Returns true if `matches` advanced. */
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

  /**
   * Handles the rejection of the append that followed `previous`. The logs may match up to `hint`.
   * Returns false if the rejection is stale.
   */
  mismatched(previous: LogIndex, hint: LogIndex): boolean {
    const isOld = this.#state === "probe" ? previous !== this.next - 1 : previous <= this.matches;
    if (isOld || this.#state === "snapshot") return false;
    this.#probe(Math.max(Math.min(previous, hint + 1), this.matches + 1));
    return true;
  }

  /** Records a response. The previous probe may have been lost, so another probe is allowed. */
  heard(): void {
    this.answers++;
    this.isActive = true;
    this.#isWaiting = false;
    // Free one slot. If all appends in flight were lost, the next append detects that.
    // Responses to heartbeats overtake a large entry, so they do not suggest that it is lost.
    if (this.#state === "replicate" && this.isPaused && !this.awaitsLarge) this.#inFlight.shift();
  }

  /** Falls back to probing, because appends in flight may have been lost. */
  lost(): void {
    this.idleTicks = 0;
    if (this.#state === "replicate") this.#probe(this.matches + 1);
  }

  /** Pauses replication until the follower has installed the snapshot at `index`. */
  needsSnapshot(index: LogIndex): void {
    this.#state = "snapshot";
    this.#snapshot = index;
    this.#inFlight = [];
  }

  /** Resumes probing after the follower failed to install the snapshot. */
  snapshotFailed(): void {
    if (this.#state === "snapshot") this.#probe(this.matches + 1);
  }

  #probe(next: LogIndex): void {
    this.#state = "probe";
    this.#isWaiting = false;
    this.#inFlight = [];
    this.#lastLarge = 0;
    this.next = next;
  }
}
