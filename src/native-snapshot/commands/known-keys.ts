// A compact set of the keys that a stream has mentioned so far. It stores a 64-bit hash of each
// key, with an unpredictable seed.

/**
 * Number of hash tables. Keys are spread over many small tables, so that resizing one never blocks
 * for long.
 */
const TABLES = 1024;
/** Initial number of slots per table. Must be a power of two. */
const FIRST_PLACES = 16;

export class KnownKeys {
  readonly #seed: number;
  readonly #tables = Array.from({ length: TABLES }, () => new KeyTable());

  /** `seed` is a 32-bit number. */
  constructor(seed: number) {
    this.#seed = seed;
  }

  /** Adds a key. Returns true if it was not in the set. */
  add(database: number, key: Uint8Array): boolean {
    return this.#isNew(database, key, 0, key.length, true);
  }

  /** The key is the part of `bytes` from the offset `from` up to `to`. */
  has(database: number, bytes: Uint8Array, from = 0, to = bytes.length): boolean {
    return !this.#isNew(database, bytes, from, to, false);
  }

  #isNew(database: number, bytes: Uint8Array, from: number, to: number, adds: boolean): boolean {
    let one = (this.#seed ^ database) | 0;
    let two = (~this.#seed + to - from) | 0;
    for (let at = from; at < to; at++) {
      const byte = bytes[at]!;
      one = Math.imul(one ^ byte, 0x9e3779b1);
      one ^= one >>> 15;
      two = Math.imul(two ^ byte, 0x85ebca6b);
      two ^= two >>> 13;
    }
    const table = this.#tables[one & (TABLES - 1)]!;
    return adds ? table.add(one >>> 0, (two | 1) >>> 0) : !table.has(one >>> 0, (two | 1) >>> 0);
  }
}

/**
 * An open-addressing table of pairs of 32-bit words. The second word is 0 only in an empty slot.
 */
class KeyTable {
  #words = new Uint32Array(2 * FIRST_PLACES);
  #count = 0;

  add(one: number, two: number): boolean {
    const isNew = this.#put(one, two);
    // Keep the table at most half full.
    if (isNew && ++this.#count * 4 > this.#words.length) this.#grow();
    return isNew;
  }

  has(one: number, two: number): boolean {
    return this.#words[this.#slotOf(one, two) + 1] !== 0;
  }

  #put(one: number, two: number): boolean {
    const at = this.#slotOf(one, two);
    if (this.#words[at + 1] !== 0) return false;
    this.#words[at] = one;
    this.#words[at + 1] = two;
    return true;
  }

  /** Returns the position of a pair, or of the empty slot for it. */
  #slotOf(one: number, two: number): number {
    const words = this.#words;
    const mask = words.length / 2 - 1;
    for (let place = Math.floor(one / TABLES) & mask; ; place = (place + 1) & mask) {
      const at = 2 * place;
      if (words[at + 1] === 0 || (words[at] === one && words[at + 1] === two)) return at;
    }
  }

  #grow(): void {
    const before = this.#words;
    this.#words = new Uint32Array(2 * before.length);
    for (let at = 0; at < before.length; at += 2) {
      if (before[at + 1] !== 0) this.#put(before[at]!, before[at + 1]!);
    }
  }
}
