// Recognizes the RDB files that Ringlet has saved. A mark inside the file says that some node saved
// it, and travels with every copy. A record beside the file says that this node saved exactly this
// file, and outlasts the loss of the data directory.

import { closeSync, fstatSync, openSync, readFileSync, readSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";

export interface SaveMark {
  /** In ms since the epoch. */
  readonly savedAt: number;
  /** The size that Redis's append-only files had at that time. */
  readonly appendOnlyBytes: number;
}

/** The mark is within this many bytes from the start of the file. */
const HEAD_BYTES = 160;
const CHECKSUM_BYTES = 8;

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
    return this.#fingerprints().includes(fingerprintOf(this.#rdbPath));
  }

  /** True if this node has saved the file, and another file has taken its place. */
  get isReplaced(): boolean {
    return this.#fingerprints().length > 0 && !this.isOwnFile;
  }

  /** Returns the contents of a record that covers the files at `paths`. */
  covering(...paths: string[]): string {
    const files = paths.flatMap((path) => fingerprintOf(path) ?? []);
    return `${JSON.stringify({ data: this.#data, files })}\n`;
  }

  #fingerprints(): unknown[] {
    try {
      const { data, files } = JSON.parse(readFileSync(this.path, "utf8"));
      return data === this.#data ? [...files] : [];
    } catch {
      return [];
    }
  }
}
