// Loads a table from a snapshot, and replays the log on it.
import type { LoadedTable } from "./archived-table.ts";
import { damaged } from "./errors.ts";
import {
  decodeRecord,
  LOG,
  type LogRecord,
  type Manifest,
  manifestName,
  partName,
  type RecordHeader,
  recordName,
} from "./format.ts";
import { confirmEnd, listManifests, newestManifestAt, readManifest } from "./head.ts";
import type { ListedObject } from "./object-store.ts";
import type { Session } from "./session.ts";
import { SnapshotSchedule } from "./snapshot.ts";
import { replaceIncomplete } from "./thinning.ts";
import { workAhead } from "./work-ahead.ts";

/** Follows the log while a process waits to become the writer. */
export interface Follower {
  /** The last record that it has seen, or undefined in an empty bucket. */
  readonly last: RecordHeader | undefined;
  /** Reads new records with as few requests as possible. It may overlook that the log has grown. */
  poll(): Promise<void>;
  /** Reads to the end of the log. */
  catchUp(): Promise<void>;
}

/** An object that the reader needs does not exist, or does not continue the records before it. */
class Broken {
  readonly name: string;
  readonly problem: "is missing" | "has been changed";

  constructor(name: string, problem: Broken["problem"]) {
    this.name = name;
    this.problem = problem;
  }
}

/** The limits of the objects that are fetched ahead, and of those that are decompressed ahead. */
const FETCHED_OBJECTS = 32;
const OPENED_OBJECTS = 4;
/** A reader that is further behind than this uses a listing, and fetches in parallel. */
const POLLED_RECORDS = 4;

/** The comparison of a table with the digest that its writer had at a time. */
export interface DigestCheck {
  readonly time: number;
  readonly matches: boolean;
  /** True if the table has not changed since. */
  readonly isCurrent: boolean;
}

/** The digests before the last one may take this many ms, and this share of the time of a load. */
const CHECK_MS = 100;
const CHECK_SHARE = 0.2;

export class LogReader implements Follower {
  readonly #session: Session;
  readonly #table: LoadedTable;
  readonly #limit: number;
  /** The slot and id of the record that the next one must follow. Undefined before a load. */
  #position: { readonly slot: number; readonly id: string } | undefined;
  #manifest: Manifest | undefined;
  /** True if the limit lies before all snapshots. The records that it needs may be collected. */
  #isBeforeSnapshots = false;
  /** The digest of the table as it is now, if it has not been compared yet. */
  #unchecked: { readonly time: number; readonly digest: string } | undefined;
  #checkingMs = 0;
  readonly #createdAt: number;
  /** The latest comparison with a digest. */
  check: DigestCheck | undefined;
  last: RecordHeader | undefined;
  /** The time of the table's state, or undefined if nothing has been loaded. */
  time: number | undefined;
  /** The record at which the replay has stopped, because changes were lost before it. */
  gap: RecordHeader | undefined;
  /** True if the log continues after the limit. */
  hasPassedLimit = false;
  schedule: SnapshotSchedule;
  /** Set it to begin at an earlier snapshot if a part is missing, instead of reporting damage. */
  mayUseEarlierSnapshot = false;

  /** The reader applies no changes that are later than `limit`. */
  constructor(session: Session, table: LoadedTable, limit = Number.POSITIVE_INFINITY) {
    this.#session = session;
    this.#table = table;
    this.#limit = limit;
    this.#createdAt = session.bucket.runtime.monotonic();
    this.schedule = new SnapshotSchedule(session.bucket.sizes);
  }

  async poll(): Promise<void> {
    for (let count = 0; count < POLLED_RECORDS && this.#position !== undefined; count++) {
      const record = await this.#session.read(recordName(this.#position.slot + 1), decodeRecord);
      if (record === undefined) return;
      const { header } = record;
      if (header.previous !== this.#position.id || header.gap === header.slot) break;
      await this.#apply(record);
    }
    await this.catchUp();
  }

  /**
   * An object can vanish because the writer has collected it, and then a newer snapshot replaces it.
   * The bucket is damaged only if a new load fails at the same object.
   */
  async catchUp(): Promise<void> {
    for (let failedAt: string | undefined; ;) {
      const isNewLoad = this.#position === undefined;
      try {
        if (isNewLoad) await this.#begin(failedAt !== undefined);
        await this.#replay();
        if (this.#unchecked !== undefined) await this.#compare();
        return;
      } catch (error) {
        this.#position = undefined;
        if (!(error instanceof Broken)) throw error;
        if (this.#isBeforeSnapshots) {
          this.time = undefined;
          return;
        }
        if (error.name === failedAt) throw damaged(this.#session.url, error.name, error.problem);
        if (isNewLoad) failedAt = error.name;
      }
    }
  }

  /** Loads the newest snapshot that was whole at the limit. */
  async #begin(hasFailed: boolean): Promise<void> {
    const session = this.#session;
    this.last = this.time = this.gap = this.#manifest = undefined;
    this.hasPassedLimit = false;
    const slots = await listManifests(session);
    const newest = slots.at(-1);
    let manifest: Manifest | undefined;
    if (Number.isFinite(this.#limit))
      manifest = await newestManifestAt(session, slots, this.#limit);
    else if (newest !== undefined) {
      manifest = await readManifest(session, newest);
      if (manifest === undefined) throw new Broken(manifestName(newest), "is missing");
    }
    if (manifest !== undefined && hasFailed && this.mayUseEarlierSnapshot) {
      manifest = await replaceIncomplete(session, slots, manifest);
    }
    this.#isBeforeSnapshots = manifest === undefined && newest !== undefined;
    if (manifest !== undefined) return this.#load(manifest);
    // Until it is collected, the beginning of a home's log stands for an empty snapshot.
    this.#reset();
    this.schedule = new SnapshotSchedule(session.bucket.sizes);
    this.#position = { slot: 0, id: "" };
  }

  #reset(): void {
    this.#table.reset();
    this.check = this.#unchecked = undefined;
  }

  async #load(manifest: Manifest): Promise<void> {
    const parts = manifest.parts.map((bytes, i) => ({ name: partName(manifest.folder, i), bytes }));
    this.#reset();
    for await (const pages of this.#readAll(parts, (contents) => contents)) {
      await this.#table.take(pages);
    }
    this.#manifest = manifest;
    this.schedule = new SnapshotSchedule(this.#session.bucket.sizes, manifest);
    this.#position = { slot: manifest.from, id: manifest.previous };
  }

  async #replay(): Promise<void> {
    const limit = this.#limit;
    for await (const record of this.#readAll(this.#laterRecords(), decodeRecord)) {
      const { header, manifest } = record;
      if (header.previous !== this.#position!.id) {
        throw new Broken(recordName(header.slot), "has been changed");
      }
      if (header.gap === header.slot) {
        if (this.hasPassedLimit) return;
        if (manifest === undefined || header.time > limit) {
          this.gap = header;
          return;
        }
        if (manifest.folder !== this.#manifest?.folder) await this.#load(manifest);
      }
      await this.#apply(record);
      this.hasPassedLimit = header.time > limit;
      // A start record can be the work of a paused process, in a slot that had been collected. Only
      // the record after it proves that it belongs to the log.
      if (this.time === limit || (this.hasPassedLimit && header.kind !== "start")) return;
    }
    const { slot } = this.#position!;
    if (slot < (this.#manifest?.until ?? 0)) throw new Broken(recordName(slot + 1), "is missing");
  }

  async #apply(record: LogRecord): Promise<void> {
    const { header } = record;
    for (const { time, frames, digest } of record.changes) {
      if (time > this.#limit) break;
      if (frames.length > 0) {
        const elapsedMs = this.#session.bucket.runtime.monotonic() - this.#createdAt;
        const hasTime = this.#checkingMs < CHECK_MS + CHECK_SHARE * elapsedMs;
        if (this.#unchecked !== undefined && digest === undefined && hasTime) await this.#compare();
        this.#unchecked = undefined;
        this.check &&= { ...this.check, isCurrent: false };
      }
      for (const bytes of frames) await this.#table.take(bytes);
      // Until its time, a snapshot has some keys in a later state than the log.
      const isWhole = time >= (this.#manifest?.time ?? 0);
      if (digest !== undefined && isWhole && this.#table.matches)
        this.#unchecked = { time, digest };
      this.time = time;
    }
    if (header.time <= this.#limit) this.time = header.time;
    this.schedule.add(record);
    this.#position = header;
    this.last = header;
  }

  async #compare(): Promise<void> {
    const { runtime } = this.#session.bucket;
    const [{ time, digest }, startedAt] = [this.#unchecked!, runtime.monotonic()];
    this.#unchecked = undefined;
    const matches = await this.#table.matches!(digest);
    this.#checkingMs += runtime.monotonic() - startedAt;
    if (matches !== undefined) this.check = { time, matches, isCurrent: true };
  }

  /** Yields every slot up to the last one. A listing can omit records, or be out of order. */
  async *#laterRecords(): AsyncGenerator<ListedObject> {
    let next = this.#position!.slot + 1;
    for await (const listed of this.#session.listNumbered(LOG, recordName(next - 1))) {
      if (listed.slot < next) continue;
      for (; next < listed.slot; next++) yield { name: recordName(next), bytes: 0 };
      yield listed;
      next++;
    }
    const end = await confirmEnd(this.#session, next - 1);
    for (; next <= end; next++) yield { name: recordName(next), bytes: 0 };
  }

  #readAll<T>(
    objects: AsyncIterable<ListedObject> | Iterable<ListedObject>,
    decode: (contents: Uint8Array) => T,
  ): AsyncIterable<T> {
    const session = this.#session;
    const fetched = workAhead(
      objects,
      async ({ name }) => ({ name, sealed: await session.get(name) }),
      ({ bytes }) => Math.max(1 / FETCHED_OBJECTS, bytes / session.bucket.sizes.fetchedBytes),
    );
    return workAhead(
      fetched,
      async ({ name, sealed }) => {
        if (sealed === undefined) throw new Broken(name, "is missing");
        return session.open(name, sealed, decode);
      },
      () => 1 / OPENED_OBJECTS,
    );
  }
}
