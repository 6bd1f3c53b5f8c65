/**
 * The log file that a strict member appends to. Records that the disk refuses wait in memory, and
 * sync() resolves only once they are durable.
 *
 * After a failed sync, the operating system may have dropped the unsynced pages, or marked them as
 * written. The file is therefore never synced again. It is replaced with a verified copy.
 */
import type { DiskRetries } from "../../group/storage/disk-retries.ts";
import { DataDamage, isDiskError } from "../../store/disk/damage.ts";
import type { Disk, DiskFile } from "../../store/disk/disk.ts";
import { abandonFile, recreateFile } from "../../store/disk/leftovers.ts";
import { DRAFT_END, HEAD, RecordReader, strictName } from "./records.ts";

/** A copy is written and synced in parts of this size, so that the event loop runs in between. */
const COPY_BYTES = 4 * 1024 * 1024;

export class LogFile {
  readonly number: number;
  /** The size of the file in bytes. `synced` of them would survive a power loss. */
  written = HEAD.length;
  synced = 0;
  readonly #disk: Disk;
  readonly #retries: DiskRetries;
  #file: DiskFile;
  readonly #unwritten: Uint8Array[] = [];
  /** The size of the file with the unwritten records, in bytes. */
  #accepted = HEAD.length;
  #hasFailedSync = false;
  #syncing: Promise<void> | undefined;

  /** `file` must contain only HEAD. */
  constructor(disk: Disk, retries: DiskRetries, number: number, file: DiskFile) {
    this.#disk = disk;
    this.#retries = retries;
    this.number = number;
    this.#file = file;
  }

  /** True if appended records reach the file only through sync(). */
  get isStalled(): boolean {
    return this.#hasFailedSync || this.#unwritten.length !== 0;
  }

  append(record: Uint8Array): void {
    this.#accepted += record.length;
    if (!this.isStalled) {
      try {
        this.#write(record);
        return;
      } catch (error) {
        if (!isDiskError(error)) throw error;
      }
    }
    this.#unwritten.push(record.slice());
  }

  /**
   * Resolves when all records so far would survive a power loss. Callers that arrive during a sync
   * share the next one. Rejects with DataDamage, or with a disk error that is not retried.
   */
  async sync(): Promise<void> {
    const wanted = this.#accepted;
    while (this.synced < wanted) {
      this.#syncing ??= this.#retries.run(this.#sync).finally(() => {
        this.#syncing = undefined;
      });
      await this.#syncing;
    }
  }

  close(): void {
    this.#file.close();
  }

  #write(record: Uint8Array): void {
    this.#file.append(record);
    this.written += record.length;
  }

  readonly #sync = async (): Promise<void> => {
    if (this.#hasFailedSync) await this.#replaceWithCopy();
    for (; this.#unwritten.length !== 0; this.#unwritten.shift()) this.#write(this.#unwritten[0]!);
    const { written } = this;
    try {
      await this.#file.sync();
    } catch (error) {
      this.#hasFailedSync = true;
      throw error;
    }
    this.synced = written;
  };

  async #replaceWithCopy(): Promise<void> {
    const disk = this.#disk;
    const name = strictName("log", this.number);
    const draft = `${name}${DRAFT_END}`;
    // Windows cannot replace a file that is open.
    this.#file.close();
    const copy = recreateFile(disk, draft, HEAD);
    try {
      for (let at = HEAD.length; at < this.written;) {
        const records = this.#readRecords(name, at);
        copy.append(records);
        at += records.length;
        await copy.sync();
      }
      disk.rename(draft, name);
      await disk.syncNames();
    } catch (error) {
      abandonFile(disk, draft, copy);
      throw error;
    }
    this.#file = copy;
    this.#hasFailedSync = false;
  }

  /** Returns one or more intact records from the offset `at` on. Throws DataDamage if there is none. */
  #readRecords(name: string, at: number): Uint8Array {
    const left = this.written - at;
    for (let length = COPY_BYTES; ; length *= 2) {
      // RecordReader skips the place of HEAD.
      const bytes = new Uint8Array(HEAD.length + Math.min(length, left));
      const read = this.#disk.read(name, at, bytes.subarray(HEAD.length));
      const reader = new RecordReader(bytes, HEAD.length + read);
      while (reader.next() !== undefined);
      if (reader.at > HEAD.length) return bytes.subarray(HEAD.length, reader.at);
      if (reader.isCutOff && length < left) continue;
      throw new DataDamage(
        "DISK_FAILED",
        `${this.#disk.place}/${name} has lost its data from byte ${at} on in a failed sync`,
      );
    }
  }
}
