/**
 * The durable state of a region: its primary, the progress of deliveries, and the alarm that
 * resumes unfinished work. A *mark* is a stamp that covers all earlier writes of one region.
 */
import type { Runtime } from "../base/runtime.ts";
import {
  MarkLimits,
  type MarksByRegion,
  markOfMs,
  type PeerMarks,
  type StoredLimits,
} from "./mark-limits.ts";
import type { RegionName } from "./places.ts";

/** The stored form of a ledger. Marks are decimal strings. */
export interface LedgerState {
  primary: RegionName;
  written: string;
  /** True if the table may have writes after `written`. */
  isWriting: boolean;
  /** True while the alarm is set. */
  isPending: boolean;
  /** The number of alarms since the last write. */
  alarms: number;
  received: MarksByRegion;
  /** The regions whose writes did not fit here, or were deleted with the storage. */
  lacking: RegionName[];
  /** The marks of this region that the others have confirmed. */
  confirmed?: MarksByRegion;
  /** The newest write that a cache has evicted before all regions had confirmed it. */
  evicted?: string;
  limits?: StoredLimits;
  /** See basisOf(). */
  basis?: string;
  /** A region that has proved that this storage was restored to an earlier time. */
  restoreWitness?: RegionName | undefined;
}

/** Changes are stored atomically with all other changes before the caller's next `await`. */
export interface LedgerStorage {
  save(state: LedgerState): void;
  /** `time` is in ms since the epoch. */
  setAlarm(time: number): void;
  deleteAlarm(): void;
}

export interface LedgerParts {
  readonly storage: LedgerStorage;
  readonly runtime: Pick<Runtime, "now">;
  readonly idleMs: number;
}

/**
 * The first alarm comes after twice the idle time, within these limits, in ms. It bounds the delay
 * of a write whose region restarts, as in a deployment.
 */
const MIN_FIRST_ALARM_MS = 2000;
const MAX_FIRST_ALARM_MS = 5000;
const MAX_ALARM_MS = 600_000;
/** How far the marks of a ledger without limits may be ahead of its stored mark or the clock. */
const UNKNOWN_LEAD = markOfMs(60_000);

export const newLedgerState = (primary: RegionName): LedgerState => ({
  primary,
  written: "0",
  isWriting: false,
  isPending: false,
  alarms: 0,
  received: {},
  lacking: [],
});

export class Ledger {
  /** The mark of this region's own writes, or 0n if there are none. */
  written: bigint;
  readonly #parts: LedgerParts;
  readonly #state: LedgerState;
  readonly #limits: MarkLimits;
  #hasReceived = false;

  /** `limits` is given only for a new ledger. */
  constructor(parts: LedgerParts, state: LedgerState, limits?: MarkLimits) {
    this.#parts = parts;
    this.#state = state;
    this.written = BigInt(state.written);
    this.#limits = limits ?? MarkLimits.loaded(limitsOf(state, parts.runtime.now()));
  }

  /** Stores the first ledger of a region. Others may remember marks from its earlier membership. */
  static create(parts: LedgerParts, primary: RegionName): Ledger {
    const written = String(markOfMs(parts.runtime.now()));
    const limits = new MarkLimits({ written, uncompared: {}, received: {} });
    const ledger = new Ledger(parts, newLedgerState(primary), limits);
    ledger.save();
    return ledger;
  }

  get restoreWitness(): RegionName | undefined {
    return this.#state.restoreWitness;
  }

  /** See LedgerState.evicted. */
  get evicted(): bigint {
    return BigInt(this.#state.evicted ?? 0);
  }

  get primary(): RegionName {
    return this.#state.primary;
  }

  /** False only if every region has this region's writes, and no membership change is unfinished. */
  get isPending(): boolean {
    return this.#state.isPending;
  }

  get lacking(): readonly RegionName[] {
    return this.#state.lacking;
  }

  /** Restores `written` after a crash, from the newest stamp of the loaded table. */
  open(newestStamp: bigint): void {
    if (this.#state.isWriting && newestStamp > this.written) this.written = newestStamp;
    if (this.#limits.noteWritten(this.written)) this.save();
  }

  /** Records a write that is about to be stored. A series of writes costs one row a second. */
  noteWrite(mark: bigint): void {
    const { isWriting, isPending, alarms } = this.#state;
    if (mark > this.written) this.written = mark;
    const hasNewLimit = this.#limits.noteWritten(mark);
    this.#state.isWriting = true;
    if (!isPending || alarms > 0) this.#arm(0);
    else if (!isWriting || hasNewLimit) this.save();
  }

  /** Sets the alarm, unless it is set. */
  notePending(): void {
    if (!this.isPending) this.#arm(0);
  }

  /** Sets the next alarm, with twice the previous delay. */
  renewAlarm(): void {
    this.#arm(this.#state.alarms + 1);
  }

  /** Sets or deletes the alarm again, after it was used for another purpose. */
  restoreAlarm(): void {
    if (this.isPending) this.#arm(this.#state.alarms);
    else this.#parts.storage.deleteAlarm();
  }

  /** Records that all work is done, and deletes the alarm. */
  settle(): void {
    if (!this.isPending) return;
    Object.assign(this.#state, { isWriting: false, isPending: false, alarms: 0 });
    this.#limits.tighten(this.written);
    this.save();
    this.#parts.storage.deleteAlarm();
  }

  /** Returns the mark up to which this region has all writes of `origin`. */
  received(origin: RegionName): bigint {
    return BigInt(this.#state.received[origin] ?? 0);
  }

  /** The writes must be stored already. A mark that is lost in a crash is requested again. */
  noteReceived(origin: RegionName, mark: bigint): void {
    const isNewer = mark > this.received(origin);
    if (isNewer) this.#state.received[origin] = String(mark);
    // The limit from before a crash can cover the first mark, which the next crash would then lose.
    const isFirst = isNewer && !this.#hasReceived;
    this.#hasReceived ||= isNewer;
    if (this.#limits.noteReceived(origin, this.received(origin)) || isFirst) this.save();
  }

  /** Records that a region has stored this region's writes up to `mark`. It costs no row. */
  noteConfirmed(region: RegionName, mark: bigint): void {
    this.#state.confirmed = { ...this.#state.confirmed, [region]: String(mark) };
  }

  /**
   * Records the eviction of an unconfirmed record. Only the first one after `oldestConfirmed` costs a
   * row, and the others are stored with the next write.
   */
  noteEvicted(stamp: bigint, oldestConfirmed: bigint): void {
    const before = this.evicted;
    // A collection can have a newer stamp from another region.
    const mark = stamp < this.written ? stamp : this.written;
    if (mark <= before || mark <= oldestConfirmed) return;
    this.#state.evicted = String(mark);
    if (before <= oldestConfirmed) this.save();
  }

  /** Returns true if this region has evicted a write that another region has not confirmed. */
  hasEvictedFor(region: RegionName): boolean {
    return this.evicted > this.marksFor(region).confirmed;
  }

  marksFor(region: RegionName): PeerMarks {
    return {
      received: this.lacking.includes(region) ? -1n : this.received(region),
      confirmed: BigInt(this.#state.confirmed?.[region] ?? 0),
    };
  }

  /** Returns false if the marks of a region prove that this storage was restored. */
  compare(region: RegionName, marks: PeerMarks | undefined): boolean {
    if (marks !== undefined && this.#limits.areExceeded(region, marks)) return false;
    if (this.#limits.noteCompared(region)) this.save();
    return true;
  }

  setRestoreWitness(region: RegionName | undefined): void {
    const wasRestored = this.restoreWitness !== undefined;
    this.#state.restoreWitness = region;
    // A restored region does not renew its alarm.
    if (region === undefined) this.#arm(0);
    else if (!wasRestored) this.save();
  }

  setLacking(origin: RegionName, isLacking: boolean): void {
    if (this.lacking.includes(origin) === isLacking) return;
    const others = this.lacking.filter((region) => region !== origin);
    this.#state.lacking = isLacking ? [...others, origin] : others;
    this.save();
  }

  /** Stores the exact marks. Call it after the node has closed. */
  close(): void {
    if (!this.#limits.tighten(this.written) && !this.#state.isWriting) return;
    this.#state.isWriting = false;
    this.save();
  }

  save(): void {
    const state = { ...this.#state, written: String(this.written), limits: this.#limits.stored };
    this.#parts.storage.save({ ...state, basis: basisOf(state) });
  }

  #arm(alarms: number): void {
    const { storage, runtime, idleMs } = this.#parts;
    const firstMs = Math.min(Math.max(2 * idleMs, MIN_FIRST_ALARM_MS), MAX_FIRST_ALARM_MS);
    storage.setAlarm(runtime.now() + Math.min(firstMs * 2 ** alarms, MAX_ALARM_MS));
    Object.assign(this.#state, { isPending: true, alarms });
    this.save();
  }
}

/**
 * Returns the fields that the limits depend on. After a rollback, release 0.6.0 changes them and
 * keeps the outdated limits, which would look like a restore.
 */
const basisOf = ({ written, isWriting, isPending, alarms, received }: LedgerState): string =>
  JSON.stringify([written, isWriting, isPending, alarms, received]);

/** Returns the stored limits, or else limits that the region cannot have exceeded. */
function limitsOf(state: LedgerState, now: number): StoredLimits {
  if (state.limits !== undefined && state.basis === basisOf(state)) return state.limits;
  const isExact = !state.isWriting && state.written !== "0";
  const newest = isExact ? BigInt(state.written) : markOfMs(now);
  return { written: String(newest + UNKNOWN_LEAD), uncompared: {}, received: {} };
}
