// Writes an exported file under a temporary name, and renames it once it is complete.

import { closeSync, fsyncSync, ftruncateSync, openSync, writeSync } from "node:fs";
import { removeSync, renameSync } from "../../runtime/node/files/busy-files.ts";
import { syncName } from "../../runtime/node/files/sync-name.ts";
import type { ReadableFile, WritableFile } from "./files.ts";
import { RdbFile } from "./rdb-file.ts";

export class ExportFile implements WritableFile {
  readonly path: string;
  readonly #part: string;
  readonly #file: number;
  #reader: RdbFile | undefined;
  #size = 0;
  #isOpen = true;

  /** Creates the temporary file. Throws file system errors. */
  constructor(path: string) {
    this.path = path;
    this.#part = `${path}.part`;
    this.#file = openSync(this.#part, "w+", 0o600);
  }

  append(bytes: Uint8Array): void {
    writeAt(this.#file, bytes, this.#size);
    this.#size += bytes.length;
  }

  truncate(size: number): void {
    ftruncateSync(this.#file, size);
    this.#size = size;
  }

  read(at: number, length: number, buffer?: Uint8Array): Uint8Array {
    this.#reader ??= new RdbFile(this.#file);
    return this.#reader.read(at, length, buffer);
  }

  async readBack(head: Uint8Array): Promise<ReadableFile> {
    writeAt(this.#file, head, 0);
    return new RdbFile(this.#file);
  }

  finish(head: Uint8Array): void {
    writeSync(this.#file, head, 0, head.length, 0);
    fsyncSync(this.#file);
    this.#close();
    renameSync(this.#part, this.path);
    syncName(this.path);
  }

  abandon(): void {
    if (!this.#isOpen) return;
    this.#close();
    removeSync(this.#part, { force: true });
  }

  #close(): void {
    closeSync(this.#file);
    this.#isOpen = false;
  }
}

/** Writes all of `bytes` at a position of a file. */
export function writeAt(file: number, bytes: Uint8Array, position: number): void {
  for (let done = 0; done < bytes.length;) {
    done += writeSync(file, bytes, done, bytes.length - done, position + done);
  }
}
