// Queues the part of the command stream that has been received but not applied. The source
// disconnects a replica that stops reading, so the stream is read even while the snapshot is still
// being loaded. What does not fit in memory goes to a temporary file.

import { randomUUID } from "node:crypto";
import { closeSync, openSync, readSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MigrationError } from "../../backup/migration-errors.ts";
import { removeSync } from "../../runtime/node/files/busy-files.ts";
import { whyNot } from "../../runtime/node/files/named-file.ts";
import { temporaryVariable } from "../../runtime/node/local-shell.ts";

const MEMORY_BYTES = 32 * 1024 * 1024;
const MAX_FILE_BYTES = 16 * 1024 ** 3;

export class Backlog {
  readonly #memoryBytes: number;
  /** The oldest bytes. All bytes in the file are newer. */
  #chunks: Uint8Array[] = [];
  #chunkBytes = 0;
  #file: number | undefined;
  #writtenBytes = 0;
  #readBytes = 0;

  constructor(memoryBytes = MEMORY_BYTES) {
    this.#memoryBytes = memoryBytes;
  }

  get bytes(): number {
    return this.#chunkBytes + this.#writtenBytes - this.#readBytes;
  }

  /** Appends bytes, which must not change afterwards. Throws MigrationError. */
  push(bytes: Uint8Array): void {
    if (this.#file === undefined && this.#chunkBytes < this.#memoryBytes) {
      this.#chunks.push(bytes);
      this.#chunkBytes += bytes.length;
      return;
    }
    if (this.#writtenBytes > MAX_FILE_BYTES) {
      throw new MigrationError(
        "MIGRATION_TOO_SLOW",
        `the target has not caught up with the source in ${MAX_FILE_BYTES / 1024 ** 3} GiB of writes. Migrate at a time with fewer writes`,
      );
    }
    try {
      this.#file ??= openUnnamed();
      writeFileSync(this.#file, bytes);
      this.#writtenBytes += bytes.length;
    } catch (cause) {
      throw new MigrationError(
        "RDB_TEMPORARY_FILE",
        `a temporary file cannot be written in ${tmpdir()}: ${whyNot(tmpdir(), cause)}. Set ${temporaryVariable()} to a folder with enough free space`,
        { cause },
      );
    }
  }

  /** Removes and returns the oldest bytes: about `wanted` bytes, or fewer. */
  take(wanted: number): Uint8Array[] {
    if (this.#chunks.length === 0 && this.#file !== undefined) {
      const bytes = new Uint8Array(Math.min(wanted, this.bytes));
      const count = readSync(this.#file, bytes, 0, bytes.length, this.#readBytes);
      this.#readBytes += count;
      if (this.bytes === 0) this.clear();
      return [bytes.subarray(0, count)];
    }
    let count = 0;
    let bytes = 0;
    while (count < this.#chunks.length && bytes < wanted) bytes += this.#chunks[count++]!.length;
    this.#chunkBytes -= bytes;
    return this.#chunks.splice(0, count);
  }

  /** Discards all bytes, and deletes the file. */
  clear(): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
    this.#chunks = [];
    this.#chunkBytes = this.#writtenBytes = this.#readBytes = 0;
  }
}

/** Opens a temporary file that disappears when it is closed, even if the process crashes. */
function openUnnamed(): number {
  const path = join(tmpdir(), `ringlet-${randomUUID()}`);
  const file = openSync(path, "wx+", 0o600);
  removeSync(path);
  return file;
}
