// Buffers client input that has not been forwarded yet: a partial command, or complete commands
// that must wait. A long command is parsed incrementally instead of from its start with each chunk.

import { concat, joined } from "../codec/concat.ts";
import type { CommandRest } from "../codec/resp-relay.ts";

/** The result of inspecting the buffered input. */
export type Held =
  | { readonly status: "incomplete" }
  /** The input up to `end` is not a valid command. */
  | { readonly status: "error"; readonly end: number }
  /** A complete long command extends to `end`. Later input has not been parsed. */
  | { readonly status: "long"; readonly end: number }
  /** All of the buffered input, to be parsed from the start. */
  | { readonly status: "bytes"; readonly bytes: Uint8Array };

/** Parsing is incremental if the buffered or the missing part of a command exceeds this size. */
const LONG_BYTES = 64 * 1024;

export class HeldRequests {
  readonly #rest: (bytes: Uint8Array, left: number) => CommandRest;
  readonly #count: (bytes: number) => void;
  #parts: Uint8Array[] = [];
  bytes = 0;
  /** The number of bytes that must be buffered before parsing can make progress. */
  needed = 0;
  /**
   * For a long command: the offset at which parsing resumes, the number of missing arguments, and
   * whether one of them ends at `needed`.
   */
  #resumeAt = 0;
  #left = 0;
  #inArgument = false;
  /** The end offset of the long command, or 0 if it is not known yet. */
  #end = 0;
  /** Returns true if a chunk cannot complete the buffered command, which then has `totalBytes`. */
  continues: ((chunk: Uint8Array, totalBytes: number) => boolean) | undefined;

  /** `rest` continues parsing a long command. `count` receives each change of the buffered size. */
  constructor(
    rest: (bytes: Uint8Array, left: number) => CommandRest,
    count: (bytes: number) => void,
  ) {
    this.#rest = rest;
    this.#count = count;
  }

  /** Adds a copy of `bytes`. */
  push(bytes: Uint8Array): void {
    this.#parts.push(bytes.slice());
    this.bytes += bytes.length;
    this.#count(bytes.length);
    if (this.continues?.(bytes, this.bytes)) this.needed = this.bytes + 1;
    else this.continues = undefined;
  }

  clear(): void {
    this.#count(-this.bytes);
    this.#parts = [];
    this.bytes = 0;
    this.#forget();
  }

  /** Records how much of the buffered command is still missing. */
  expect(wanted: number, resumeAt: number, left: number): void {
    this.needed = this.bytes + wanted;
    if (wanted <= LONG_BYTES && this.bytes <= LONG_BYTES) return;
    this.#resumeAt = resumeAt;
    this.#left = left;
    this.#inArgument = wanted > 1;
  }

  look(): Held {
    if (this.#end !== 0) return { status: "long", end: this.#end };
    if (this.bytes < this.needed) return { status: "incomplete" };
    if (this.#left !== 0) return this.#readOn();
    return {
      status: "bytes",
      bytes: joined(this.#parts),
    };
  }

  #readOn(): Held {
    if (this.#inArgument) {
      if (this.#at(this.needed - 2) !== CR || this.#at(this.needed - 1) !== LF) {
        return { status: "error", end: this.needed };
      }
      this.#resumeAt = this.needed;
      this.#left--;
      this.#inArgument = false;
      if (this.#left === 0) return this.#whole(this.#resumeAt);
    }
    const from = this.#resumeAt;
    const rest = this.#rest(concat(this.#slices(from, this.bytes)), this.#left);
    if (rest.status === "error") return { status: "error", end: this.bytes };
    if (rest.status === "end") return this.#whole(from + rest.end);
    this.#resumeAt = from + rest.end;
    this.#left = rest.left;
    this.needed = this.bytes + rest.wanted;
    this.#inArgument = rest.wanted > 1;
    return { status: "incomplete" };
  }

  #whole(end: number): Held {
    this.#end = end;
    return { status: "long", end };
  }

  /** Returns up to `length` bytes from the start. */
  head(length: number): Uint8Array {
    return concat(this.#slices(0, Math.min(length, this.bytes)));
  }

  /** Returns the bytes up to `end`, without copying them. */
  peek(end: number): Uint8Array[] {
    return this.#slices(0, end);
  }

  /** Discards the bytes up to `end`. */
  drop(end: number): void {
    this.#parts = this.#slices(end, this.bytes);
    this.bytes -= end;
    this.#count(-end);
    this.#forget();
  }

  #forget(): void {
    this.needed = 0;
    this.continues = undefined;
    this.#left = 0;
    this.#inArgument = false;
    this.#end = 0;
  }

  #at(index: number): number {
    let start = 0;
    for (const part of this.#parts) {
      if (index < start + part.length) return part[index - start]!;
      start += part.length;
    }
    return -1;
  }

  #slices(from: number, to: number): Uint8Array[] {
    const slices: Uint8Array[] = [];
    let start = 0;
    for (const part of this.#parts) {
      const first = Math.max(0, from - start);
      const last = Math.min(part.length, to - start);
      if (first < last) slices.push(part.subarray(first, last));
      start += part.length;
      if (start >= to) break;
    }
    return slices;
  }
}

const CR = 13;
const LF = 10;
