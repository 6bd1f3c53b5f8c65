// Reads and updates one HyperLogLog. See format.ts for the encoding.

import { HYPERLOGLOG } from "../../base/layouts/limits.ts";
import { CommandError } from "../../store/command.ts";
import { countDense, raiseDense, raiseFromDense, wordsOf } from "./dense-registers.ts";
import { estimate } from "./estimate.ts";
import { corrupted, REGISTERS } from "./format.ts";
import { murmur64 } from "./murmur64.ts";
import { RunEditor, readRun } from "./sparse-runs.ts";

const REGISTER_BITS = 6;
const HIGHEST_REGISTER = 63;
const DENSE_BYTES = HYPERLOGLOG.headerBytes + (REGISTERS * REGISTER_BITS) / 8;
const ENCODING = { dense: 0, sparse: 1 } as const;
const ENCODING_AT = 4;
const ESTIMATE_AT = 8;
const OUTDATED = 0x80;

/** An empty HyperLogLog. */
const EMPTY = new Uint8Array([
  0x48,
  0x59,
  0x4c,
  0x4c,
  ENCODING.sparse,
  0,
  0,
  0,
  0,
  0,
  0,
  0,
  0,
  0,
  0,
  0,
  0x7f,
  0xff,
]);

export class Sketch {
  #bytes: Uint8Array;
  /** The bytes from the constructor, which are copied before the first change. */
  readonly #borrowed: Uint8Array;
  readonly #sparseBytes: number;
  #editor: RunEditor | undefined;

  /**
   * `bytes` is the stored string, or undefined for a missing key. `sparseBytes` is the maximum
   * size of the sparse encoding, including the header. Throws if the string is not a HyperLogLog.
   */
  constructor(bytes: Uint8Array | undefined, sparseBytes: number) {
    this.#sparseBytes = sparseBytes;
    if (bytes !== undefined && !isSketch(bytes)) {
      throw new CommandError("WRONGTYPE Key is not a valid HyperLogLog string value.");
    }
    this.#borrowed = bytes ?? EMPTY;
    this.#bytes = this.#borrowed;
  }

  #makeWritable(): void {
    if (this.#bytes === this.#borrowed) this.#bytes = this.#bytes.slice();
  }

  /** The encoded string. */
  get bytes(): Uint8Array {
    return this.#bytes;
  }

  get isDense(): boolean {
    return this.#bytes[ENCODING_AT] === ENCODING.dense;
  }

  /** Adds an element, and returns true if a register changed. */
  add(element: Uint8Array): boolean {
    const { high, low } = murmur64(element);
    // The value is the number of trailing zeros after the index, plus one.
    const rest = low >>> HYPERLOGLOG.indexBits;
    const zeros =
      rest !== 0 ? trailingZeros(rest) : 32 - HYPERLOGLOG.indexBits + trailingZeros(high);
    return this.raise(low & (REGISTERS - 1), zeros + 1);
  }

  /**
   * Sets a register to `value` if that is higher than its current value. Returns true if it
   * changed.
   */
  raise(index: number, value: number): boolean {
    if (this.isDense) return this.#raiseDense(index, value);
    this.#editor ??= new RunEditor();
    const changed = this.#editor.set(this.#bytes, index, value, this.#sparseBytes);
    if (changed === undefined) return false;
    if (changed !== "too long") {
      this.#bytes = changed;
      this.outdate();
      return true;
    }
    this.makeDense();
    return this.#raiseDense(index, value);
  }

  /** Calls raise() for each register that is not 0. */
  raiseAll(registers: Uint8Array): void {
    if (this.isDense) {
      this.#makeWritable();
      raiseDense(this.#bytes, registers);
      return;
    }
    const words = wordsOf(registers);
    for (let word = 0; word < words.length; word++) {
      if (words[word] === 0) continue;
      for (let index = word * 4; index < word * 4 + 4; index++) {
        if (registers[index] !== 0) this.raise(index, registers[index]!);
      }
    }
  }

  #raiseDense(index: number, value: number): boolean {
    if (this.#dense(index) >= value) return false;
    this.#makeWritable();
    setDense(this.#bytes, index, value);
    return true;
  }

  #dense(index: number): number {
    const bit = index * REGISTER_BITS;
    const at = HYPERLOGLOG.headerBytes + (bit >>> 3);
    const two = this.#bytes[at]! | ((this.#bytes[at + 1] ?? 0) << 8);
    return (two >>> (bit & 7)) & HIGHEST_REGISTER;
  }

  makeDense(): void {
    if (this.isDense) return;
    const dense = new Uint8Array(DENSE_BYTES);
    dense.set(this.#bytes.subarray(0, HYPERLOGLOG.headerBytes));
    dense[ENCODING_AT] = ENCODING.dense;
    this.forEachRun((value, index, length) => {
      if (value === 0) return;
      for (let i = index; i < index + length; i++) setDense(dense, i, value);
    });
    this.#bytes = dense;
  }

  /** Decodes all registers. Throws if the runs do not add up to the number of registers. */
  registers(): Uint8Array {
    const registers = new Uint8Array(REGISTERS);
    this.mergeInto(registers);
    return registers;
  }

  /** Raises each of `registers` to its value in this sketch. Throws like registers(). */
  mergeInto(registers: Uint8Array): void {
    if (this.isDense) {
      raiseFromDense(registers, this.#bytes);
      return;
    }
    this.forEachRun((value, index, length) => {
      if (value === 0) return;
      for (let i = index; i < index + length; i++) registers[i] = Math.max(registers[i]!, value);
    });
  }

  /** Estimates the number of distinct elements. Throws like registers(). */
  count(): number {
    const counts = noCounts();
    if (this.isDense) countDense(counts, this.#bytes);
    else this.forEachRun((value, _, length) => (counts[value]! += length));
    return estimate(counts);
  }

  /** Visits the runs of a sparse sketch. Throws like registers(). */
  forEachRun(visit: (value: number, index: number, length: number) => void): void {
    let index = 0;
    for (let at = HYPERLOGLOG.headerBytes; at < this.#bytes.length;) {
      const { value, length, bytes } = readRun(this.#bytes, at);
      if (index + length > REGISTERS) throw corrupted();
      visit(value, index, length);
      index += length;
      at += bytes;
    }
    if (index !== REGISTERS) throw corrupted();
  }

  /** The cached estimate, or undefined if it is stale. */
  get known(): number | bigint | undefined {
    if ((this.#bytes[ESTIMATE_AT + 7]! & OUTDATED) !== 0) return undefined;
    let count = 0;
    for (let i = 7; i >= 0; i--) count = count * 256 + this.#bytes[ESTIMATE_AT + i]!;
    return Number.isSafeInteger(count) ? count : this.#view.getBigUint64(ESTIMATE_AT, true);
  }

  /** Caches an estimate. */
  know(count: number): void {
    this.#makeWritable();
    this.#view.setBigUint64(ESTIMATE_AT, BigInt(count), true);
  }

  outdate(): void {
    this.#makeWritable();
    this.#bytes[ESTIMATE_AT + 7]! |= OUTDATED;
  }

  get #view(): DataView {
    return new DataView(this.#bytes.buffer, this.#bytes.byteOffset);
  }
}

/** Estimates the number of distinct elements from the registers. */
export function countOf(registers: Uint8Array): number {
  const counts = noCounts();
  for (let index = 0; index < REGISTERS; index++) counts[registers[index]!]!++;
  return estimate(counts);
}

function setDense(sketch: Uint8Array, index: number, value: number): void {
  const bit = index * REGISTER_BITS;
  const at = HYPERLOGLOG.headerBytes + (bit >>> 3);
  const shift = bit & 7;
  const two = sketch[at]! | ((sketch[at + 1] ?? 0) << 8);
  const set = (two & ~(HIGHEST_REGISTER << shift)) | (value << shift);
  sketch[at] = set;
  if (at + 1 < sketch.length) sketch[at + 1] = set >>> 8;
}

const trailingZeros = (bits: number): number => 32 - Math.clz32(~bits & (bits - 1));

/** Returns a counter for each value of a register. */
export const noCounts = (): number[] => new Array<number>(HIGHEST_REGISTER + 1).fill(0);

function isSketch(bytes: Uint8Array): boolean {
  if (bytes.length < HYPERLOGLOG.headerBytes) return false;
  for (let i = 0; i < ENCODING_AT; i++) if (bytes[i] !== EMPTY[i]) return false;
  const encoding = bytes[ENCODING_AT]!;
  return (
    encoding === ENCODING.sparse || (encoding === ENCODING.dense && bytes.length === DENSE_BYTES)
  );
}
