/**
 * Implements Persistence with one append-only file (record-entries.ts).
 *
 * The waiting writes form one transaction, which is synced before it becomes visible. The file is
 * compacted when it is twice as large as its records, so on average a write costs time in proportion
 * to its own size. Transactions continue between the steps of a compaction.
 */
import { compareBytes } from "../../base/compare-bytes.ts";
import { type Crc32, crc32With } from "../../base/crc32.ts";
import { messageOf, RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import { runInSlices } from "../../base/pausable.ts";
import type { Runtime } from "../../base/runtime.ts";
import { damaged } from "../disk/damage.ts";
import type { Disk, DiskFile } from "../disk/disk.ts";
import { damagedName } from "../disk/files.ts";
import type { Change, Entry, Persistence, ScanLimits } from "../persistence.ts";
import { type FoundRecords, readRecords } from "./read-records.ts";
import { bootSum, encodeEntry, HEADER_BYTES, RECORDS_FILE } from "./record-entries.ts";
import { RecordIndex, readValue, sizeOf } from "./record-index.ts";
import { COPY_STEP_BYTES, RECORDS_DRAFT, RecordsDraft } from "./records-draft.ts";

export interface FilePersistenceParts {
  readonly disk: Disk;
  readonly runtime: Pick<Runtime, "after" | "crc32" | "monotonic" | "nextTurn">;
  readonly log: Logger;
  /** The minimum number of transactions in the file. If undefined, a missing file is created. */
  readonly least: number | undefined;
  /** True if a damaged file should be replaced by its readable records. */
  readonly acceptsLoss: boolean;
  /**
   * True if other members have the records. Without `acceptsLoss`, a damaged file is then replaced by
   * an empty one, because its readable part could hold an outdated vote.
   */
  readonly isBackedUp?: boolean;
  /** The file is not rewritten while it has fewer obsolete bytes than this. */
  readonly rewriteMinBytes?: number;
  /** Called after the file has been closed. */
  closed?(): Promise<void>;
}

const REWRITE_MIN_BYTES = 1024 * 1024;
/** A large compaction waits until the file has grown by this share of the records. */
const GROWTH_BEFORE_COMPACTION = 1 / 16;
/** No further write is added to a transaction of this size. */
const TRANSACTION_BYTES = 4 * 1024 * 1024;

interface Write {
  readonly changes: readonly Change[];
  resolve(): void;
  reject(error: unknown): void;
}

export class FilePersistence implements Persistence {
  readonly #parts: FilePersistenceParts;
  readonly #crc: Crc32;
  #index: RecordIndex;
  #transaction: number;
  #bytes: number;
  /** Undefined if the end of the file is incomplete or uncertain. The next write then rewrites it. */
  #file: DiskFile | undefined;
  /** True if the file may contain a transaction that was rejected. */
  #hasRejected = false;
  /** After a failed compaction, the next one waits until the file has this size. */
  #retryAtBytes = 0;
  /** The size that the file had when half of it became obsolete. */
  #dueAtBytes: number | undefined;
  #compaction: RecordsDraft | undefined;
  readonly #waiting: Write[] = [];
  #working: Promise<void> | undefined;
  #isClosing = false;

  private constructor(parts: FilePersistenceParts, found: FoundRecords | undefined) {
    this.#parts = parts;
    this.#crc = crc32With(parts.runtime.crc32);
    this.#index = found?.index ?? new RecordIndex();
    this.#transaction = Math.max(found?.transaction ?? 0, parts.least ?? 0);
    this.#bytes = found?.bytes ?? 0;
  }

  /** Opens or creates the file. Rejects with DataDamage, or with the errors of the disk. */
  static async open(parts: FilePersistenceParts): Promise<FilePersistence> {
    const { disk, runtime, log, least, acceptsLoss } = parts;
    const found = disk.names().includes(RECORDS_FILE)
      ? await runInSlices(runtime, readRecords(disk, least ?? 0, crc32With(runtime.crc32)))
      : undefined;
    const damages = found?.damages ?? (least === undefined ? [] : ["is missing"]);
    if (damages.length > 0 && !acceptsLoss && !parts.isBackedUp) {
      throw damaged(disk, `${RECORDS_FILE} ${damages[0]}`);
    }
    const persistence = new FilePersistence(parts, found);
    if (damages.length > 0 && !acceptsLoss) persistence.#index = new RecordIndex();
    try {
      if (found === undefined || damages.length > 0) {
        await persistence.#rewrite([], found && damagedName(RECORDS_FILE, disk.names()));
      } else await persistence.#resume(found);
    } catch (error) {
      persistence.#closeFile();
      throw error;
    }
    if (damages.length > 0) {
      log.error(
        acceptsLoss
          ? "The file with the ACL users, functions and collections is damaged. This node continues with the part that can be read."
          : "The file with the collections and the map is damaged. The node starts without them, and gets them from the other members. The damaged file was renamed to *.damaged. Delete it after the node has recovered.",
        { reason: `${disk.place}/${RECORDS_FILE} ${damages.slice(0, 10).join(", ")}` },
      );
    }
    return persistence;
  }

  async #resume({ tornBytes }: FoundRecords): Promise<void> {
    const { disk, log } = this.#parts;
    // The previous process may have stopped before either sync.
    await disk.sync(RECORDS_FILE);
    await disk.syncNames();
    if (tornBytes === 0) this.#file = disk.open(RECORDS_FILE);
    else {
      log.warn("Ignored an incomplete write, which had not been acknowledged.", {
        file: `${disk.place}/${RECORDS_FILE}`,
        bytes: tornBytes,
      });
    }
  }

  /** The ID of the last durable transaction. */
  get transaction(): number {
    return this.#transaction;
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    const record = this.#index.records.get(key);
    return record && readValue(this.#parts.disk, record);
  }

  async scan(from: Uint8Array, to: Uint8Array, limits: ScanLimits = {}): Promise<readonly Entry[]> {
    const { entries = Number.POSITIVE_INFINITY, bytes = Number.POSITIVE_INFINITY } = limits;
    const found: Entry[] = [];
    let foundBytes = 0;
    for (const record of this.#index.records.from(from)) {
      const { key } = record;
      if (compareBytes(key, to) >= 0) break;
      found.push({ key, value: readValue(this.#parts.disk, record) });
      foundBytes += key.length + record.value.length;
      if (found.length >= entries || foundBytes >= bytes) break;
    }
    return found;
  }

  /** Every write is synced. */
  write(changes: readonly Change[]): Promise<void> {
    if (this.#isClosing) {
      const message = "nothing was written: the file is closed";
      return Promise.reject(new RingletError("DISK_FAILED", message));
    }
    return new Promise((resolve, reject) => {
      this.#waiting.push({ changes, resolve, reject });
      // The other writes of the current task join the transaction.
      this.#working ??= Promise.resolve().then(() => this.#work());
    });
  }

  sync(): Promise<void> {
    return this.write([]);
  }

  async usedBytes(): Promise<number> {
    return this.#bytes;
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await this.#working;
    this.#closeFile();
    await this.#parts.closed?.();
  }

  async #work(): Promise<void> {
    while (this.#waiting.length > 0 || this.#compaction !== undefined) {
      let count = 0;
      for (let bytes = 0; count < this.#waiting.length && bytes < TRANSACTION_BYTES; count++) {
        for (const change of this.#waiting[count]!.changes) {
          if (change.kind === "put") bytes += sizeOf(change);
        }
      }
      if (count > 0) await this.#settle(this.#waiting.splice(0, count));
      if (this.#compaction !== undefined) await this.#continueCompaction(this.#compaction);
    }
    this.#working = undefined;
  }

  async #settle(writes: readonly Write[]): Promise<void> {
    const changes = writes.flatMap((write) => write.changes);
    try {
      if (changes.length > 0 || this.#hasRejected) await this.#commit(changes);
    } catch (error) {
      // A small write may fit where the whole transaction does not.
      if (isFull(error) && writes.length > 1) for (const one of writes) await this.#settle([one]);
      else for (const { reject } of writes) reject(error);
      return;
    }
    for (const { resolve } of writes) resolve();
    if (changes.length > 0 && this.#compaction === undefined) this.#compactIfDue();
  }

  async #commit(changes: readonly Change[]): Promise<void> {
    const file = this.#file;
    if (file === undefined) return this.#rewrite(changes);
    const at = this.#bytes;
    const boot = bootSum(this.#parts.disk.power);
    const entry = encodeEntry(changes, at, { boot, transaction: this.#transaction + 1 }, this.#crc);
    let isAppended = false;
    try {
      file.append(entry);
      isAppended = true;
      await file.sync();
    } catch (error) {
      if (!isAppended && isFull(error)) throw error;
      // A second sync could succeed although the data was dropped, so the file must be replaced.
      this.#closeFile();
      this.#hasRejected = true;
      return this.#rewrite(changes);
    }
    this.#index.apply(entry.subarray(HEADER_BYTES), at + HEADER_BYTES);
    this.#bytes += entry.length;
    this.#transaction++;
    try {
      this.#compaction?.repeat(changes);
    } catch (error) {
      this.#failCompaction(error);
    }
  }

  /** A compaction starts only if the file has at least this many obsolete bytes. */
  get #minObsoleteBytes(): number {
    return Math.max(this.#index.bytes, this.#parts.rewriteMinBytes ?? REWRITE_MIN_BYTES);
  }

  #compactIfDue(): void {
    const { disk } = this.#parts;
    const liveBytes = this.#index.bytes;
    const isDue = this.#bytes >= liveBytes + this.#minObsoleteBytes;
    this.#dueAtBytes = isDue ? (this.#dueAtBytes ?? this.#bytes) : undefined;
    if (this.#dueAtBytes === undefined || this.#bytes < this.#retryAtBytes) return;
    // While records are only being deleted, as when hints are delivered, the rest may soon follow.
    const growth = (liveBytes - COPY_STEP_BYTES) * GROWTH_BEFORE_COMPACTION;
    if (this.#bytes < this.#dueAtBytes + growth) return;
    try {
      // The compaction must not take the last free space from the table.
      if (disk.freeBytes() > 2 * liveBytes) this.#compaction = new RecordsDraft(disk, this.#crc);
    } catch (error) {
      this.#failCompaction(error);
    }
  }

  async #continueCompaction(draft: RecordsDraft): Promise<void> {
    try {
      if (await draft.copyFrom(this.#index)) {
        this.#compaction = undefined;
        await this.#install(draft, []);
      } else if (this.#isClosing) this.#cancelCompaction();
    } catch (error) {
      this.#failCompaction(error);
    }
  }

  #cancelCompaction(): void {
    this.#compaction?.abandon();
    this.#compaction = undefined;
  }

  #failCompaction(error: unknown): void {
    const { disk, log } = this.#parts;
    this.#cancelCompaction();
    this.#retryAtBytes = this.#bytes + this.#minObsoleteBytes;
    log.warn("Could not compact a data file. No data was lost, and the node will try again.", {
      file: `${disk.place}/${RECORDS_FILE}`,
      reason: messageOf(error),
    });
  }

  /**
   * Replaces the file with a copy of the records, to which `changes` are added as a transaction.
   * `aside` is a name under which the old file is retained.
   */
  async #rewrite(changes: readonly Change[], aside?: string): Promise<void> {
    this.#cancelCompaction();
    const draft = new RecordsDraft(this.#parts.disk, this.#crc);
    try {
      for (let isCopied = false; !isCopied;) isCopied = await draft.copyFrom(this.#index);
    } catch (error) {
      draft.abandon();
      throw error;
    }
    await this.#install(draft, changes, aside);
  }

  /** Finishes a draft that has all records, and makes it the current file. */
  async #install(draft: RecordsDraft, changes: readonly Change[], aside?: string): Promise<void> {
    const { disk } = this.#parts;
    const transaction = this.#transaction + 1;
    let applyChanges: () => void;
    try {
      applyChanges = await draft.finish(changes, transaction);
      this.#replaceWithDraft(aside);
    } catch (error) {
      draft.abandon();
      throw error;
    }
    // The offsets of the old index are now invalid, even if the new name cannot be synced.
    this.#index = draft.index;
    this.#bytes = draft.bytes;
    this.#dueAtBytes = undefined;
    this.#retryAtBytes = 0;
    this.#hasRejected = true;
    const file = disk.open(RECORDS_FILE);
    await disk.syncNames().catch((error) => {
      file.close();
      throw error;
    });
    this.#file = file;
    this.#hasRejected = false;
    this.#transaction = transaction;
    applyChanges();
  }

  #replaceWithDraft(aside: string | undefined): void {
    const { disk } = this.#parts;
    const wasOpen = this.#file !== undefined;
    // Windows cannot replace an open file.
    this.#closeFile();
    try {
      if (aside !== undefined) disk.rename(RECORDS_FILE, aside);
      disk.rename(RECORDS_DRAFT, RECORDS_FILE);
    } catch (error) {
      if (wasOpen) this.#file = disk.open(RECORDS_FILE);
      throw error;
    }
  }

  #closeFile(): void {
    const file = this.#file;
    this.#file = undefined;
    file?.close();
  }
}

const isFull = (error: unknown): boolean =>
  error instanceof RingletError && error.code === "DISK_FULL";
