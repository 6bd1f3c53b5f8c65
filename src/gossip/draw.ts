// A seeded random number generator, which makes the membership protocols deterministic in tests.

/** Generates pseudo-random numbers for choosing peers. It is not cryptographically secure. */
export class Draw {
  #state: number;

  /** `seed` can be any integer. Only its low 32 bits are used. */
  constructor(seed: number) {
    this.#state = seed >>> 0;
  }

  /** Returns an integer from 0 to `limit - 1`. `limit` must be at most 2^32. */
  below(limit: number): number {
    // The SplitMix32 mixing function.
    this.#state = (this.#state + 0x9e3779b9) >>> 0;
    let mixed = this.#state;
    mixed = Math.imul(mixed ^ (mixed >>> 16), 0x21f0aaad);
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97);
    return Math.floor((((mixed ^ (mixed >>> 15)) >>> 0) / 2 ** 32) * limit);
  }

  /** Returns `count` distinct random elements, or all elements if there are fewer. */
  some<T>(elements: readonly T[], count: number): T[] {
    const chosen: T[] = [];
    /** Maps each chosen index to the index that replaces it, as in a Fisher-Yates shuffle. */
    const moved = new Map<number, number>();
    for (let left = elements.length; chosen.length < count && left > 0; left--) {
      const at = this.below(left);
      chosen.push(elements[moved.get(at) ?? at]!);
      moved.set(at, moved.get(left - 1) ?? left - 1);
    }
    return chosen;
  }
}
