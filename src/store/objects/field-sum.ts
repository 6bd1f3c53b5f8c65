import type { Stamp } from "../replication/stamp.ts";

/**
 * 64 bits over the fields of a hash and the stamps of their writes, kept up to date as they come
 * and go: the sum of a hash of each, so that their order does not matter. One stamp has one value,
 * so the values need no look.
 */
export class FieldSum {
  #low = 0;
  #high = 0;

  add(field: string, stamp: Stamp): void {
    this.#count(field, stamp, 1);
  }

  remove(field: string, stamp: Stamp): void {
    this.#count(field, stamp, -1);
  }

  clear(): void {
    this.#low = 0;
    this.#high = 0;
  }

  /** The sum together with stamps that concern all fields; never 0. */
  with(stamps: readonly Stamp[], expiry: number): bigint {
    let [low, high] = [this.#low, this.#high];
    for (const { ms, tail } of stamps) {
      low = spread(low ^ ms) + tail;
      high = spread(high ^ (ms / TWO_32)) ^ Math.imul(tail, GOLDEN);
    }
    low = spread(low ^ expiry);
    high = spread(high ^ (expiry / TWO_32) ^ low);
    return (BigInt(high >>> 0) << 32n) | BigInt((low | 1) >>> 0);
  }

  #count(field: string, { ms, tail }: Stamp, sign: 1 | -1): void {
    let name = field.length;
    for (let at = 0; at < field.length; at++) {
      name = Math.imul(name ^ field.charCodeAt(at), FNV);
      name ^= name >>> 15;
    }
    const low = spread(name ^ ms ^ Math.imul(tail, GOLDEN));
    const high = spread(Math.imul(name, GOLDEN) ^ (ms / TWO_32) ^ Math.imul(ms, FNV) ^ tail);
    this.#low = (this.#low + sign * low) | 0;
    this.#high = (this.#high + sign * high) | 0;
  }
}

const TWO_32 = 2 ** 32;
const FNV = 0x01000193;
const GOLDEN = 0x9e3779b1;

/** Spreads every bit over all 32 (the finalizer of MurmurHash3). */
function spread(word: number): number {
  let h = word ^ (word >>> 16);
  h = Math.imul(h, 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}
