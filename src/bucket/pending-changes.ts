// The changes of a table that the bucket does not have yet, as a queue of numbered batches.
import type { Runtime } from "../base/runtime.ts";
import type { ArchivedTable } from "./archived-table.ts";
import type { Bucket } from "./bucket.ts";
import type { BucketClock } from "./clock.ts";
import { frameBytes, type RecordHeader, type SnapshotParts, type TimedChanges } from "./format.ts";
import type { Dating } from "./late-periods.ts";

/** The changes between two cuts. Several batches can share a record, each with its own time. */
export interface Batch extends TimedChanges, Dating {
  readonly number: number;
  readonly bytes: number;
  /** When the first change was made, on the monotonic clock. */
  readonly since: number;
  readonly raftIndex: number;
  /** True if changes were lost before this batch, which then has a record of its own. */
  isAfterGap?: boolean;
  /** The snapshot that replaces the lost changes. */
  snapshot?: SnapshotParts;
  /** Resolves to the record that holds the batch, or to undefined if the batch was given up. */
  readonly stored: Promise<RecordHeader | undefined>;
  readonly settle: (record: RecordHeader | undefined) => void;
}

/** Says when the changes of a table are acknowledged. */
export interface ChangeSource {
  readonly table: ArchivedTable;
  /** Uploads changes at once, before they are acknowledged, instead of once a second. */
  readonly isSynchronous: boolean;
  /** Returns the longest time by which a member's table may be behind its cluster, in ms. */
  readonly staleMs?: (() => number) | undefined;
}

/** The overhead of a batch in bytes, which counts towards the limits on pending changes. */
const BATCH_BYTES = 64;

export class PendingChanges {
  readonly #table: ArchivedTable;
  readonly #runtime: Runtime;
  readonly #source: ChangeSource;
  readonly #clock: BucketClock;
  #batches: Batch[] = [];
  #batchBytes = 0;
  #lastNumber = 0;
  #lastTime: number;
  /** The batches have all writes that were acknowledged before this time. */
  #completeTime: number;
  /** True if somebody waits for the next batch, which is then needed even if it is empty. */
  #isAwaited = false;
  /** When the first change after the last cut was made, on the monotonic clock. */
  uncutSince: number | undefined;
  /** The number of the last batch that the bucket has. */
  storedNumber = 0;

  constructor(source: ChangeSource, { runtime, clock }: Bucket, lastTime: number) {
    this.#table = source.table;
    this.#source = source;
    this.#clock = clock;
    this.#completeTime = clock.now();
    this.#runtime = runtime;
    this.#lastTime = lastTime;
    // Only in a cluster can a change have been acknowledged before the table has it.
    if (source.staleMs === undefined) source.table.onUnchanged(() => this.noteComplete());
  }

  get bytes(): number {
    return this.#batchBytes + this.#table.pendingBytes;
  }

  get hasBatches(): boolean {
    return this.#batches.length > 0;
  }

  get newest(): Batch | undefined {
    return this.#batches.at(-1);
  }

  /** When the oldest pending change was made, on the monotonic clock. */
  get since(): number | undefined {
    return this.#batches[0]?.since ?? this.uncutSince;
  }

  /** How far the times of the log are ahead of the wall clock, in ms. */
  get leadMs(): number {
    return this.#lastTime - this.#clock.now();
  }

  /** Call this regularly while the table has no changes that a cut could return. */
  noteComplete(): void {
    if (this.uncutSince !== undefined) return;
    const staleMs = this.#source.staleMs?.() ?? 0;
    if (Number.isFinite(staleMs)) this.#completeTime = this.#clock.now() - staleMs;
  }

  noteChange(): void {
    this.uncutSince ??= this.#runtime.monotonic();
  }

  /** Returns the number of the batch that includes all changes so far. */
  numberToAwait(hasGap: boolean): number {
    if (!hasGap && this.#table.pendingBytes === 0) return this.#lastNumber;
    this.#isAwaited = true;
    this.noteChange();
    return this.#lastNumber + 1;
  }

  /** Returns a time for the log. It is later than all earlier ones, whatever the clock does. */
  nextDating(): Dating {
    this.#lastTime = Math.max(Math.floor(this.#clock.now()), this.#lastTime + 1);
    const now = this.#clock.now();
    const earliest = this.#source.isSynchronous ? now : Math.min(now, this.#completeTime);
    return { time: this.#lastTime, earliest };
  }

  /**
   * Queues a batch that includes all whole transactions so far. Returns undefined if the table
   * cannot provide it now, or if there is no change and `isNeeded` is false.
   */
  cut(isNeeded: boolean, isLast = false): Batch | undefined {
    const table = this.#table;
    const { frames, raftIndex, digest } = table.cut(isLast);
    const hasRest = table.pendingBytes > 0;
    if (table.hasGap || (hasRest && frames.length === 0)) return undefined;
    const isWanted = isNeeded || this.#isAwaited || frames.length > 0 || digest !== undefined;
    const batch = isWanted ? this.add(frames, raftIndex, digest) : undefined;
    this.#isAwaited = false;
    this.uncutSince = hasRest ? this.#runtime.monotonic() : undefined;
    this.noteComplete();
    return batch;
  }

  /** Like cut(), from within a transaction or script, whose own changes stay in the table. */
  cutSealed(): Batch | undefined {
    const { frames = [], raftIndex } = this.#table.cutSealed?.() ?? {};
    return frames.length === 0 ? undefined : this.add(frames, raftIndex);
  }

  add(frames: readonly Uint8Array[], raftIndex = 0, digest?: string): Batch {
    let settle!: Batch["settle"];
    const stored: Batch["stored"] = new Promise((resolve) => (settle = resolve));
    const batch = {
      number: ++this.#lastNumber,
      ...this.nextDating(),
      frames,
      digest,
      bytes: frameBytes(frames) + BATCH_BYTES,
      since: this.uncutSince ?? this.#runtime.monotonic(),
      raftIndex,
      stored,
      settle,
    };
    this.#batches.push(batch);
    this.#batchBytes += batch.bytes;
    return batch;
  }

  /** Returns the batches for the next record. They stay pending until remove(). */
  forRecord(maxBytes: number): Batch[] {
    const taken: Batch[] = [];
    let bytes = 0;
    for (const batch of this.#batches) {
      bytes += batch.bytes;
      if (taken.length > 0 && (bytes > maxBytes || batch.isAfterGap)) break;
      taken.push(batch);
      if (batch.isAfterGap) break;
    }
    return taken;
  }

  /** Removes the first `count` batches, which `record` holds. */
  remove(count: number, record: RecordHeader): void {
    for (const batch of this.#batches.splice(0, count)) {
      this.#batchBytes -= batch.bytes;
      this.storedNumber = batch.number;
      batch.settle(record);
    }
  }

  /** Gives up all batches except the first `kept`. */
  drop(kept: number): void {
    for (const batch of this.#batches.splice(kept)) {
      this.#batchBytes -= batch.bytes;
      batch.settle(undefined);
    }
  }

  /** Discards the table's changes since the last cut. */
  restart(): void {
    this.#table.restart();
    this.uncutSince = undefined;
  }
}
