/** Opens ringlet.records, which holds everything in a data directory except the table. */
import type { DiskFile } from "../../../store/disk/disk.ts";
import { type FoundManifest, knownTransaction } from "../../../store/disk/manifest.ts";
import type { Persistence } from "../../../store/persistence.ts";
import { FilePersistence } from "../../../store/records-file/file-persistence.ts";
import { RECORDS_FILE } from "../../../store/records-file/record-entries.ts";
import { nodeRuntime } from "../node-runtime.ts";
import type { DiskFolder } from "./disk-folder.ts";
import type { RecoveryOptions } from "./lmdb-conversion.ts";
import { CONVERTED_FILE, LMDB_FILE, placePlaceholder, stateOfLmdbFile } from "./placeholder.ts";

export interface RecordsOptions extends RecoveryOptions {
  /** Called after the file has been closed. */
  closed(): Promise<void>;
}

export interface RecordsFile {
  readonly persistence: Persistence;
  /** True if the records were read from an LMDB database. */
  readonly isConverted: boolean;
  /**
   * Called when the node has started. Until then, closing unchanged records restores the LMDB
   * database, because a refused start changes nothing.
   */
  begun(): void;
}

/**
 * Opens, converts or creates the records file, and writes the placeholder. Rejects with DataDamage,
 * or with the errors of the disk.
 */
export async function openRecordsFile(
  disk: DiskFolder,
  manifest: FoundManifest,
  options: RecordsOptions,
): Promise<RecordsFile> {
  const { log, isBackedUp, acceptsLoss } = options;
  let conversion = needsConversion(disk, manifest, isBackedUp)
    ? new (await import("./lmdb-conversion.ts")).LmdbConversion(disk, manifest, options)
    : undefined;
  let persistence: FilePersistence | undefined;
  let placeholder: DiskFile | undefined;
  const closed = async () => {
    placeholder?.close();
    await conversion?.undoIfUnused(persistence?.transaction);
    await options.closed();
  };
  try {
    await conversion?.run();
    // The placeholder is created after the records file, so it shows that the file has existed.
    const least = knownTransaction(manifest) ?? (disk.names().includes(LMDB_FILE) ? 0 : undefined);
    const parts = { disk, runtime: nodeRuntime, log, isBackedUp, acceptsLoss, least, closed };
    const opened = await FilePersistence.open(parts);
    persistence = opened;
    await placePlaceholder(disk);
    // See DiskFolder.anchorTo().
    placeholder = disk.open(LMDB_FILE);
    disk.records = () => opened.transaction;
  } catch (error) {
    await (persistence?.close() ?? conversion?.undoIfUnused(undefined));
    throw conversion?.explain(error) ?? error;
  }
  return {
    persistence,
    isConverted: conversion !== undefined,
    begun() {
      if (conversion !== undefined) {
        log.info("Converted the LMDB database of the data directory to a records file.", {
          file: `${disk.place}/${RECORDS_FILE}`,
        });
      }
      conversion = undefined;
      removeLmdbFiles(disk);
    },
  };
}

/** Returns true if the directory has its records in an LMDB database, or should have. */
function needsConversion(disk: DiskFolder, manifest: FoundManifest, isBackedUp: boolean): boolean {
  const records = manifest.state === "whole" ? manifest.contents.records : undefined;
  const state = stateOfLmdbFile(disk);
  const hasFile = disk.names().includes(RECORDS_FILE);
  // A backup may have been copied over a directory of the other kind, so the manifest decides.
  if (state === "database") return !(hasFile && records?.isFile === true);
  if (hasFile || records?.isFile === true) return false;
  return state === "missing" ? records !== undefined && !isBackedUp : state === "damaged";
}

function removeLmdbFiles(disk: DiskFolder): void {
  try {
    for (const name of disk.names()) {
      if (name === CONVERTED_FILE || name === `${LMDB_FILE}-lock`) disk.remove(name);
    }
  } catch {
    // Nothing reads these files, and the next start removes them.
  }
}
