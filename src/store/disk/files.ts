/**
 * The files that keep a table, and what they say of themselves.
 *
 *   table-N      the whole table, as it was when changes-N began or later
 *   changes-N    what has changed since
 *   table-N.new  one that is being written
 *   manifest     which of these there should be: see manifest.ts
 *   reserve      see reserve.ts
 *
 * The newest table and all changes from its number on are what the node holds. Each file begins
 * with HEAD; behind it are entries of frames (assembly/kernel/disk/entry.ts). Besides those of the
 * table there are two types of frames: FACTS, JSON, one in front of all others, and the last one
 * counts; and END behind all others where a file is complete: a table, or changes up to an orderly
 * stop.
 */
import { RingletError } from "../../base/errors.ts";
import { FRAME_BYTES, newFrame } from "../../link/frame.ts";
import type { Disk } from "./disk.ts";

export const HEAD = "ringlet table 1\n";

/** Types of frames that only files have. */
export const FILE_FRAME = { facts: 0x3e, end: 0x3f } as const;

/** Whose files they are. */
export interface Owner {
  /** Of a node that is alone: empty. */
  readonly cluster: string;
  readonly node: string;
  /**
   * "hsieh" where keys were placed by that hash function; undefined: by any other, or by what
   * earlier releases called hsieh, which is hsieh_signed here.
   */
  readonly hash?: "hsieh" | undefined;
}

/** What a file says besides the table. */
export interface Facts extends Owner {
  /**
   * Whether the manifest knows of this file; undefined: a release has written it that knows of no
   * manifest.
   */
  readonly isListed: boolean | undefined;
  /** Disk.power as it was. */
  readonly power: string | undefined;
  /** Nothing has left the node before it was synced. */
  readonly isSafe: boolean;
  /** Length of the changes before these; undefined: there were none. */
  readonly before: number | undefined;
  /** Whether those surely outlive a loss of power, as they do soon after a start. */
  readonly isBeforeSynced: boolean;
  /** The store epoch of a member that held its ranges; undefined: it did not. */
  readonly epoch: string | undefined;
  /** The oldest stamp that such a member may have lacked, as digits. */
  readonly since: string | undefined;
  /** What says which ranges those were. */
  readonly ranges: string | undefined;
}

export interface PersistedFile {
  readonly kind: "table" | "changes";
  readonly number: number;
  readonly name: string;
}

export const fileName = (kind: PersistedFile["kind"], number: number): string =>
  `${kind}-${String(number).padStart(8, "0")}`;

/** A table that is not whole yet. */
export const draftName = (number: number): string => `${fileName("table", number)}${DRAFT_END}`;
export const DRAFT_END = ".new";
/** Behind the name of a file that had only been begun when the node ended, and says nothing. */
export const UNUSED_END = ".unused";
/**
 * Behind the name of a file that was damaged, and in whose place a member has copied from the
 * others.
 */
const DAMAGED_END = ".damaged";

/** Those of the names that are files of a table, the oldest first. */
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
 * Takes all files of a table out of use, and leaves them to people. Names of earlier ones stay.
 * Throws RingletError DISK_FAILED.
 */
export function setAside(disk: Disk): void {
  const names = new Set(disk.names());
  for (const { name } of persistedFiles([...names])) {
    let aside = `${name}${DAMAGED_END}`;
    for (let time = 2; names.has(aside); time++) aside = `${name}${DAMAGED_END}-${time}`;
    disk.rename(name, aside);
  }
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
 * Throws RingletError DATA_FOREIGN where files belong to somebody else, DATA_HASH where their keys
 * may have other owners now.
 */
export function requireOwner(path: string, found: Owner, own: Owner): void {
  if (found.cluster !== own.cluster || found.node !== own.node) {
    throw new RingletError(
      "DATA_FOREIGN",
      `${path} belongs to ${describe(found)}, and this is ${describe(own)}; nothing was changed: give the node its own directory, or an empty one`,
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
  cluster === "" ? node : `${node} of the cluster ${cluster}`;
