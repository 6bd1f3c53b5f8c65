/**
 * Converts the LMDB database of an earlier release to a records file. The database is only read, and
 * each step is durable before the next one begins:
 *
 *   1. The records file is written. The database still counts, so the next start would begin again.
 *   2. The manifest names the records file, which counts from now on.
 *   3. The placeholder takes the name of the database (placeholder.ts). In a directory without a
 *      manifest, the records file counts from this step on.
 *   4. When the node has started, the database is deleted (records-file.ts).
 *
 * Release 0.9.0 chooses between the two files by the same rules, so it opens the directory after any
 * step.
 */
import { join } from "node:path";
import { areEqualBytes } from "../../../base/compare-bytes.ts";
import { crc32With } from "../../../base/crc32.ts";
import { RingletError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import { DataDamage } from "../../../store/disk/damage.ts";
import { DRAFT_END, damagedName } from "../../../store/disk/files.ts";
import { removeIfPresent } from "../../../store/disk/leftovers.ts";
import {
  type FoundManifest,
  knownTransaction,
  MANIFEST,
  Manifest,
} from "../../../store/disk/manifest.ts";
import { RECORDS_FILE } from "../../../store/records-file/record-entries.ts";
import { RECORDS_DRAFT, RecordsDraft } from "../../../store/records-file/records-draft.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { DiskFolder } from "./disk-folder.ts";
import { checkLmdb, type LmdbContents, salvageLmdb } from "./lmdb-reader.ts";
import {
  CONVERTED_FILE,
  LMDB_FILE,
  readWhole,
  replaceWhole,
  stateOfLmdbFile,
} from "./placeholder.ts";

export interface RecoveryOptions {
  readonly log: Logger;
  /** True if the records can be recovered from other members. */
  readonly isBackedUp: boolean;
  /** True if the node should start with whatever data is still readable. */
  readonly acceptsLoss: boolean;
}

/** The space for the manifest, the placeholder and the first writes of the node. */
const MARGIN_BYTES = 256 * 1024;
const NO_RECORDS: LmdbContents = { transaction: 0, bytes: 0, read: () => {} };
const NO_MANIFEST = new Uint8Array(0);

export class LmdbConversion {
  readonly #disk: DiskFolder;
  readonly #manifest: FoundManifest;
  readonly #options: RecoveryOptions;
  readonly #path: string;
  #neededBytes = MARGIN_BYTES;
  /** The first transaction of the records file. */
  #transaction = 0;
  /** The manifest before step 1. Undefined while there is nothing that could be undone. */
  #oldManifest: Uint8Array | undefined;
  /** The manifest after step 2. */
  #newManifest: Uint8Array | undefined;

  constructor(disk: DiskFolder, manifest: FoundManifest, options: RecoveryOptions) {
    this.#disk = disk;
    this.#manifest = manifest;
    this.#options = options;
    this.#path = join(disk.place, LMDB_FILE);
  }

  /** Runs steps 1 and 2. Rejects with DataDamage, or with the errors of the disk. */
  async run(): Promise<void> {
    const disk = this.#disk;
    let contents: LmdbContents;
    try {
      contents = this.#check();
    } catch (error) {
      if (!(error instanceof DataDamage && this.#options.acceptsLoss)) throw error;
      return this.#salvage(error);
    }
    this.#oldManifest = manifestOf(disk);
    await this.#write(contents);
    if (this.#manifest.state === "whole") {
      disk.records = () => this.#transaction;
      disk.directoryId = this.#manifest.contents.records?.directoryId;
      await new Manifest(disk).save({});
    }
    this.#newManifest = manifestOf(disk);
  }

  #check(): LmdbContents {
    const least = knownTransaction(this.#manifest);
    const isMissing = !this.#disk.names().includes(LMDB_FILE);
    if (!isMissing && this.#disk.size(LMDB_FILE) > 0) return checkLmdb(this.#path, least ?? 0);
    // The first start of the earlier release has stopped while it created the file.
    if (least === undefined) return NO_RECORDS;
    throw new DataDamage("DATA_CORRUPT", `${this.#path} is ${isMissing ? "missing" : "empty"}`);
  }

  /** Converts the readable records, and retains the damaged database. This is never undone. */
  async #salvage({ what }: DataDamage): Promise<void> {
    const disk = this.#disk;
    const isPresent = disk.names().includes(LMDB_FILE);
    let losses: readonly string[] = [];
    await this.#write({
      transaction: knownTransaction(this.#manifest) ?? 0,
      bytes: isPresent ? disk.size(LMDB_FILE) : 0,
      read: (found) => {
        if (isPresent) losses = salvageLmdb(this.#path, found);
      },
    });
    if (isPresent) disk.rename(LMDB_FILE, damagedName(LMDB_FILE, disk.names()));
    await disk.syncNames();
    this.#options.log.error(
      "The file with the ACL users, functions and collections is damaged. This node continues with the part that can be read.",
      { reason: what, givenUp: losses.join(", ") },
    );
  }

  async #write({ transaction, bytes, read }: LmdbContents): Promise<void> {
    const disk = this.#disk;
    this.#neededBytes = bytes + MARGIN_BYTES;
    this.#transaction = Math.max(transaction, 1);
    // An interrupted conversion must not take the space of this one.
    for (const name of disk.names()) {
      if (name === RECORDS_DRAFT || name === RECORDS_FILE) disk.remove(name, true);
    }
    if (disk.freeBytes() < this.#neededBytes) throw this.#noSpace();
    const draft = new RecordsDraft(disk, crc32With(nodeRuntime.crc32));
    try {
      read((key, value) => draft.put(key, value));
      await draft.finish([], this.#transaction);
      disk.rename(RECORDS_DRAFT, RECORDS_FILE);
    } catch (error) {
      draft.abandon();
      throw error;
    }
    await disk.syncNames();
  }

  /**
   * Takes the steps back in reverse order, unless the node has changed the records or the manifest.
   * `transaction` is the last one of the closed records file, or undefined if it was not opened.
   */
  async undoIfUnused(transaction = this.#transaction): Promise<void> {
    const oldManifest = this.#oldManifest;
    if (oldManifest === undefined || transaction !== this.#transaction) return;
    if (this.#disk.checkLost()) return;
    // The node's own DiskFolder would take the loss of its placeholder for a replaced directory.
    const disk = new DiskFolder(this.#disk.place);
    try {
      const manifest = manifestOf(disk);
      if (!areEqualBytes(manifest, this.#newManifest ?? manifest)) return;
      if (stateOfLmdbFile(disk) !== "database") {
        disk.rename(CONVERTED_FILE, LMDB_FILE);
        await disk.syncNames();
      }
      if (!areEqualBytes(manifest, oldManifest)) await replaceWhole(disk, MANIFEST, oldManifest);
      for (const name of [RECORDS_FILE, `${MANIFEST}${DRAFT_END}`, `${LMDB_FILE}${DRAFT_END}`]) {
        removeIfPresent(disk, name);
      }
    } catch {
      // The directory is valid after each step, and the caller reports why the start has failed.
    }
  }

  /** Adds advice to an error of the conversion. */
  explain(error: unknown): unknown {
    if (error instanceof RingletError && error.code === "DISK_FULL") return this.#noSpace(error);
    if (!(error instanceof DataDamage && this.#options.isBackedUp)) return error;
    return new RingletError(
      error.code,
      `${error.what}; nothing was changed. Restore a copy of the directory, or move ${LMDB_FILE} out of it and start again: the member then gets the contents of that file from the other members`,
    );
  }

  #noSpace(cause?: unknown): RingletError {
    const megabytes = Math.ceil(this.#neededBytes / 2 ** 20);
    return new RingletError(
      "DISK_FULL",
      `${this.#path} must be converted to a records file, which needs ${megabytes} MB of free disk space; nothing was changed. Free that space and start again, or start the release that wrote the directory`,
      { cause },
    );
  }
}

const manifestOf = (disk: DiskFolder): Uint8Array =>
  disk.names().includes(MANIFEST) ? readWhole(disk, MANIFEST) : NO_MANIFEST;
