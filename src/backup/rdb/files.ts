// The files that imports read and exports write. They are on disk in Node.js, and in memory in a page.

import type { RdbInput } from "../../rdb/rdb-input.ts";

export interface ReadableFile {
  readonly size: number;
  /** Returns a reader positioned at `start`. */
  input(start?: number): RdbInput;
  /** Reads `length` bytes at an offset, or fewer at the end of the file. It may use `buffer`. */
  read(at: number, length: number, buffer?: Uint8Array): Uint8Array;
}

export interface WritableFile {
  /** The name of the file, for messages. */
  readonly path: string;
  /** Appends bytes, which are valid only during the call. */
  append(bytes: Uint8Array): void;
  /** Removes all but the first `size` bytes. */
  truncate(size: number): void;
  /** Reads bytes that have been appended. Without it, the file is checked only at its end. */
  readonly read?: ReadableFile["read"];
  /** Overwrites the first bytes with `head`, and resolves to what the file has. Valid until finish(). */
  readBack(head: Uint8Array): Promise<ReadableFile>;
  /** Overwrites the first bytes with `head`, and completes the file. */
  finish(head: Uint8Array): void;
  /** Deletes the incomplete file. Does nothing after finish(). */
  abandon(): void;
}
