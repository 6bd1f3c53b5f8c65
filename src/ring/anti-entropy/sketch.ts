/**
 * A sketch of a set of 64-bit numbers. From the sketches of two similar sets, one can compute the
 * numbers that are in only one of them. That takes about 1.4 symbols per difference, however large
 * the sets are. It is a rateless invertible Bloom lookup table (Yang, Gilad, Alizadeh: Practical
 * Rateless Set Reconciliation, SIGCOMM 2024). A shorter sketch is a prefix of a longer one, so more
 * symbols can be requested if the first were too few.
 *
 *   symbol, 14 bytes   0 u64 XOR of its numbers   8 u32 XOR of their checksums   12 u16 their count
 *
 * Every number is in symbol 0, and in symbol i with a probability of about 1 / (1 + i / 2).
 */

import { type Computation, resultOf } from "../../store/slices/computation.ts";

export const SYMBOL_BYTES = 14;
/** The number of differences that one step decodes. */
const STEP_DIFFERENCES = 4096;

/** A 64-bit number as its lower and upper half, each an int32. */
export interface Element {
  readonly low: number;
  readonly high: number;
}

/** The symmetric difference of two sets. */
export interface Difference {
  readonly onlyHere: readonly Element[];
  readonly onlyThere: readonly Element[];
}

export class Sketch {
  readonly #low: Int32Array;
  readonly #high: Int32Array;
  readonly #check: Int32Array;
  readonly #count: Int32Array;

  /** Creates the first `length` symbols of an empty set's sketch. */
  constructor(length: number) {
    this.#low = new Int32Array(length);
    this.#high = new Int32Array(length);
    this.#check = new Int32Array(length);
    this.#count = new Int32Array(length);
  }

  get length(): number {
    return this.#low.length;
  }

  /** Adds a number, which must not be in the set yet. */
  add(low: number, high: number): void {
    this.#apply(low, high, checkOf(low, high), 1);
  }

  /** Encodes the symbols from `first` to before `end`. */
  encode(first = 0, end = this.length): Uint8Array {
    const bytes = new Uint8Array((end - first) * SYMBOL_BYTES);
    const data = new DataView(bytes.buffer);
    for (let i = first, at = 0; i < end; i++, at += SYMBOL_BYTES) {
      data.setInt32(at, this.#low[i]!, true);
      data.setInt32(at + 4, this.#high[i]!, true);
      data.setInt32(at + 8, this.#check[i]!, true);
      data.setUint16(at + 12, this.#count[i]! & 0xffff, true);
    }
    return bytes;
  }

  /**
   * Returns the difference from another set, given the first symbols of that set's sketch. They
   * must not be more than this sketch has. Returns undefined if they are too few.
   */
  difference(symbols: Uint8Array): Difference | undefined {
    return resultOf(this.differenceInSteps(symbols));
  }

  differenceInSteps(symbols: Uint8Array): Computation<Difference | undefined> {
    const length = Math.floor(symbols.length / SYMBOL_BYTES);
    const data = new DataView(symbols.buffer, symbols.byteOffset, symbols.length);
    const rest = new Sketch(length);
    for (let i = 0, at = 0; i < length; i++, at += SYMBOL_BYTES) {
      rest.#low[i] = this.#low[i]! ^ data.getInt32(at, true);
      rest.#high[i] = this.#high[i]! ^ data.getInt32(at + 4, true);
      rest.#check[i] = this.#check[i]! ^ data.getInt32(at + 8, true);
      rest.#count[i] = this.#count[i]! - data.getUint16(at + 12, true);
    }
    return rest.#peel();
  }

  /** Repeatedly decodes and removes a number that is the only one left in a symbol. */
  *#peel(): Computation<Difference | undefined> {
    const onlyHere: Element[] = [];
    const onlyThere: Element[] = [];
    const waiting = Array.from({ length: this.length }, (_, i) => this.length - 1 - i);
    while (waiting.length > 0) {
      const i = waiting.pop()!;
      // Counts are transmitted modulo 2^16.
      const count = (this.#count[i]! << 16) >> 16;
      if (count !== 1 && count !== -1) continue;
      const [low, high] = [this.#low[i]!, this.#high[i]!];
      if (checkOf(low, high) !== this.#check[i]!) continue;
      (count === 1 ? onlyHere : onlyThere).push({ low, high });
      // A valid sketch cannot yield more numbers than it has symbols.
      if (onlyHere.length + onlyThere.length > this.length) return undefined;
      this.#apply(low, high, this.#check[i]!, -count, waiting);
      if ((onlyHere.length + onlyThere.length) % STEP_DIFFERENCES === 0) yield;
    }
    const isEmpty = this.length > 0 && this.#check[0] === 0 && this.#low[0] === 0;
    return isEmpty && this.#high[0] === 0 ? { onlyHere, onlyThere } : undefined;
  }

  #apply(low: number, high: number, check: number, count: number, touched?: number[]): void {
    const { length } = this;
    let state = check ^ high;
    for (let i = 0; i < length;) {
      this.#low[i]! ^= low;
      this.#high[i]! ^= high;
      this.#check[i]! ^= check;
      this.#count[i]! += count;
      touched?.push(i);
      state = mix(state + 0x6d2b79f5);
      const chance = ((state >>> 0) + 1) / TWO_32;
      i += Math.max(1, Math.ceil((i + 1.5) * (1 / Math.sqrt(chance) - 1)));
    }
  }
}

/** Returns elements as 64-bit words in ascending order. */
export function wordsOf(elements: readonly Element[]): BigUint64Array {
  const toUint64 = ({ low, high }: Element) => (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0);
  return BigUint64Array.from(elements, toUint64).sort();
}

const TWO_32 = 2 ** 32;

function checkOf(low: number, high: number): number {
  return mix(mix(low ^ 0x2545f491) ^ high);
}

/** Mixes all 32 bits of a word (the finalizer of MurmurHash3). */
function mix(word: number): number {
  let h = word ^ (word >>> 16);
  h = Math.imul(h, 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}
