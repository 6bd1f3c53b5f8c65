// Recognizes the RDB files that Ringlet has saved. A mark inside the file says that some node saved
// it, and travels with every copy. A record beside the file says that this node saved exactly this
// file, and outlasts the loss of the data directory.

import {
  closeSync,
  fstatSync,
  openSync,
  readFileSync,
  readSync,
  realpathSync,
  statSync,
} from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";

export interface SaveMark {
  /** In ms since the epoch. */
  readonly savedAt: number;
  /** The size that Redis's append-only files had at that time. */
  readonly appendOnlyBytes: number;
}

/** The mark is within this many bytes from the start of the file. */
const HEAD_BYTES = 160;
const CHECKSUM_BYTES = 8;
/** The auxiliary field `ctime`, up to its value, which is a 32-bit number of seconds. */
const CREATION_FIELD = "\xfa\x05ctime\xc2";

/** Returns the auxiliary fields of a mark. They are too short to be compressed. */
export const fieldsOf = ({ savedAt, appendOnlyBytes }: SaveMark) => ({
  "ringlet-saved": `${savedAt} ms`,
  "ringlet-aof": `${appendOnlyBytes} B`,
});

/** Returns undefined if the file has no mark or cannot be read. */
export function readSaveMark(path: string): SaveMark | undefined {
  const head = readEnds(path)?.head.toString("latin1") ?? "";
  const found = /ringlet-saved.(\d+) ms..ringlet-aof.(\d+) B/s.exec(head);
  return found ? { savedAt: Number(found[1]), appendOnlyBytes: Number(found[2]) } : undefined;
}

/** Returns the time that an RDB file gives for its creation, in ms since the epoch. */
export function readCreationTime(path: string): number | undefined {
  const head = readEnds(path)?.head;
  const at = head?.indexOf(CREATION_FIELD, 0, "latin1") ?? -1;
  const value = at + CREATION_FIELD.length;
  return at < 0 || value + 4 > HEAD_BYTES ? undefined : head!.readUInt32LE(value) * 1000;
}

/** Returns the size and the checksum of an RDB file, or undefined if it cannot be read. */
export function fingerprintOf(path: string): string | undefined {
  const ends = readEnds(path);
  return ends && `${ends.size}:${ends.checksum.toString("hex")}`;
}

function readEnds(path: string) {
  let file: number | undefined;
  try {
    file = openSync(path, "r");
    const { size } = fstatSync(file);
    const [head, checksum] = [Buffer.alloc(HEAD_BYTES), Buffer.alloc(CHECKSUM_BYTES)];
    readSync(file, head, 0, HEAD_BYTES, 0);
    readSync(file, checksum, 0, CHECKSUM_BYTES, Math.max(0, size - CHECKSUM_BYTES));
    return { size, head, checksum };
  } catch {
    return undefined;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/**
 * Returns true if the file was written or put in place after all of the records that exist. Unlike
 * the modification time, the change time is new even after `cp -p` or `mv`.
 */
export function isNewerThan(path: string, ...records: string[]): boolean {
  const changedAt = (file: string) => statSync(file, { throwIfNoEntry: false })?.ctimeMs ?? 0;
  return changedAt(path) > Math.max(0, ...records.map(changedAt));
}

interface Recorded {
  /** The data directory of the node that saved the file, relative to the file's directory. */
  readonly data?: unknown;
  readonly files: readonly unknown[];
  /** The inode number of the file's directory, which differs in a copy of the directory. */
  readonly dir?: unknown;
}

export class SaveRecord {
  readonly path: string;
  readonly #rdbPath: string;
  /** The data directory, which distinguishes the nodes that share a `dir`. */
  readonly #data: string;

  constructor(rdbPath: string, dataFolder: string) {
    this.#rdbPath = rdbPath;
    this.path = join(dirname(rdbPath), `.${basename(rdbPath)}.ringlet`);
    this.#data = dataFolder && relative(dirname(rdbPath), dataFolder);
  }

  /** True if the RDB file is the one that this node saved last. */
  get isOwnFile(): boolean {
    return this.covers(this.#rdbPath);
  }

  /** Returns true if the file at `path` is the one that this node saved last. */
  covers(path: string): boolean {
    const { data, files } = this.#read();
    return data === this.#data && files.includes(fingerprintOf(path));
  }

  /** The data directory of another node, if that node saved the present file at this place. */
  get otherDataFolder(): string | undefined {
    const { data, files, dir } = this.#read();
    if (typeof data !== "string" || data === "" || data === this.#data) return undefined;
    if (!files.includes(fingerprintOf(this.#rdbPath))) return undefined;
    if (dir !== undefined && dir !== inodeOf(dirname(this.#rdbPath))) return undefined;
    const realOf = (path: string) => realpathSync(resolve(dirname(this.#rdbPath), path));
    try {
      // A link may give the node's own directory another path.
      return realOf(data) === realOf(this.#data) ? undefined : realOf(data);
    } catch {
      return undefined;
    }
  }

  /** Returns the contents of a record that covers the files at `paths`. */
  covering(...paths: string[]): string {
    const files = paths.flatMap((path) => fingerprintOf(path) ?? []);
    return `${JSON.stringify({ data: this.#data, files, dir: inodeOf(dirname(this.#rdbPath)) })}\n`;
  }

  #read(): Recorded {
    try {
      const recorded = JSON.parse(readFileSync(this.path, "utf8"));
      return { ...recorded, files: [...recorded.files] };
    } catch {
      return { files: [] };
    }
  }
}

function inodeOf(path: string): string | undefined {
  try {
    return String(statSync(path, { bigint: true }).ino);
  } catch {
    return undefined;
  }
}
