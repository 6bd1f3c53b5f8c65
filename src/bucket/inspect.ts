// Describes a bucket from its listings, and from a few objects for each gap.

import { hasCode } from "../base/errors.ts";
import { startRecordBytes } from "./append.ts";
import type { Bucket } from "./bucket.ts";
import { findMissingPart } from "./collect.ts";
import {
  decodeRecord,
  LOG,
  type LogRecord,
  MANIFESTS,
  type Manifest,
  manifestName,
  type RecordHeader,
  recordName,
  SNAPSHOTS,
  slotOf,
} from "./format.ts";
import { findEnd, listManifests, readManifest } from "./head.ts";
import { findLatePeriods } from "./late-periods.ts";
import { type Session, withSession } from "./session.ts";

/** Times in ms since the Unix epoch. */
export interface Period {
  readonly from: number;
  readonly to: number;
}

export interface BucketReport {
  /** The last readable record, with the writer, role and dataset. Undefined in an empty bucket. */
  readonly head: RecordHeader | undefined;
  /** The times that can be restored, including both ends, oldest first. Gaps lie between them. */
  readonly periods: readonly Period[];
  /** The times at which a restore could lack acknowledged writes, including both ends. */
  readonly latePeriods: readonly Period[];
  /** True if the last period reaches the head. Later times then restore the head's state. */
  readonly isCurrent: boolean;
  /** The time of the newest snapshot. */
  readonly snapshotTime: number | undefined;
  readonly snapshots: number;
  readonly snapshotBytes: number;
  readonly records: number;
  readonly recordBytes: number;
  /** Objects that are missing or changed. Only a load finds all changed objects. */
  readonly damagedObjects: readonly string[];
  /** The last times of the periods that end at a missing record. */
  readonly damagedAfter: readonly number[];
  /** The time of the oldest snapshot, if it has replaced damaged objects. */
  readonly repairTime: number | undefined;
}

/** Rejects with RingletError BUCKET_FOREIGN or BUCKET_NEWER, or an error of the store or sealer. */
export const inspectBucket = (bucket: Bucket, signal?: AbortSignal): Promise<BucketReport> =>
  withSession(bucket, signal, inspect);

export const inspect = (session: Session): Promise<BucketReport> => new Inspection(session).run();

/** Consecutive slots that exist. */
interface Run {
  readonly first: number;
  last: number;
  hasOnlyStarts: boolean;
}

/** Appends a run, or extends the last one if the two are adjacent. */
function addRun(runs: Run[], run: Run): void {
  const before = runs.at(-1);
  if (before?.last === run.first - 1) {
    before.last = run.last;
    before.hasOnlyStarts &&= run.hasOnlyStarts;
  } else runs.push(run);
}

const MAX_RANGES = 16;
const MIN_RANGE_SLOTS = 1000;
/** Bounds the memory of the listings that run at once. */
const MAX_PAGE_OBJECTS = 40_000;

class Inspection {
  readonly #session: Session;
  readonly #damaged = new Set<string>();
  readonly #manifests: number[] = [];
  readonly #sizes = { snapshotBytes: 0, records: 0, recordBytes: 0 };
  #repairTime: number | undefined;

  constructor(session: Session) {
    this.#session = session;
  }

  async run(): Promise<BucketReport> {
    const session = this.#session;
    const end = await findEnd(session);
    if (end.isCutShort) this.#damaged.add(recordName(end.slot + 1));
    const runs = await this.#listLog(end.slot);
    // Collection deletes manifests first, so those that are listed after the log are complete.
    for await (const { slot } of session.listNumbered(MANIFESTS)) {
      if (slot <= end.slot) this.#manifests.push(slot);
    }
    for await (const { bytes } of session.listNumbered(SNAPSHOTS)) {
      this.#sizes.snapshotBytes += bytes;
    }

    const periods: Period[] = [];
    const damagedAfter: number[] = [];
    const [oldest] = this.#manifests;
    const earlyHoles: { slot: number; after: number }[] = [];
    let head: RecordHeader | undefined;
    for (const run of runs) {
      const isLast = run.last === end.slot;
      // Collection leaves start records behind.
      if (run.hasOnlyStarts && !isLast) continue;
      const last = await this.#lastReadable(run.first, run.last);
      if (isLast) head = last;
      periods.push(...(await this.#periodsUpTo(last, run.first)));
      const period = periods.at(-1);
      const isRetained = oldest === undefined || (period !== undefined && run.last >= oldest);
      if (isLast ? end.isCutShort : isRetained) {
        this.#damaged.add(recordName(run.last + 1));
        if (period !== undefined) damagedAfter.push(period.to);
      } else if (!isLast && period !== undefined) {
        earlyHoles.push({ slot: run.last + 1, after: period.to });
      }
    }
    // Holes before the oldest snapshot come from collection, unless that snapshot is a repair.
    for (const { slot, after } of this.#repairTime === undefined ? [] : earlyHoles) {
      this.#damaged.add(recordName(slot));
      damagedAfter.push(after);
    }
    const newest = this.#manifests.at(-1) ?? 0;
    const snapshot = newest === 0 ? undefined : await this.#completeManifest(newest);
    const isCurrent = head !== undefined && periods.at(-1)?.to === head.time;
    if (head !== undefined && !isCurrent) {
      const lacksManifest = head.snapshot > newest;
      if (lacksManifest) this.#damaged.add(manifestName(head.snapshot));
      const first = runs.at(-1)!.first;
      if (!lacksManifest && head.gap < first) this.#damaged.add(recordName(first - 1));
    }
    const late =
      head === undefined ? [] : await findLatePeriods(session, head, periods[0]?.from ?? 0);
    return {
      head,
      periods,
      latePeriods: late.map(({ from, to }) => ({ from: from + 1, to: to - 1 })),
      isCurrent: isCurrent && !end.isCutShort,
      snapshotTime: snapshot?.time,
      snapshots: this.#manifests.length,
      ...this.#sizes,
      damagedObjects: [...this.#damaged],
      damagedAfter,
      repairTime: this.#repairTime,
    };
  }

  /** Lists several ranges of slots at once, because a request returns only 1,000 objects. */
  async #listLog(end: number): Promise<Run[]> {
    // Little is left before the oldest snapshot.
    const [oldest = 0] = await listManifests(this.#session);
    const size = Math.max(MIN_RANGE_SLOTS, Math.ceil((end - oldest) / MAX_RANGES));
    const ranges: Promise<Run[]>[] = [];
    for (let after = 0, last = oldest + size; after < end; after = last, last += size) {
      ranges.push(this.#listRange(after, Math.min(last, end)));
    }
    const runs: Run[] = [];
    for (const run of (await Promise.all(ranges)).flat()) addRun(runs, run);
    return runs;
  }

  async #listRange(before: number, last: number): Promise<Run[]> {
    const session = this.#session;
    const runs: Run[] = [];
    const startBytes = await startRecordBytes(session);
    const limit = Math.min(last - before, MAX_PAGE_OBJECTS);
    for (let after = recordName(before); after < recordName(last);) {
      const page = await session.request(({ signal }) =>
        session.bucket.store.list(LOG, { after, limit, signal }),
      );
      for (const { name, bytes } of page) {
        const slot = slotOf(name);
        if (slot === undefined || slot > last) continue;
        this.#sizes.records++;
        this.#sizes.recordBytes += bytes;
        addRun(runs, { first: slot, last: slot, hasOnlyStarts: bytes === startBytes });
      }
      if (page.length < limit) break;
      after = page.at(-1)!.name;
    }
    return runs;
  }

  /** Walks back from `last` to the slot `first`. Each record names the latest gap before it. */
  async #periodsUpTo(last: RecordHeader | undefined, first: number): Promise<Period[]> {
    const periods: Period[] = [];
    for (let end = last; end !== undefined; end = await this.#lastReadable(first, end.gap - 1)) {
      const from = await this.#firstRestorable(end, first);
      if (from !== undefined) periods.unshift({ from, to: end.time });
    }
    return periods;
  }

  /** Returns the earliest time from which the log leads to `end` without a gap. */
  async #firstRestorable(end: RecordHeader, first: number): Promise<number | undefined> {
    const beginning = end.gap === 0 && first === 1 ? await this.#record(1) : undefined;
    if (beginning !== undefined) return beginning.header.time;
    // A home that has crashed may not have copied the manifest out of the record of its gap.
    const isOwnGap = end.role === "home" && end.gap > first;
    const inRecord = isOwnGap ? (await this.#record(end.gap))?.manifest : undefined;
    if (inRecord !== undefined && (await findMissingPart(this.#session, inRecord)) === undefined) {
      return inRecord.time;
    }
    for (const slot of this.#manifests) {
      if (slot < Math.max(end.gap, first) || slot > end.slot) continue;
      const manifest = await this.#completeManifest(slot);
      if (manifest !== undefined && manifest.from + 1 >= first) return manifest.time;
    }
    return undefined;
  }

  async #completeManifest(slot: number): Promise<Manifest | undefined> {
    const session = this.#session;
    const manifest = await this.#unlessDamaged(manifestName(slot), readManifest(session, slot));
    if (manifest?.isRepair && slot === this.#manifests[0]) this.#repairTime = manifest.time;
    const missing = manifest && (await findMissingPart(session, manifest));
    if (missing === undefined) return manifest;
    // The snapshot may have been collected just now, or before a late request restored its manifest.
    if (slot === this.#manifests[0] && this.#manifests.length > 1) return undefined;
    if ((await session.get(manifestName(slot))) !== undefined) this.#damaged.add(missing);
    return undefined;
  }

  async #lastReadable(first: number, last: number): Promise<RecordHeader | undefined> {
    for (let slot = last; slot >= first; slot--) {
      const record = await this.#record(slot);
      if (record !== undefined) return record.header;
      if (!this.#damaged.has(recordName(slot))) break;
    }
    return undefined;
  }

  #record(slot: number): Promise<LogRecord | undefined> {
    const name = recordName(slot);
    return this.#unlessDamaged(name, this.#session.read(name, decodeRecord));
  }

  async #unlessDamaged<T>(name: string, reading: Promise<T>): Promise<T | undefined> {
    try {
      return await reading;
    } catch (error) {
      if (!hasCode(error, "BUCKET_DAMAGED")) throw error;
      this.#damaged.add(name);
      return undefined;
    }
  }
}
