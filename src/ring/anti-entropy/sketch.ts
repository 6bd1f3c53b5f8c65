/**
 * A sketch of a set of 64-bit numbers: who has two of them, of sets that are nearly the same, can
 * tell which numbers are in one set alone, and a sketch needs about 1.4 symbols for each of those,
 * however large the sets are. It is a rateless invertible Bloom lookup table (Yang, Gilad,
 * Alizadeh: Practical Rateless Set Reconciliation, SIGCOMM 2024): the symbols of a shorter sketch
 * are the first ones of a longer, so that more can be asked for when they were too few.
 *
 *   symbol, 14 bytes   0 u64 the numbers in it, xored   8 u32 their checks, xored   12 u16 how many, modulo 2^16
 *
 * A number is in the symbol 0, and in later ones ever more rarely: in the i-th with a chance of
 * about 1 / (1 + i / 2).
 */

export const SYMBOL_BYTES = 14;

/** A number of 64 bits: its lower and its upper half, each an int32. */
export interface Element {
  readonly low: number;
  readonly high: number;
}

/** What two sets differ in. */
export interface Difference {
  readonly onlyHere: readonly Element[];
  readonly onlyThere: readonly Element[];
}

export class Sketch {
  readonly #low: Int32Array;
  readonly #high: Int32Array;
  readonly #check: Int32Array;
  readonly #count: Int32Array;

  /** The first `length` symbols of the sketch of an empty set. */
  constructor(length: number) {
    this.#low = new Int32Array(length);
    this.#high = new Int32Array(length);
    this.#check = new Int32Array(length);
    this.#count = new Int32Array(length);
  }

  get length(): number {
    return this.#low.length;
  }

  /** Adds a number that is not in the set. */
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
   * What this set and another one differ in, from the first symbols of the other's sketch, at most
   * as many as this one has. undefined: those are too few to tell. This sketch can be used no more.
   */
  difference(symbols: Uint8Array): Difference | undefined {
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

  /** Takes numbers out that are alone in a symbol, until there is none left. */
  #peel(): Difference | undefined {
    const onlyHere: Element[] = [];
    const onlyThere: Element[] = [];
    const waiting = Array.from({ length: this.length }, (_, i) => this.length - 1 - i);
    while (waiting.length > 0) {
      const i = waiting.pop()!;
      // Counts are known modulo 2^16.
      const count = (this.#count[i]! << 16) >> 16;
      if (count !== 1 && count !== -1) continue;
      const [low, high] = [this.#low[i]!, this.#high[i]!];
      if (checkOf(low, high) !== this.#check[i]!) continue;
      (count === 1 ? onlyHere : onlyThere).push({ low, high });
      // A set of that many numbers has no sketch that this could be of.
      if (onlyHere.length + onlyThere.length > this.length) return undefined;
      this.#apply(low, high, this.#check[i]!, -count, waiting);
    }
    const isEmpty = this.length > 0 && this.#check[0] === 0 && this.#low[0] === 0;
    return isEmpty && this.#high[0] === 0 ? { onlyHere, onlyThere } : undefined;
  }

  #apply(low: number, high: number, check: number, count: number, touched?: number[]): void {
    const { length } = this;
    let state = check ^ high;
    for (let i = 0; i < length; ) {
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
  const wordOf = ({ low, high }: Element) => (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0);
  return BigUint64Array.from(elements, wordOf).sort();
}

const TWO_32 = 2 ** 32;

function checkOf(low: number, high: number): number {
  return mix(mix(low ^ 0x2545f491) ^ high);
}

/** Spreads every bit over all 32 (the finalizer of MurmurHash3). */
function mix(word: number): number {
  let h = word ^ (word >>> 16);
  h = Math.imul(h, 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}
