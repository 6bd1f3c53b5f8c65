// Finds the longest common subsequence of two strings, using a table of the lengths for all pairs
// of prefixes. If several subsequences are equally long, the result matches Redis: when tracing
// back from the ends, a tie drops the last byte of the second string.

/** A common substring and its offset in each string. */
export interface Match {
  readonly inA: number;
  readonly inB: number;
  readonly length: number;
}

export class CommonSubsequence {
  readonly #a: Uint8Array;
  readonly #b: Uint8Array;
  /**
   * Index i × (b.length + 1) + j holds the length for the first i bytes of a and the first j bytes
   * of b.
   */
  readonly #lengths: Int32Array;

  /** Returns the size of the table for two strings, in bytes. */
  static tableBytes(a: Uint8Array, b: Uint8Array): number {
    return (a.length + 1) * (b.length + 1) * Int32Array.BYTES_PER_ELEMENT;
  }

  constructor(a: Uint8Array, b: Uint8Array) {
    this.#a = a;
    this.#b = b;
    const width = b.length + 1;
    const lengths = new Int32Array((a.length + 1) * width);
    for (let i = 1; i <= a.length; i++) {
      const byte = a[i - 1];
      const row = i * width;
      let left = 0;
      let diagonal = 0;
      for (let j = 1; j < width; j++) {
        const above = lengths[row - width + j]!;
        if (byte === b[j - 1]) left = diagonal + 1;
        else if (above > left) left = above;
        lengths[row + j] = left;
        diagonal = above;
      }
    }
    this.#lengths = lengths;
  }

  get length(): number {
    return this.#lengths[this.#lengths.length - 1]!;
  }

  /** Returns the maximal substrings that make up the subsequence, from last to first. */
  matches(): Match[] {
    const matches: Match[] = [];
    const width = this.#b.length + 1;
    let i = this.#a.length;
    let j = this.#b.length;
    while (i > 0 && j > 0) {
      let length = 0;
      while (i > 0 && j > 0 && this.#a[i - 1] === this.#b[j - 1]) {
        i--;
        j--;
        length++;
      }
      if (length > 0) matches.push({ inA: i, inB: j, length });
      else if (this.#lengths[(i - 1) * width + j]! > this.#lengths[i * width + j - 1]!) i--;
      else j--;
    }
    return matches;
  }

  /** Returns the subsequence. */
  bytes(): Uint8Array {
    const bytes = new Uint8Array(this.length);
    let end = bytes.length;
    for (const { inA, length } of this.matches()) {
      end -= length;
      bytes.set(this.#a.subarray(inA, inA + length), end);
    }
    return bytes;
  }
}
