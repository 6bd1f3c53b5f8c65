// Finds the longest common subsequence of two strings, using a table of the lengths for all pairs
// of prefixes. If several subsequences are equally long, the result matches Redis: when tracing
// back from the ends, a tie drops the last byte of the second string.
//
// Along a row of the table, the length grows by 0 or 1, so a cell needs only one bit, and one
// addition computes a whole word of cells from the row above.

/** A common substring and its offset in each string. */
export interface Match {
  readonly inA: number;
  readonly inB: number;
  readonly length: number;
}

/** The number of cells in a word. With the carry, a word is still a small integer in V8. */
const WORD_BITS = 29;
const ALL_CELLS = 2 ** WORD_BITS - 1;
const BYTE_VALUES = 256;

export class CommonSubsequence {
  readonly #a: Uint8Array;
  readonly #b: Uint8Array;
  /**
   * Bit j of row i is 0 if byte j of b lengthens the subsequence with the bytes of a up to i. Word w
   * of that row has the index w × a.length + i, and holds its carry above its cells.
   */
  readonly #words: Int32Array;

  /** Returns the size of Redis's table for two strings, in bytes, which limits the work. */
  static tableBytes(a: Uint8Array, b: Uint8Array): number {
    return (a.length + 1) * (b.length + 1) * Int32Array.BYTES_PER_ELEMENT;
  }

  constructor(a: Uint8Array, b: Uint8Array) {
    this.#a = a;
    this.#b = b;
    const rows = a.length;
    const words = new Int32Array(rows * Math.ceil(b.length / WORD_BITS));
    // For each byte value, the cells of the current word at which b has that value.
    const masks = new Array<number>(BYTE_VALUES).fill(0);
    for (let from = 0, at = 0; at < words.length; from += WORD_BITS) {
      const end = Math.min(b.length, from + WORD_BITS);
      for (let j = from; j < end; j++) masks[b[j]!]! |= 1 << (j - from);
      let cells = ALL_CELLS;
      for (let i = 0; i < rows; i++, at++) {
        const mask = masks[a[i]!]!;
        const carry = from === 0 ? 0 : words[at - rows]! >>> WORD_BITS;
        const word = (cells + (cells & mask) + carry) | (cells & ~mask);
        words[at] = word;
        cells = word & ALL_CELLS;
      }
      for (let j = from; j < end; j++) masks[b[j]!] = 0;
    }
    this.#words = words;
  }

  get length(): number {
    // The last word of a row has a carry if that row lengthens the subsequence.
    const words = this.#words;
    let length = 0;
    for (let at = Math.max(0, words.length - this.#a.length); at < words.length; at++) {
      length += words[at]! >>> WORD_BITS;
    }
    return length;
  }

  #growsAt(i: number, j: number): boolean {
    const word = this.#words[Math.floor(j / WORD_BITS) * this.#a.length + i]!;
    return (word & (1 << (j % WORD_BITS))) === 0;
  }

  /** Returns the maximal substrings that make up the subsequence, from last to first. */
  matches(): Match[] {
    const matches: Match[] = [];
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
      else if (this.#growsAt(i - 1, j - 1)) i--;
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
