// Reads RDB and append-only files, decompresses gzip files, and creates temporary files.

import { randomUUID } from "node:crypto";
import {
  closeSync,
  createReadStream,
  createWriteStream,
  fstatSync,
  mkdtempSync,
  openSync,
  readSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { latin1 } from "../../base/latin1.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { RdbInput } from "../../rdb/rdb-input.ts";
import { versionIn } from "../../rdb/read-file.ts";
import { removeSync, renameSync } from "../../runtime/node/files/busy-files.ts";
import { whyNot } from "../../runtime/node/files/named-file.ts";
import { temporaryVariable } from "../../runtime/node/local-shell.ts";
import type { ReadableFile } from "./files.ts";

/** The most bytes per read. */
export const PIECE_BYTES = 1024 * 1024;
/** The first read at a new position is short, because a reader that skips may need only one key. */
const FIRST_PIECE_BYTES = 4096;
const HEAD_BYTES = 16;
/** Magic bytes of unsupported compression formats, each with the command that decompresses it. */
const PACKED: readonly (readonly [head: string, advice: string])[] = [
  ["(\xb5/\xfd", "zstd -d"],
  ["BZh", "bunzip2"],
  ["\xfd7zXZ", "unxz"],
  ["PK\x03\x04", "unzip"],
];

export class RdbFile implements ReadableFile {
  readonly #file: number;
  /** The size when the file was opened. Data that a server appends later is not read. */
  readonly size: number;
  /** The first bytes of the file, as a Latin-1 string. */
  readonly head: string;
  /** Whether the file starts with RDB data. */
  readonly isRdb: boolean;
  /** Whether this is the unpacked copy of a gzip file. */
  wasPacked = false;

  /** `file` is a path, or the descriptor of an open file. */
  constructor(file: string | number) {
    this.#file = typeof file === "number" ? file : openSync(file, "r");
    this.size = fstatSync(this.#file).size;
    const head = this.read(0, HEAD_BYTES);
    this.head = latin1(head);
    this.isRdb = versionIn(head) !== undefined;
  }

  input(start = 0): RdbInput {
    let [end, length] = [-1, 0];
    const pieceAt = (at: number) => {
      length = at === end ? Math.min(4 * length, PIECE_BYTES) : FIRST_PIECE_BYTES;
      end = at + length;
      return this.read(at, Math.min(length, this.size - at));
    };
    return new RdbInput(this.size, pieceAt, start);
  }

  read(at: number, length: number, bytes: Uint8Array = Buffer.allocUnsafeSlow(length)): Uint8Array {
    let done = 0;
    while (done < length) {
      const count = readSync(this.#file, bytes, done, length - done, at + done);
      if (count === 0) break;
      done += count;
    }
    // Return a plain Uint8Array, because slice() on a Buffer does not copy and would retain the
    // whole buffer.
    return new Uint8Array(bytes.buffer, bytes.byteOffset, done);
  }

  close(): void {
    closeSync(this.#file);
  }
}

/**
 * Opens a file, and unpacks it if it is a gzip file. Throws RdbError and errors of the file system.
 */
export async function openUnpacked(path: string): Promise<RdbFile> {
  const file = new RdbFile(path);
  const packed = PACKED.find(([begin]) => file.head.startsWith(begin));
  if (packed === undefined && !file.head.startsWith("\x1f\x8b")) return file;
  file.close();
  if (packed !== undefined) {
    throw new RdbError("RDB_PACKED", `${path} is compressed; unpack it first, with ${packed[1]}`);
  }
  try {
    const unpacked = await temporaryFile((target) =>
      pipeline(createReadStream(path), createGunzip(), createWriteStream(target, { mode: 0o600 })),
    );
    unpacked.wasPacked = true;
    return unpacked;
  } catch (cause) {
    if (!/^Z_/.test((cause as NodeJS.ErrnoException).code ?? "")) throw cause;
    const { message } = cause as Error;
    throw new RdbError("RDB_BROKEN", `${path} cannot be unpacked: ${message}; copy it again`, {
      cause,
    });
  }
}

/**
 * Calls `write` to create a temporary file, and opens that file. It has no name afterwards, and
 * disappears when it is closed. Throws RdbError RDB_TEMPORARY_FILE if the file system fails.
 */
export async function temporaryFile(write: (path: string) => unknown): Promise<RdbFile> {
  const path = join(tmpdir(), `ringlet-rdb-${randomUUID()}`);
  let folder: string | undefined;
  try {
    folder = mkdtempSync(join(tmpdir(), "ringlet-rdb-"));
    await write(join(folder, "data"));
    // The file leaves the folder first. On some Windows file systems, a deleted file that is still
    // open prevents the removal of its folder.
    renameSync(join(folder, "data"), path);
    return new RdbFile(path);
  } catch (cause) {
    if (!(cause instanceof Error && "syscall" in cause)) throw cause;
    throw new RdbError(
      "RDB_TEMPORARY_FILE",
      `a temporary file cannot be written in ${tmpdir()}: ${whyNot(tmpdir(), cause)}. Set ${temporaryVariable()} to a folder with enough free space`,
      { cause },
    );
  } finally {
    if (folder !== undefined) {
      removeSync(path, { force: true });
      removeSync(folder, { recursive: true, force: true });
    }
  }
}
