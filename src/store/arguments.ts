import { latin1 } from "../base/latin1.ts";
import type { KernelMemory } from "./kernel/memory.ts";

/**
 * The arguments of one command, where the parser found them in linear memory; argument 0 is the
 * command's name. They are there until the command returns: what outlives it must be copied with
 * bytes() or text().
 */
export class Arguments {
  readonly #memory: KernelMemory;
  #argv = 0;
  #length = 0;

  constructor(memory: KernelMemory) {
    this.#memory = memory;
  }

  /** Points at the `length` (address, length) pairs at `argv`. */
  point(argv: number, length: number): this {
    this.#argv = argv >>> 2;
    this.#length = length;
    return this;
  }

  /** Where their (address, length) pairs are. */
  get address(): number {
    return this.#argv << 2;
  }

  /** How many arguments there are, the name included. */
  get length(): number {
    return this.#length;
  }

  /** Address of an argument in linear memory. */
  pointer(index: number): number {
    return this.#memory.words[this.#argv + index * 2]!;
  }

  /** Bytes of an argument. */
  size(index: number): number {
    return this.#memory.words[this.#argv + index * 2 + 1]!;
  }

  /** Of an argument that is not empty. */
  firstByte(index: number): number {
    return this.#memory.bytes[this.pointer(index)]!;
  }

  /** Whether an argument has just these bytes. */
  is(index: number, wanted: Uint8Array): boolean {
    const { length } = wanted;
    if (this.size(index) !== length) return false;
    const { bytes } = this.#memory;
    const start = this.pointer(index);
    for (let at = 0; at < length; at++) if (bytes[start + at] !== wanted[at]) return false;
    return true;
  }

  /** The argument itself: valid until the next call into the kernel, and not to be changed. */
  view(index: number): Uint8Array<ArrayBuffer> {
    const pointer = this.pointer(index);
    return this.#memory.bytes.subarray(pointer, pointer + this.size(index));
  }

  /** A copy of the argument. */
  bytes(index: number): Uint8Array<ArrayBuffer> {
    const pointer = this.pointer(index);
    return this.#memory.bytes.slice(pointer, pointer + this.size(index));
  }

  /** Returns copies of all arguments. */
  copy(): Uint8Array<ArrayBuffer>[] {
    return Array.from({ length: this.length }, (_, index) => this.bytes(index));
  }

  /** The size of all arguments together. */
  get totalBytes(): number {
    let bytes = 0;
    for (let i = 0; i < this.length; i++) bytes += this.size(i);
    return bytes;
  }

  /**
   * The argument as text, one character per byte: binary-safe as a key of a Map, right for all that
   * is ASCII.
   */
  text(index: number): string {
    return latin1(this.#memory.bytes, this.pointer(index), this.size(index));
  }

  /**
   * The argument as text in lower case: names of commands and options; "" where it is longer than
   * any of them.
   */
  word(index: number): string {
    return this.size(index) <= LONGEST_WORD ? this.text(index).toLowerCase() : "";
  }
}

/** What reading arguments takes, wherever they lie. */
export type ArgumentReader = Pick<Arguments, "length" | "size" | "bytes" | "text" | "word">;

/** Arguments that are no longer, or never were, in linear memory. */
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

  text(index: number): string {
    return latin1(this.#list[index]!, 0, this.size(index));
  }

  word(index: number): string {
    return this.size(index) <= LONGEST_WORD ? this.text(index).toLowerCase() : "";
  }
}

/** Bytes of the longest name or option. */
const LONGEST_WORD = 64;
