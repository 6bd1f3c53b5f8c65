/**
 * The file ringlet.mdb. It is an LMDB database in a directory that has not been converted yet, and
 * otherwise a placeholder, which shows that the directory has had a records file.
 *
 * Release 0.1.0 reads no manifest, and the others read none that is missing or damaged. They refuse
 * the placeholder as a truncated database, whereas they would take a missing file for a first start,
 * and serve without ACL users.
 */
import { join } from "node:path";
import { areEqualBytes } from "../../../base/compare-bytes.ts";
import { fromLatin1 } from "../../../base/latin1.ts";
import type { Disk } from "../../../store/disk/disk.ts";
import { DRAFT_END } from "../../../store/disk/files.ts";
import { recreateFile } from "../../../store/disk/leftovers.ts";
import { isPresent } from "../files/file-errors.ts";

export const LMDB_FILE = "ringlet.mdb";
/** The name of a converted database, until the node has started. */
export const CONVERTED_FILE = `${LMDB_FILE}.converted`;

/** Release 0.1.0 needs at least 160 bytes, with LMDB's magic number at byte 24. */
const PLACEHOLDER =
  "This is not a database.\n\xde\xc0\xef\xbe\n" +
  "This directory has version 8 or later, and stores its records in ringlet.records.\n" +
  "This file keeps Ringlet 0.7.0 and earlier from opening the directory.\n";
/** An LMDB file has at least two pages of this size. */
const LMDB_PAGE_BYTES = 4096;

/** Returns true if a node of any release has used `folder` as its data directory. */
export const isDataFolder = (folder: string): boolean =>
  isPresent(join(folder, LMDB_FILE)) || isPresent(join(folder, CONVERTED_FILE));

export function stateOfLmdbFile(disk: Disk): "missing" | "database" | "placeholder" | "damaged" {
  if (!disk.names().includes(LMDB_FILE)) return "missing";
  if (disk.size(LMDB_FILE) >= LMDB_PAGE_BYTES) return "database";
  const bytes = readWhole(disk, LMDB_FILE);
  return areEqualBytes(bytes, fromLatin1(PLACEHOLDER)) ? "placeholder" : "damaged";
}

/** Writes the placeholder, unless it is intact. The records file must be durable. */
export async function placePlaceholder(disk: Disk): Promise<void> {
  const state = stateOfLmdbFile(disk);
  if (state === "database") disk.rename(LMDB_FILE, CONVERTED_FILE);
  if (state !== "placeholder") await replaceWhole(disk, LMDB_FILE, fromLatin1(PLACEHOLDER));
}

export function readWhole(disk: Disk, name: string): Uint8Array {
  const bytes = new Uint8Array(disk.size(name));
  disk.read(name, 0, bytes);
  return bytes;
}

/** Replaces a file atomically and durably. */
export async function replaceWhole(disk: Disk, name: string, bytes: Uint8Array): Promise<void> {
  const draft = `${name}${DRAFT_END}`;
  const file = recreateFile(disk, draft, bytes);
  await file.sync().finally(() => file.close());
  disk.rename(draft, name);
  await disk.syncNames();
}
