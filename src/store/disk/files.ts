/**
 * The names and metadata of the files that store a table.
 *
 *   table-N      a full copy of the table, made when or after changes-N was started
 *   changes-N    the log of changes since then
 *   table-N.new  a table file that is still being written
 *   manifest     the list of files that must exist (manifest.ts)
 *   reserve      space that is reserved for a full disk (reserve.ts)
 *
 * A node's data consists of the newest table file and all changes files from its number on. Each
 * file starts with HEAD, followed by entries that contain frames (assembly/kernel/disk/entry.ts).
 * Files have two frame types besides the table's. FACTS holds metadata as JSON: it is the first
 * frame of a file, and may be repeated, in which case the last one applies. END is the last frame
 * of a complete table file, and of a changes file after a graceful shutdown.
 */

import type { Advice } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import { HOW_TO_CHANGE_MODE } from "../../base/mode-advice.ts";
import { FRAME_BYTES, newFrame } from "../../link/frame.ts";
import type { Disk } from "./disk.ts";

export const HEAD = "ringlet table 1\n";

/** The frame types that occur only in files. */
export const FILE_FRAME = { facts: 0x3e, end: 0x3f } as const;

/** Identifies the node that a set of files belongs to. */
export interface Owner {
  /** The cluster name. Empty for a standalone node. */
  readonly cluster: string;
  readonly node: string;
  /**
   * "hsieh" if keys were placed by that hash function. Undefined for any other function, including
   * the one that earlier releases called hsieh and that is now hsieh_signed.
   */
  readonly hash?: "hsieh" | undefined;
}

/**
 * The `node` of files from a process that started before its cluster had formed, and so did not
 * know its final position. Any member of the cluster can open them: the membership that is stored
 * in the same directory identifies the member.
 */
export const FOUNDING_NODE = "a founding member";
/** The `node` of a standalone node. Existing data files contain this text, so it must not change. */
export const STANDALONE_NODE = "a node that is alone";

/** The metadata of a file. */
export interface Facts extends Owner {
  /**
   * True if the manifest lists this file. Undefined if the file was written by a release without
   * manifests.
   */
  readonly isListed: boolean | undefined;
  /** The value of Disk.power when the file was written. */
  readonly power: string | undefined;
  /** True if every change was synced before it became visible outside the node. */
  readonly isSafe: boolean;
  /** The length of the previous changes file. Undefined if there was none. */
  readonly before: number | undefined;
  /** True if the previous changes file has been synced, which happens shortly after a start. */
  readonly isBeforeSynced: boolean;
  /** The store epoch of a ring member. Undefined if the member did not hold its ranges. */
  readonly epoch: string | undefined;
  /** The oldest stamp that the member may have been missing, in decimal. */
  readonly since: string | undefined;
  /** A digest that identifies the member's ranges. */
  readonly ranges: string | undefined;
  /** Set only in a single file (single-file.ts), which starts with a snapshot. */
  readonly snapshot?: SnapshotFacts | undefined;
}

export interface SnapshotFacts {
  /** The size of the snapshot. It is 0 in the metadata before the snapshot. */
  readonly bytes: number;
  /** The memory that the table used, and its number of keys. */
  readonly usedBytes: number;
  readonly keys: number;
}

export interface PersistedFile {
  readonly kind: "table" | "changes";
  readonly number: number;
  readonly name: string;
}

export const fileName = (kind: PersistedFile["kind"], number: number): string =>
  `${kind}-${String(number).padStart(8, "0")}`;

/** Returns the name of a table file that is still being written. */
export const draftName = (number: number): string => `${fileName("table", number)}${DRAFT_END}`;
export const DRAFT_END = ".new";
export const isTableDraft = (name: string): boolean =>
  name.startsWith("table-") && name.endsWith(DRAFT_END);
/**
 * The suffix for a file that had only just been created when the node stopped, and holds no data.
 */
export const UNUSED_END = ".unused";
/** The suffix for a damaged file whose data the member has copied from other replicas instead. */
const DAMAGED_END = ".damaged";

/** Selects the table and changes files from a list of names, oldest first. */
export function persistedFiles(names: readonly string[]): PersistedFile[] {
  const files: PersistedFile[] = [];
  for (const name of names) {
    const match = /^(table|changes)-(\d{8,15})$/.exec(name);
    if (match === null) continue;
    files.push({ kind: match[1] as PersistedFile["kind"], number: Number(match[2]), name });
  }
  return files.sort((one, other) => one.number - other.number);
}

/**
 * Renames all table and changes files, so that they are no longer used but remain for inspection.
 * Files that were set aside earlier are not overwritten. Throws RingletError DISK_FAILED.
 */
export function setAside(disk: Disk): void {
  const names = disk.names();
  for (const { name } of persistedFiles(names)) disk.rename(name, damagedName(name, names));
}

/** Returns a name for a damaged file that is not among `names`. */
export function damagedName(name: string, names: readonly string[]): string {
  let aside = `${name}${DAMAGED_END}`;
  for (let time = 2; names.includes(aside); time++) aside = `${name}${DAMAGED_END}-${time}`;
  return aside;
}

export function factsFrame(facts: Facts): Uint8Array {
  const text = new TextEncoder().encode(JSON.stringify(facts));
  const frame = newFrame(FRAME_BYTES.header + text.length, FILE_FRAME.facts);
  frame.set(text, FRAME_BYTES.header);
  return frame;
}

export function readFacts(frame: Uint8Array): Facts {
  return JSON.parse(new TextDecoder().decode(frame.subarray(FRAME_BYTES.header)));
}

export const endFrame = (): Uint8Array => newFrame(FRAME_BYTES.header, FILE_FRAME.end);

/**
 * Throws RingletError DATA_FOREIGN if the files belong to another node, or DATA_HASH if their keys
 * were placed by a different hash function.
 */
export function requireOwner(path: string, found: Owner, own: Owner, advice?: Advice): void {
  if (found.cluster !== own.cluster || (found.node !== own.node && found.node !== FOUNDING_NODE)) {
    throw new RingletError(
      "DATA_FOREIGN",
      advice?.foreignData?.(describe(found), describe(own)) ??
        `${path} belongs to ${describe(found)}, and this is ${describe(own)}; nothing was changed: restore the cluster options that the directory was used with, such as --peers, or give the node its own directory. ${HOW_TO_CHANGE_MODE}`,
    );
  }
  if (found.hash === own.hash) return;
  const [placed, rightHash] =
    own.hash === "hsieh"
      ? ["as earlier releases did with the hash hsieh, or by another hash", "hsieh_signed"]
      : ["by the hash hsieh", "hsieh"];
  throw new RingletError(
    "DATA_HASH",
    `${path} holds keys that were placed ${placed}, so that some would not be found; nothing was changed: set hash: ${rightHash} on all members of this release, or export a snapshot with that and import it into a ring with empty directories`,
  );
}

const describe = ({ cluster, node }: Owner): string =>
  cluster === ""
    ? node.replace(STANDALONE_NODE, "a standalone node")
    : `${node} of the cluster ${cluster}`;
