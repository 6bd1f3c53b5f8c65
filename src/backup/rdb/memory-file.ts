// An RDB file that is written and then imported within one process. It needs no writable directory,
// and leaves no unencrypted data on a disk.

import { RdbInput } from "../../rdb/rdb-input.ts";
import type { ReadableFile, WritableFile } from "./files.ts";

const BLOCK_BYTES = 1024 * 1024;

export class MemoryFile implements ReadableFile, WritableFile {
  readonly path: string;
  size = 0;
  readonly #blocks: Uint8Array[] = [];

  constructor(path: string) {
    this.path = path;
  }

  append(bytes: Uint8Array): void {
    for (let done = 0; done < bytes.length;) {
      const offset = this.size % BLOCK_BYTES;
      if (offset === 0) this.#blocks.push(new Uint8Array(BLOCK_BYTES));
      const piece = bytes.subarray(done, done + BLOCK_BYTES - offset);
      this.#blocks.at(-1)!.set(piece, offset);
      done += piece.length;
      this.size += piece.length;
    }
  }

  truncate(size: number): void {
    this.#blocks.length = Math.ceil(size / BLOCK_BYTES);
    this.size = size;
  }

  async readBack(head: Uint8Array): Promise<ReadableFile> {
    this.finish(head);
    return this;
  }

  finish(head: Uint8Array): void {
    this.#blocks[0]!.set(head);
  }

  abandon(): void {}

  input(start = 0): RdbInput {
    return new RdbInput(this.size, (at) => this.#pieceAt(at), start);
  }

  read(at: number, length: number): Uint8Array {
    const bytes = new Uint8Array(Math.min(length, this.size - at));
    for (let done = 0; done < bytes.length;) {
      const piece = this.#pieceAt(at + done).subarray(0, bytes.length - done);
      bytes.set(piece, done);
      done += piece.length;
    }
    return bytes;
  }

  /** Returns the bytes from `at` to the end of their block, or none at the end of the file. */
  #pieceAt(at: number): Uint8Array {
    const offset = at % BLOCK_BYTES;
    const block = this.#blocks[(at - offset) / BLOCK_BYTES] ?? new Uint8Array(0);
    return block.subarray(offset, offset + this.size - at);
  }
}
