/**
 * Implements Persistence with one append-only file (record-entries.ts), so that a standalone node
 * needs no native code.
 *
 * The waiting writes form one transaction, which is synced before it becomes visible. The file is
 * rewritten when it is twice as large as its records, so on average a write costs time in proportion
 * to its own size.
 */
import { compareBytes } from "../../base/compare-bytes.ts";
import { messageOf, RingletError } from "../../base/errors.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import type { Logger } from "../../base/logger.ts";
import { runInSlices } from "../../base/pausable.ts";
import type { Runtime } from "../../base/runtime.ts";
import { damaged } from "../disk/damage.ts";
import type { Disk, DiskFile } from "../disk/disk.ts";
import { DRAFT_END, damagedName } from "../disk/files.ts";
import { abandonFile, recreateFile } from "../disk/leftovers.ts";
import type { Change, Entry, Persistence, ScanLimits } from "../persistence.ts";
import { type FoundRecords, readRecords } from "./read-records.ts";
import {
  bootSum,
  encodeEntry,
  HEAD,
  HEADER_BYTES,
  IN_COPY,
  RECORDS_FILE,
} from "./record-entries.ts";
import { RecordIndex, readValue, sizeOf } from "./record-index.ts";

export interface FilePersistenceParts {
  readonly disk: Disk;
  readonly runtime: Pick<Runtime, "after" | "monotonic" | "nextTurn">;
  readonly log: Logger;
  /** The minimum number of transactions in the file. If undefined, a missing file is created. */
  readonly least: number | undefined;
  /** True if a damaged file should be replaced by its readable records. */
  readonly acceptsLoss: boolean;
  /** The file is not rewritten while it has fewer obsolete bytes than this. */
  readonly rewriteMinBytes?: number;
  /** Called after the file has been closed. */
  closed?(): Promise<void>;
}

const REWRITE_MIN_BYTES = 1024 * 1024;
/** The size of an entry of the initial copy, which is the most that one damaged byte destroys. */
const COPY_ENTRY_BYTES = 64 * 1024;
/** A rewrite lets the event loop run after this many bytes. */
const REWRITE_STEP_BYTES = 4 * 1024 * 1024;
/** No further write is added to a transaction of this size. */
const TRANSACTION_BYTES = 4 * 1024 * 1024;
const DRAFT = `${RECORDS_FILE}${DRAFT_END}`;

interface Write {
  readonly changes: readonly Change[];
  resolve(): void;
  reject(error: unknown): void;
}

export class FilePersistence implements Persistence {
  readonly #parts: FilePersistenceParts;
  #index: RecordIndex;
  #transaction: number;
  #bytes: number;
  /** Undefined if the end of the file is incomplete or uncertain. The next write then rewrites it. */
  #file: DiskFile | undefined;
  /** True if the file may contain a transaction that was rejected. */
  #hasRejected = false;
  /** After a failed compaction, the next one waits until the file has this size. */
  #retryAtBytes = 0;
  readonly #waiting: Write[] = [];
  #working: Promise<void> | undefined;
  #isClosing = false;

  private constructor(parts: FilePersistenceParts, found: FoundRecords | undefined) {
    this.#parts = parts;
    this.#index = found?.index ?? new RecordIndex();
    this.#transaction = Math.max(found?.transaction ?? 0, parts.least ?? 0);
    this.#bytes = found?.bytes ?? 0;
  }

  /** Opens or creates the file. Rejects with DataDamage, or with the errors of the disk. */
  static async open(parts: FilePersistenceParts): Promise<FilePersistence> {
    const { disk, runtime, log, least } = parts;
    const found = disk.names().includes(RECORDS_FILE)
      ? await runInSlices(runtime, readRecords(disk, least ?? 0))
      : undefined;
    const damages = found?.damages ?? (least === undefined ? [] : ["is missing"]);
    if (damages.length > 0 && !parts.acceptsLoss) {
      throw damaged(disk, `${RECORDS_FILE} ${damages[0]}`);
    }
    const persistence = new FilePersistence(parts, found);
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
        "The file with the ACL users, functions and collections is damaged. This node continues with the part that can be read.",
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
    while (this.#waiting.length > 0) {
      let count = 0;
      for (let bytes = 0; count < this.#waiting.length && bytes < TRANSACTION_BYTES; count++) {
        for (const change of this.#waiting[count]!.changes) {
          if (change.kind === "put") bytes += sizeOf(change);
        }
      }
      await this.#settle(this.#waiting.splice(0, count));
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
    if (changes.length > 0) await this.#compactIfDue();
  }

  async #commit(changes: readonly Change[]): Promise<void> {
    const file = this.#file;
    if (file === undefined) return this.#rewrite(changes);
    const at = this.#bytes;
    const entry = this.#encode(changes, at, this.#transaction + 1);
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
  }

  async #compactIfDue(): Promise<void> {
    const { disk, log, rewriteMinBytes = REWRITE_MIN_BYTES } = this.#parts;
    const step = Math.max(this.#index.bytes, rewriteMinBytes);
    if (this.#bytes < Math.max(this.#index.bytes + step, this.#retryAtBytes)) return;
    try {
      // The rewrite must not take the last free space from the table.
      if (disk.freeBytes() > 2 * this.#index.bytes) await this.#rewrite([]);
    } catch (error) {
      this.#retryAtBytes = this.#bytes + step;
      log.warn("Could not compact a data file. No data was lost, and the node will try again.", {
        file: `${disk.place}/${RECORDS_FILE}`,
        reason: messageOf(error),
      });
    }
  }

  /**
   * Replaces the file with a copy of the records, to which `changes` are added as a transaction.
   * `aside` is a name under which the old file is retained.
   */
  async #rewrite(changes: readonly Change[], aside?: string): Promise<void> {
    const { disk } = this.#parts;
    const index = new RecordIndex();
    const draft = recreateFile(disk, DRAFT, fromLatin1(HEAD));
    let bytes = HEAD.length;
    const append = (part: readonly Change[], transaction: number) => {
      const entry = this.#encode(part, bytes, transaction);
      draft.append(entry);
      const at = bytes + HEADER_BYTES;
      bytes += entry.length;
      return () => index.apply(entry.subarray(HEADER_BYTES), at);
    };
    const transaction = this.#transaction + 1;
    let applyChanges: () => void;
    try {
      let syncedBytes = 0;
      for (const part of this.#copy()) {
        append(part, IN_COPY)();
        if (bytes - syncedBytes < REWRITE_STEP_BYTES) continue;
        syncedBytes = bytes;
        await draft.sync();
      }
      applyChanges = append(changes, transaction);
      await draft.sync();
      draft.close();
      this.#replaceWithDraft(aside);
    } catch (error) {
      abandonFile(disk, DRAFT, draft);
      throw error;
    }
    // The offsets of the old index are now invalid, even if the new name cannot be synced.
    this.#index = index;
    this.#bytes = bytes;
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
      disk.rename(DRAFT, RECORDS_FILE);
    } catch (error) {
      if (wasOpen) this.#file = disk.open(RECORDS_FILE);
      throw error;
    }
  }

  /** Yields all records in parts. Areas share no part, so damage to one spares the others. */
  *#copy(): Generator<readonly Change[]> {
    let part: Extract<Change, { kind: "put" }>[] = [];
    let bytes = 0;
    for (const record of this.#index.records.from(new Uint8Array(0))) {
      const { key } = record;
      if (part.length > 0 && (bytes >= COPY_ENTRY_BYTES || part[0]!.key[0] !== key[0])) {
        yield part;
        part = [];
        bytes = 0;
      }
      part.push({ kind: "put", key, value: readValue(this.#parts.disk, record) });
      bytes += sizeOf(record);
    }
    if (part.length > 0) yield part;
  }

  #encode(changes: readonly Change[], at: number, transaction: number): Uint8Array {
    return encodeEntry(changes, at, { boot: bootSum(this.#parts.disk.power), transaction });
  }

  #closeFile(): void {
    const file = this.#file;
    this.#file = undefined;
    file?.close();
  }
}

const isFull = (error: unknown): boolean =>
  error instanceof RingletError && error.code === "DISK_FULL";
