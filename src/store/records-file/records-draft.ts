/** Writes a new records file, which can replace the current one when it is complete. */
import type { Crc32 } from "../../base/crc32.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import type { Disk, DiskFile } from "../disk/disk.ts";
import { DRAFT_END } from "../disk/files.ts";
import { abandonFile, recreateFile } from "../disk/leftovers.ts";
import type { Change } from "../persistence.ts";
import {
  bootSum,
  encodeEntry,
  HEAD,
  HEADER_BYTES,
  IN_COPY,
  RECORDS_FILE,
} from "./record-entries.ts";
import { RecordIndex, readValue, sizeOf } from "./record-index.ts";

export const RECORDS_DRAFT = `${RECORDS_FILE}${DRAFT_END}`;
/** The number of bytes that one call of copyFrom() copies. */
export const COPY_STEP_BYTES = 4 * 1024 * 1024;
/** The size of an entry of the initial copy, which is the most that one damaged byte destroys. */
const COPY_ENTRY_BYTES = 64 * 1024;

/** All methods except abandon() throw the errors of the disk. */
export class RecordsDraft {
  /** The records that have been written. */
  readonly index = new RecordIndex();
  bytes = HEAD.length;
  readonly #disk: Disk;
  readonly #crc: Crc32;
  readonly #file: DiskFile;
  /** The records for the next entry. */
  #part: Extract<Change, { kind: "put" }>[] = [];
  #partBytes = 0;
  /** The key at which copyFrom() continues. */
  #nextKey: Uint8Array = new Uint8Array(0);
  /** The size of the file after the last call of copyFrom(). */
  #syncedBytes = HEAD.length;

  constructor(disk: Disk, crc: Crc32) {
    this.#disk = disk;
    this.#crc = crc;
    this.#file = recreateFile(disk, RECORDS_DRAFT, fromLatin1(HEAD));
  }

  /** Adds a record. Areas share no entry, so damage to one spares the others. */
  put(key: Uint8Array, value: Uint8Array): void {
    if (this.#partBytes >= COPY_ENTRY_BYTES || this.#part[0]?.key[0] !== key[0]) this.#flush();
    this.#part.push({ kind: "put", key, value });
    this.#partBytes += sizeOf({ key, value });
  }

  /**
   * Copies the next records of the current file, and resolves to true if none remain. Every change
   * that `source` gets between two calls must be passed to repeat().
   */
  async copyFrom(source: RecordIndex): Promise<boolean> {
    // The copy must advance faster than the changes add records.
    const repeatedBytes = this.bytes - this.#syncedBytes;
    const end = this.bytes + repeatedBytes + COPY_STEP_BYTES;
    for (const record of source.records.from(this.#nextKey)) {
      if (this.bytes >= end) {
        this.#nextKey = record.key;
        this.#flush();
        this.#syncedBytes = this.bytes;
        await this.#file.sync();
        return false;
      }
      this.put(record.key, readValue(this.#disk, record));
    }
    return true;
  }

  /** Adds changes that the current file has committed. */
  repeat(changes: readonly Change[]): void {
    this.#append(changes, IN_COPY)();
  }

  /**
   * Adds the first transaction, and syncs and closes the file. Resolves to a function that applies
   * the transaction to `index`.
   */
  async finish(changes: readonly Change[], transaction: number): Promise<() => void> {
    this.#flush();
    const apply = this.#append(changes, transaction);
    await this.#file.sync();
    this.#file.close();
    return apply;
  }

  abandon(): void {
    abandonFile(this.#disk, RECORDS_DRAFT, this.#file);
  }

  #flush(): void {
    if (this.#part.length > 0) this.#append(this.#part, IN_COPY)();
    this.#part = [];
    this.#partBytes = 0;
  }

  #append(changes: readonly Change[], transaction: number): () => void {
    const boot = bootSum(this.#disk.power);
    const entry = encodeEntry(changes, this.bytes, { boot, transaction }, this.#crc);
    this.#file.append(entry);
    const at = this.bytes + HEADER_BYTES;
    this.bytes += entry.length;
    return () => this.index.apply(entry.subarray(HEADER_BYTES), at);
  }
}
