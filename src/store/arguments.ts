// Access to the arguments of a command.

import { type BufferPool, MIN_POOLED_BYTES } from "../base/buffer-pool.ts";
import { latin1 } from "../base/latin1.ts";
import type { KernelMemory } from "./kernel/memory.ts";

/**
 * The arguments of one command, in linear memory where the parser found them. Argument 0 is the
 * command name. The arguments are valid until the command returns, so anything needed later must be
 * copied with bytes() or text().
 */
export class Arguments {
  readonly #memory: KernelMemory;
  #argv = 0;
  #length = 0;
  /** Recent results of word(), by hash. Building a string takes longer than comparing one. */
  #words: string[] | undefined;

  constructor(memory: KernelMemory) {
    this.#memory = memory;
  }

  /** Points this object at the `length` (address, length) pairs at `argv`. */
  point(argv: number, length: number): this {
    this.#argv = argv >>> 2;
    this.#length = length;
    return this;
  }

  /** The address of the (address, length) pairs. */
  get address(): number {
    return this.#argv << 2;
  }

  /** The number of arguments, including the command name. */
  get length(): number {
    return this.#length;
  }

  /** Returns the address of an argument in linear memory. */
  pointer(index: number): number {
    return this.#memory.words[this.#argv + index * 2]!;
  }

  /** Returns the length of an argument in bytes. */
  size(index: number): number {
    return this.#memory.words[this.#argv + index * 2 + 1]!;
  }

  /** Returns the first byte of an argument, which must not be empty. */
  firstByte(index: number): number {
    return this.#memory.bytes[this.pointer(index)]!;
  }

  /** Returns a hash of a short argument. It is not safe against chosen input. */
  hash(index: number): number {
    const { bytes } = this.#memory;
    const start = this.pointer(index);
    const end = start + this.size(index);
    let hash = 0;
    for (let at = start; at < end; at++) hash = (hash * 37 + bytes[at]!) | 0;
    return hash;
  }

  /** Copies an argument to `target` at offset `at`, and returns the offset after it. */
  copyTo(index: number, target: Uint8Array, at: number): number {
    const { bytes } = this.#memory;
    const start = this.pointer(index);
    const size = this.size(index);
    if (size > SHORT_BYTES) target.set(this.view(index), at);
    else for (let done = 0; done < size; done++) target[at + done] = bytes[start + done]!;
    return at + size;
  }

  /** Returns true if an argument equals `wanted`. */
  is(index: number, wanted: Uint8Array): boolean {
    const { length } = wanted;
    if (this.size(index) !== length) return false;
    const { bytes } = this.#memory;
    const start = this.pointer(index);
    for (let at = 0; at < length; at++) if (bytes[start + at] !== wanted[at]) return false;
    return true;
  }

  /** Returns true if two arguments are equal. */
  areEqual(index: number, other: number): boolean {
    const size = this.size(index);
    if (this.size(other) !== size) return false;
    const { bytes } = this.#memory;
    const start = this.pointer(index);
    const otherStart = this.pointer(other);
    for (let at = 0; at < size; at++)
      if (bytes[start + at] !== bytes[otherStart + at]) return false;
    return true;
  }

  /** Returns a read-only view of an argument, valid until the next call into the kernel. */
  view(index: number): Uint8Array<ArrayBuffer> {
    const pointer = this.pointer(index);
    return this.#memory.bytes.subarray(pointer, pointer + this.size(index));
  }

  /** Returns a copy of an argument. */
  bytes(index: number): Uint8Array<ArrayBuffer> {
    const pointer = this.pointer(index);
    return this.#memory.bytes.slice(pointer, pointer + this.size(index));
  }

  /** Returns copies of all arguments. Long ones are borrowed from `pool`, and passed on. */
  copy(pool?: BufferPool): Uint8Array<ArrayBuffer>[] {
    const copies = [];
    for (let index = 0; index < this.length; index++) {
      const isBorrowed = pool !== undefined && this.size(index) >= MIN_POOLED_BYTES;
      copies.push(isBorrowed ? pool.passOn(pool.copy(this.view(index))) : this.bytes(index));
    }
    return copies;
  }

  /** Returns read-only views of all arguments, valid until the next call into the kernel. */
  views(): Uint8Array<ArrayBuffer>[] {
    const views = [];
    for (let index = 0; index < this.length; index++) views.push(this.view(index));
    return views;
  }

  /** The total size of all arguments. */
  get totalBytes(): number {
    let bytes = 0;
    for (let i = 0; i < this.length; i++) bytes += this.size(i);
    return bytes;
  }

  /**
   * Returns an argument as a string with one character per byte. The string is binary-safe as a Map
   * key, and is the correct text for ASCII.
   */
  text(index: number): string {
    return latin1(this.#memory.bytes, this.pointer(index), this.size(index));
  }

  /**
   * Returns an argument in lower case, for matching command and option names. Returns "" if the
   * argument is longer than any such name.
   */
  word(index: number): string {
    const size = this.size(index);
    if (size === 0 || size > LONGEST_WORD) return "";
    const { bytes } = this.#memory;
    const start = this.pointer(index);
    this.#words ??= new Array<string>(CACHED_WORDS);
    const slot = (size * 17 + bytes[start]! * 5 + bytes[start + size - 1]!) & (CACHED_WORDS - 1);
    const cached = this.#words[slot];
    if (cached?.length === size && spells(bytes, start, cached)) return cached;
    const word = latin1(bytes, start, size).toLowerCase();
    this.#words[slot] = word;
    return word;
  }
}

/** Reads arguments regardless of where they are stored. */
export type ArgumentReader = Pick<Arguments, "length" | "size" | "bytes" | "text" | "word">;

/** Arguments that are stored outside linear memory. */
export class ListedArguments implements ArgumentReader {
  readonly #list: readonly Uint8Array[];

  constructor(list: readonly Uint8Array[]) {
    this.#list = list;
  }

  get length(): number {
    return this.#list.length;
  }

  size(index: number): number {
    return this.#list[index]!.length;
  }

  bytes(index: number): Uint8Array<ArrayBuffer> {
    return this.#list[index]!.slice();
  }

  views(): readonly Uint8Array[] {
    return this.#list;
  }

  text(index: number): string {
    return latin1(this.#list[index]!, 0, this.size(index));
  }

  word(index: number): string {
    return this.size(index) <= LONGEST_WORD ? this.text(index).toLowerCase() : "";
  }
}

/** Returns true if the bytes at `start` equal a lower-case word, ignoring the case of A to Z. */
function spells(bytes: Uint8Array, start: number, word: string): boolean {
  for (let at = 0; at < word.length; at++) {
    const byte = bytes[start + at]!;
    const lower = byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte;
    if (lower !== word.charCodeAt(at)) return false;
  }
  return true;
}

/** The number of slots in the cache of words. Must be a power of two. */
const CACHED_WORDS = 64;
/** The maximum length of a command or option name, in bytes. */
const LONGEST_WORD = 64;
/** Up to this size, copying in a loop is faster than creating a view. */
const SHORT_BYTES = 32;
