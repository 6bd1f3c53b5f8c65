// Matches UTF-8 strings against a prefix, regardless of letter case.

const DECODER = new TextDecoder();
const UPPER_A = 0x41;
const UPPER_Z = 0x5a;
const CASE_BIT = 0x20;
const MAX_ASCII = 0x7f;

export class Prefix {
  readonly #wanted: readonly number[];
  readonly #isFuzzy: boolean;
  /** A reusable buffer for the first characters of a string, padded with -1. */
  readonly #found: Int32Array;

  /** A fuzzy prefix tolerates one inserted, deleted or replaced character. */
  constructor(prefix: Uint8Array, isFuzzy: boolean) {
    this.#wanted = charactersOf(prefix);
    this.#isFuzzy = isFuzzy;
    this.#found = new Int32Array(this.#wanted.length + 1);
  }

  /** Returns the number of edits with which a string matches, or undefined if it does not. */
  edits(bytes: Uint8Array, start: number, end: number): number | undefined {
    const { length } = this.#wanted;
    if (end - start < length - 1) return undefined;
    this.#read(bytes, start, end);
    const at = this.#mismatch(0, 0);
    if (at === length) return 0;
    const isNear =
      this.#isFuzzy &&
      (this.#mismatch(at + 1, 0) === length ||
        this.#mismatch(at + 1, -1) === length ||
        this.#mismatch(at, 1) === length);
    return isNear ? 1 : undefined;
  }

  /** Returns the number of characters by which a string is longer or shorter than the prefix. */
  lengthDifference(text: Uint8Array): number {
    const length = text.some((byte) => byte > MAX_ASCII) ? charactersOf(text).length : text.length;
    return Math.abs(length - this.#wanted.length);
  }

  /** Returns the first position from `from` on at which the prefix differs from the shifted string. */
  #mismatch(from: number, shift: number): number {
    let at = from;
    while (at < this.#wanted.length && this.#wanted[at] === this.#found[at + shift]) at++;
    return at;
  }

  #read(bytes: Uint8Array, start: number, end: number): void {
    const found = this.#found;
    for (let i = 0; i < found.length; i++) {
      const byte = start + i < end ? bytes[start + i]! : -1;
      if (byte > MAX_ASCII) {
        found.fill(-1).set(charactersOf(bytes.subarray(start, end)).slice(0, found.length));
        return;
      }
      found[i] = byte >= UPPER_A && byte <= UPPER_Z ? byte | CASE_BIT : byte;
    }
  }
}

/** Returns one lower-case code point for each character. The Greek sigma has two. */
function charactersOf(text: Uint8Array): number[] {
  return Array.from(
    DECODER.decode(text),
    (character) => (character === "ς" ? "σ" : character.toLowerCase()).codePointAt(0)!,
  );
}
