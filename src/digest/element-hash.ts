// The hash function of logical digests. It equals assembly/kernel/records/element-hash.ts.

import { DIGEST_FACTOR } from "../base/layouts/digests.ts";

const imul = Math.imul;
const rotated = (word: number, bits: number): number => (word << bits) | (word >>> (32 - bits));

// As signed integers, the factors need no conversion in the loop.
const FIRST = DIGEST_FACTOR.first | 0;
const SECOND = DIGEST_FACTOR.second | 0;
const THIRD = DIGEST_FACTOR.third | 0;
const FOURTH = DIGEST_FACTOR.fourth | 0;
const FIFTH = DIGEST_FACTOR.fifth | 0;

/** Each function mixes one half of a 64-bit number into its lane. nextHigh() takes the new `low`. */
const nextLow = (low: number, high: number, word: number): number =>
  (rotated(low ^ imul(rotated(imul(word, FIRST), 15), SECOND), 13) + high) | 0;
const nextHigh = (low: number, high: number, word: number): number =>
  imul(rotated(high ^ imul(rotated(imul(word, THIRD), 16), FOURTH), 17) + low, FIFTH);

/** Hashes elements one after another, and adds up their hashes, so that their order is irrelevant. */
export class ElementHash {
  /** The two lanes of the current element, and of the sum. */
  #low = 0;
  #high = 0;
  #lowSum = 0;
  #highSum = 0;

  /** The sum of all finished elements. */
  get sum(): bigint {
    return (BigInt(this.#highSum >>> 0) << 32n) | BigInt(this.#lowSum >>> 0);
  }

  /** The two halves of `sum`, as signed integers. */
  get lowSum(): number {
    return this.#lowSum;
  }

  get highSum(): number {
    return this.#highSum;
  }

  /** Adds the sum of other elements. */
  addSum(sum: bigint): void {
    this.#lowSum = (this.#lowSum + Number(BigInt.asIntN(32, sum))) | 0;
    this.#highSum = (this.#highSum + Number(BigInt.asIntN(32, sum >> 32n))) | 0;
  }

  /** Begins an element. `tag` is a DIGEST_TAG. One number must follow. */
  begin(tag: number): this {
    this.#low = tag;
    this.#high = FIRST;
    return this;
  }

  /** Adds a number of 64 bits, given as its two halves. */
  words(low: number, high: number): this {
    this.#low = nextLow(this.#low, this.#high, low);
    this.#high = nextHigh(this.#low, this.#high, high);
    return this;
  }

  /** Adds an integer from 0 to 2^53. */
  integer(value: number): this {
    return this.words(value | 0, (value / 2 ** 32) | 0);
  }

  bigInteger(value: bigint): this {
    return this.words(Number(BigInt.asIntN(32, value)), Number(BigInt.asIntN(32, value >> 32n)));
  }

  /** Adds the bits of a double. 0 and -0 are equal. */
  double(value: number): this {
    DOUBLE.setFloat64(0, value === 0 ? 0 : value, true);
    return this.words(DOUBLE.getInt32(0, true), DOUBLE.getInt32(4, true));
  }

  /** Adds a length and the bytes from `start` to before `end`, padded with zeros. */
  bytes(bytes: Uint8Array, start = 0, end = bytes.length): this {
    this.words(end - start, 0);
    let at = start;
    let lowLane = this.#low;
    let highLane = this.#high;
    for (; at + 8 <= end; at += 8) {
      lowLane = nextLow(lowLane, highLane, wordAt(bytes, at));
      highLane = nextHigh(lowLane, highLane, wordAt(bytes, at + 4));
    }
    this.#low = lowLane;
    this.#high = highLane;
    if (at === end) return this;
    let low = 0;
    let high = 0;
    for (let shift = 0; at < end; at++, shift += 8) {
      if (shift < 32) low |= bytes[at]! << shift;
      else high |= bytes[at]! << (shift - 32);
    }
    return this.words(low, high);
  }

  /** Ends the element, and adds its hash to the sum. */
  end(): void {
    const low = this.#low;
    const high = this.#high;
    let a = (imul(low ^ (low >>> 16), SECOND) + high) | 0;
    let b = (imul(high ^ (high >>> 15), THIRD) + (a ^ (a >>> 13))) | 0;
    a = (imul(a ^ (a >>> 15), FOURTH) + (b ^ (b >>> 16))) | 0;
    b = (imul(b ^ (b >>> 13), FIRST) + (a ^ (a >>> 16))) | 0;
    this.#lowSum = (this.#lowSum + (a ^ (a >>> 14))) | 0;
    this.#highSum = (this.#highSum + (b ^ (b >>> 15))) | 0;
  }
}

const DOUBLE = /* @__PURE__ */ new DataView(/* @__PURE__ */ new ArrayBuffer(8));

const wordAt = (bytes: Uint8Array, at: number): number =>
  bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
