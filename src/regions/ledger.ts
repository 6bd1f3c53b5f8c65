/**
 * The durable state of a region: its primary, the progress of deliveries, and the alarm that
 * resumes unfinished work. A *mark* is a stamp that covers all earlier writes of one region.
 */
import type { Runtime } from "../base/runtime.ts";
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
  received: Partial<Record<RegionName, string>>;
  /** The regions whose writes did not fit here. */
  lacking: RegionName[];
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

/** The first alarm comes after twice the idle time, within these limits, in ms. */
const MIN_FIRST_ALARM_MS = 2000;
const MAX_FIRST_ALARM_MS = 30_000;
const MAX_ALARM_MS = 600_000;
/** The minimum interval between the rows that store only received marks, in ms. */
const RECEIVED_SAVE_MS = 30_000;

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
  #receivedSavedAt = Number.NEGATIVE_INFINITY;
  #hasUnsaved = false;

  constructor(parts: LedgerParts, state: LedgerState) {
    this.#parts = parts;
    this.#state = state;
    this.written = BigInt(state.written);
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
  }

  /** Records a write that is about to be stored. Only the first write of a series costs rows. */
  noteWrite(mark: bigint): void {
    const { isWriting, isPending, alarms } = this.#state;
    this.written = mark;
    this.#state.isWriting = true;
    if (!isPending || alarms > 0) this.#arm(0);
    else if (!isWriting) this.save();
  }

  /** Sets the alarm, unless it is set. */
  notePending(): void {
    if (!this.isPending) this.#arm(0);
  }

  /** Sets the next alarm, with twice the previous delay. */
  renewAlarm(): void {
    this.#arm(this.#state.alarms + 1);
  }

  /** Records that all work is done, and deletes the alarm. */
  settle(): void {
    if (!this.isPending) return;
    Object.assign(this.#state, { isWriting: false, isPending: false, alarms: 0 });
    this.save();
    this.#parts.storage.deleteAlarm();
  }

  /** Returns the mark up to which this region has all writes of `origin`. */
  received(origin: RegionName): bigint {
    return BigInt(this.#state.received[origin] ?? 0);
  }

  /** The writes must be stored already. A mark that is lost in a crash is requested again. */
  noteReceived(origin: RegionName, mark: bigint): void {
    if (mark <= this.received(origin)) return;
    this.#state.received[origin] = String(mark);
    this.#hasUnsaved = true;
    const now = this.#parts.runtime.now();
    if (now - this.#receivedSavedAt < RECEIVED_SAVE_MS) return;
    this.#receivedSavedAt = now;
    this.save();
  }

  setLacking(origin: RegionName, isLacking: boolean): void {
    if (this.lacking.includes(origin) === isLacking) return;
    const others = this.lacking.filter((region) => region !== origin);
    this.#state.lacking = isLacking ? [...others, origin] : others;
    this.save();
  }

  /** Stores the exact marks. Call it after the node has closed. */
  close(): void {
    if (!this.#state.isWriting && !this.#hasUnsaved) return;
    this.#state.isWriting = false;
    this.save();
  }

  save(): void {
    this.#hasUnsaved = false;
    this.#parts.storage.save({ ...this.#state, written: String(this.written) });
  }

  #arm(alarms: number): void {
    const { storage, runtime, idleMs } = this.#parts;
    const firstMs = Math.min(Math.max(2 * idleMs, MIN_FIRST_ALARM_MS), MAX_FIRST_ALARM_MS);
    storage.setAlarm(runtime.now() + Math.min(firstMs * 2 ** alarms, MAX_ALARM_MS));
    Object.assign(this.#state, { isPending: true, alarms });
    this.save();
  }
}
