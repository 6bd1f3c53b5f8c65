// The seeded random number generator and hash functions of the simulator.

/**
 * A deterministic random number generator. fork() creates independent, named streams, so an extra
 * draw in one component does not change the rest of a run. Only exact arithmetic is used, so all
 * runtimes produce the same numbers.
 */
export class Random {
  readonly #path: string;
  #a: number;
  #b: number;
  #c: number;
  #count = 1;

  /** Creates a generator. Equal seeds produce equal sequences. */
  constructor(seed: string) {
    this.#path = seed;
    this.#a = hashText(seed, 0x243f6a88);
    this.#b = hashText(seed, 0x85a308d3);
    this.#c = hashText(seed, 0x13198a2e);
    for (let i = 0; i < WARM_UP_ROUNDS; i++) this.u32();
  }

  /**
   * Returns the child generator with this name. It does not depend on earlier draws from the
   * parent.
   */
  fork(name: string): Random {
    return new Random(`${this.#path}/${name}`);
  }

  /** Returns an integer from 0 to 2^32 - 1, using the sfc32 algorithm. */
  u32(): number {
    const sum = (((this.#a + this.#b) | 0) + this.#count) | 0;
    this.#count = (this.#count + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) | 0;
    return sum >>> 0;
  }

  /** Returns a number in the range [0, 1). */
  fraction(): number {
    return this.u32() / 0x1_0000_0000;
  }

  /** Returns an integer from 0 to `bound` - 1, or 0 if `bound` is less than 1. */
  below(bound: number): number {
    return Math.floor(this.fraction() * Math.max(1, bound));
  }

  /** Returns a number in the range [low, high). */
  between(low: number, high: number): number {
    return low + this.fraction() * (high - low);
  }

  /** Returns true with the given probability. */
  chance(probability: number): boolean {
    return this.fraction() < probability;
  }

  /** Returns an exponentially distributed number with the given mean. */
  exponential(mean: number): number {
    return mean * negativeLogarithm((this.u32() + 1) / 0x1_0000_0000);
  }

  /** Returns a random item. `items` must not be empty. */
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!;
  }

  /** Returns a shuffled copy of `items`. */
  shuffled<T>(items: readonly T[]): T[] {
    const order = [...items];
    for (let last = order.length - 1; last > 0; last--) {
      const other = this.below(last + 1);
      [order[last], order[other]] = [order[other]!, order[last]!];
    }
    return order;
  }

  bytes(length: number): Uint8Array<ArrayBuffer> {
    const bytes = new Uint8Array(length);
    for (let i = 0; i < length; i++) bytes[i] = this.u32();
    return bytes;
  }
}

/** Number of initial rounds needed to spread the seed over the whole state. */
const WARM_UP_ROUNDS = 15;

/** Returns a 32-bit hash of a string. */
export function hashText(text: string, start: number): number {
  let hash = start;
  for (let i = 0; i < text.length; i++) hash = mix(hash, text.charCodeAt(i));
  return mix(hash, text.length);
}

/** Returns a 32-bit hash of bytes, continuing from the hash `start`. */
export function hashBytes(bytes: Uint8Array, start: number): number {
  let hash = start;
  for (let i = 0; i < bytes.length; i++) hash = Math.imul(hash ^ bytes[i]!, FNV_PRIME);
  return mix(hash, bytes.length);
}

/** Mixes a 32-bit value into a hash. */
export function mix(hash: number, value: number): number {
  let mixed = Math.imul(hash ^ value, FNV_PRIME);
  mixed = Math.imul(mixed ^ (mixed >>> 15), STIR);
  return mixed ^ (mixed >>> 13);
}

const FNV_PRIME = 0x01000193;
const STIR = 0x2c1b3c6d;

/**
 * Computes -ln(x) for 0 < x ≤ 1 with basic arithmetic, because the last bit of Math.log can differ
 * between JavaScript engines.
 */
function negativeLogarithm(x: number): number {
  let halvings = 0;
  let scaled = x;
  while (scaled < 0.5) {
    scaled *= 2;
    halvings++;
  }
  const z = (1 - scaled) / (1 + scaled);
  const square = z * z;
  let sum = 0;
  for (let power = 15; power >= 1; power -= 2) sum = sum * square + 1 / power;
  return halvings * Math.LN2 + 2 * z * sum;
}
