/**
 * Redis's glob patterns: `*`, `?`, `[a-z]`, `[^a-z]`, and `\` before a literal character.
 *
 * A pattern is compiled once into tokens that match one byte each. Its stars divide the tokens into
 * sections. The first section must match at the start of the text and the last one at its end. The
 * sections in between are searched for from left to right, so matching never backtracks.
 */
import { latin1 } from "../base/latin1.ts";

const STAR = 42;
const QUESTION = 63;
const OPEN = 91;
const BACKSLASH = 92;
const CLOSE = 93;
const CARET = 94;
const DASH = 45;

/** A token below ANY is a literal byte. A token above ANY is a character class. */
const ANY = 256;
const WORD_BITS = 32;
/** Words in the bitmap of a character class. */
const CLASS_WORDS = 256 / WORD_BITS;
/** Most stars that a match may use, not counting trailing or repeated ones, as in Redis. */
const MAX_STARS = 1000;

/** A compiled pattern. The bytes of the pattern must not change while it is in use. */
export class Glob {
  readonly pattern: Uint8Array;
  readonly #ignoreCase: boolean;
  /** Bytes of the pattern that have been compiled. */
  #compiled = 0;
  readonly #tokens: number[] = [];
  /** For each run of stars, the number of tokens before it. */
  readonly #stars: number[] = [];
  readonly #classBits: number[] = [];
  /** The token of each distinct character class, by its text. */
  #classes: Map<string, number> | undefined;

  /** `ignoreCase` applies to ASCII letters. */
  constructor(pattern: Uint8Array, ignoreCase = false) {
    this.pattern = pattern;
    this.#ignoreCase = ignoreCase;
  }

  /**
   * Returns true if the whole text matches. As in Redis, an empty text matches only an empty
   * pattern or a single star. The text is the bytes from `start` to before `end`.
   */
  matches(original: Uint8Array, start = 0, end = original.length): boolean {
    const { pattern } = this;
    const length = end - start;
    if (length === 0) return pattern.length === 0 || (pattern.length === 1 && pattern[0] === STAR);
    // A pattern with more tokens than the text has bytes cannot match, so the rest of a very long
    // pattern costs neither time nor memory.
    while (this.#compiled < pattern.length && this.#tokens.length <= length) this.#compileNext();
    const count = this.#tokens.length;
    if (count > length) return false;
    const text = this.#ignoreCase ? original.map(lowerCase) : original;
    const stars = this.#stars;
    if (stars.length === 0) return count === length && this.#matchesAt(0, count, text, start);
    const lastStar = stars[stars.length - 1]!;
    if (stars.length - (lastStar === count ? 1 : 0) > MAX_STARS) return false;
    if (!this.#matchesAt(0, stars[0]!, text, start)) return false;
    if (!this.#matchesAt(lastStar, count, text, end - (count - lastStar))) return false;
    let at = start + stars[0]!;
    for (let star = 1; star < stars.length && at >= 0; star++) {
      const last = stars[star]!;
      at = this.#search(stars[star - 1]!, last, text, at, end - (count - last));
    }
    return at >= 0;
  }

  #accepts(token: number, byte: number): boolean {
    if (token <= ANY) return token === byte || token === ANY;
    return ((this.#classBits[token - ANY - 1 + (byte >>> 5)]! >>> (byte & 31)) & 1) !== 0;
  }

  /** Returns true if the tokens from `first` to before `end` match the text at a position. */
  #matchesAt(first: number, end: number, text: Uint8Array, position: number): boolean {
    const tokens = this.#tokens;
    for (let index = first, at = position; index < end; index++, at++) {
      if (!this.#accepts(tokens[index]!, text[at]!)) return false;
    }
    return true;
  }

  /**
   * Finds the leftmost match of a section in the text from `from` to before `to`. Returns the
   * position after the match, or -1.
   */
  #search(first: number, end: number, text: Uint8Array, from: number, to: number): number {
    const size = end - first;
    if (size > WORD_BITS) return this.#searchLong(this.#tokens.slice(first, end), text, from, to);
    for (let at = from; at + size <= to; at++) {
      if (this.#matchesAt(first, end, text, at)) return at + size;
    }
    return -1;
  }

  /** Searches for a long section with the shift-and algorithm, which tests 32 tokens at a time. */
  #searchLong(section: readonly number[], text: Uint8Array, from: number, to: number): number {
    const size = section.length;
    const start = this.#firstCandidate(section, text, from, to - size);
    if (start < 0) return -1;
    const words = Math.ceil(size / WORD_BITS);
    // Bit i is set if the first i + 1 tokens match the text that ends at the current position.
    const state = new Int32Array(words);
    // By byte: bit i is set if token i accepts the byte.
    const masks = new Array<Int32Array | undefined>(256);
    let activeWords = 0;
    for (let at = start; at < to; at++) {
      const byte = text[at]!;
      masks[byte] ??= this.#maskOf(section, byte);
      const mask = masks[byte];
      activeWords = Math.min(activeWords + 1, words);
      let carry = 1;
      for (let word = 0; word < activeWords; word++) {
        const bits = state[word]!;
        state[word] = ((bits << 1) | carry) & mask[word]!;
        carry = bits >>> 31;
      }
      if ((state[words - 1]! >>> ((size - 1) & 31)) & 1) return at + 1;
      while (activeWords > 0 && state[activeWords - 1] === 0) activeWords--;
    }
    return -1;
  }

  /**
   * Returns the first position up to `last` where a sample of the section's distinct tokens
   * matches, or -1. Repetitive sections are the slowest to search for, and have few distinct
   * tokens.
   */
  #firstCandidate(
    section: readonly number[],
    text: Uint8Array,
    from: number,
    last: number,
  ): number {
    const offsetOf = new Map<number, number>();
    for (let offset = section.length - 1; offset >= 0 && offsetOf.size < WORD_BITS; offset--) {
      if (!offsetOf.has(section[offset]!)) offsetOf.set(section[offset]!, offset);
    }
    const offsets = [...offsetOf.values()];
    for (let at = from; at <= last; at++) {
      if (offsets.every((offset) => this.#accepts(section[offset]!, text[at + offset]!))) return at;
    }
    return -1;
  }

  #maskOf(section: readonly number[], byte: number): Int32Array {
    const mask = new Int32Array(Math.ceil(section.length / WORD_BITS));
    for (let index = 0; index < section.length; index++) {
      if (this.#accepts(section[index]!, byte)) mask[index >>> 5]! |= 1 << (index & 31);
    }
    return mask;
  }

  /** Compiles the next token or run of stars. */
  #compileNext(): void {
    const { pattern } = this;
    let at = this.#compiled;
    const byte = pattern[at++]!;
    if (byte === STAR) {
      while (at < pattern.length && pattern[at] === STAR) at++;
      this.#stars.push(this.#tokens.length);
    } else if (byte === OPEN) {
      at = this.#compileClass(at);
    } else if (byte === QUESTION) {
      this.#tokens.push(ANY);
    } else {
      if (byte === BACKSLASH && at < pattern.length) at++;
      this.#tokens.push(this.#literalAt(at - 1));
    }
    this.#compiled = at;
  }

  /**
   * Compiles the character class that starts after a `[`, and returns the position after it. A
   * class that is not closed ends with the pattern.
   */
  #compileClass(start: number): number {
    const { pattern } = this;
    const isNegated = pattern[start] === CARET;
    const bits = new Array<number>(CLASS_WORDS).fill(0);
    let at = isNegated ? start + 1 : start;
    for (; at < pattern.length && pattern[at] !== CLOSE; at++) {
      const isEscaped = pattern[at] === BACKSLASH && at + 1 < pattern.length;
      if (isEscaped) at++;
      const one = this.#literalAt(at);
      if (!isEscaped && pattern[at + 1] === DASH && at + 2 < pattern.length) at += 2;
      const other = this.#literalAt(at);
      setBits(bits, Math.min(one, other), Math.max(one, other));
    }
    const name = latin1(pattern, start, at - start);
    this.#classes ??= new Map();
    if (!this.#classes.has(name)) {
      this.#classes.set(name, ANY + 1 + this.#classBits.length);
      for (const word of bits) this.#classBits.push(isNegated ? ~word : word);
    }
    this.#tokens.push(this.#classes.get(name)!);
    return at + 1;
  }

  #literalAt(index: number): number {
    const byte = this.pattern[index]!;
    return this.#ignoreCase ? lowerCase(byte) : byte;
  }
}

/** Sets the bits from `low` to `high`, both included. */
function setBits(words: number[], low: number, high: number): void {
  for (let word = low >>> 5; word <= high >>> 5; word++) {
    const first = Math.max(low - word * WORD_BITS, 0);
    const last = Math.min(high - word * WORD_BITS, 31);
    words[word]! |= (-1 << first) & (-1 >>> (31 - last));
  }
}

const lowerCase = (byte: number): number => (byte >= 65 && byte <= 90 ? byte + 32 : byte);
