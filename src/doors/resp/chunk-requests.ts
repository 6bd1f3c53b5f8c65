// Splits input that the fast paths have accepted into its requests. The input is known to be valid,
// but may be cut off, and may lack the ends of long words. Values are skipped rather than copied.

import { latin1 } from "../../base/latin1.ts";
import {
  loggedWords,
  MAX_LOGGED_WORD_BYTES,
  MAX_LOGGED_WORDS,
} from "../../server/latency/logged-words.ts";

/** The position of a request or a word in the input. `end` may be beyond a cut. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

const [LF, SPACE, STAR, MINUS, ZERO] = [10, 32, 42, 45, 48];
const CASE_BIT = 32;
const MAX_CACHED_NAMES = 8;
/** spansToLog() includes words of up to this size whole, which is cheaper than shortening them. */
export const MAX_WHOLE_WORD_BYTES = 1024;

/** A part of the input, or only the length of a part that was left out. */
export type ChunkPart = ArrayLike<number>;

export class ChunkRequests {
  readonly #parts: readonly ChunkPart[];
  readonly #length: number;
  /** The first part, which is usually the only one, and the number of its bytes to read. */
  readonly #first: ChunkPart | undefined;
  readonly #firstLength: number;
  /** The results of nameOf(). A pipeline repeats a few names, and decoding them is slow. */
  readonly #names: string[] = [];
  /** The part that was read last, and the offset of its first byte. */
  #part = 0;
  #partStart = 0;
  /** The offset up to which the current request has been parsed. */
  #at = 0;

  /** Reads the first `length` bytes of `parts`. */
  constructor(parts: readonly ChunkPart[], length: number) {
    this.#parts = parts;
    this.#length = length;
    this.#first = parts[0];
    this.#firstLength = Math.min(length, parts[0]?.length ?? 0);
  }

  /** Returns the requests, except empty ones. */
  list(): Span[] {
    const requests: Span[] = [];
    for (let start = 0; start < this.#length; start = this.#at) {
      if (this.#parse(start, [], 0) > 0) requests.push({ start, end: this.#at });
    }
    return requests;
  }

  /**
   * Returns the spans of the input that the other methods need, which exclude the ends of long words.
   * Once the spans have `limitBytes`, they end after the logged words of the current request.
   */
  spansToLog(limitBytes: number): Span[] {
    const spans: Span[] = [];
    let start = 0;
    let limit = limitBytes;
    for (this.#at = 0; this.#at < this.#length && this.#at < limit;) {
      const isInline = this.#byte(this.#at) !== STAR;
      if (isInline) this.#parseInline([], 0);
      const count = isInline ? 0 : this.#number();
      for (
        let index = 0;
        index < count && (index < MAX_LOGGED_WORDS || this.#at < limit);
        index++
      ) {
        const size = this.#number();
        if (size > MAX_WHOLE_WORD_BYTES && this.#at + size <= this.#length) {
          spans.push({ start, end: this.#at + MAX_LOGGED_WORD_BYTES });
          start = this.#at + size;
          limit += size - MAX_LOGGED_WORD_BYTES;
        }
        this.#at += size + 2;
      }
    }
    spans.push({ start, end: Math.min(this.#at, this.#length) });
    return spans;
  }

  /** Returns the command name of a request in lower case, or with index 1 its subcommand. */
  nameOf({ start }: Span, index = 0): string {
    const words: Span[] = [];
    this.#parse(start, words, index + 1);
    const word = words[index];
    if (word === undefined) return "";
    for (const name of this.#names) if (this.#spells(word, name)) return name;
    const name = latin1(this.#head(word)).toLowerCase();
    if (this.#names.length < MAX_CACHED_NAMES) this.#names.push(name);
    return name;
  }

  #spells({ start, end }: Span, name: string): boolean {
    if (end - start !== name.length) return false;
    let at = start;
    while (at < end && (this.#byte(at) | CASE_BIT) === (name.charCodeAt(at - start) | CASE_BIT))
      at++;
    return at === end;
  }

  /** Returns a request as the command logs show it. */
  wordsOf({ start }: Span): string[] {
    const words: Span[] = [];
    const length = this.#parse(start, words, MAX_LOGGED_WORDS);
    const size = (index: number) => words[index]!.end - words[index]!.start;
    return loggedWords({ length, size, view: (index) => this.#head(words[index]!) }, words.length);
  }

  /** Parses a request, adds up to `most` of its words to `words`, and returns its word count. */
  #parse(start: number, words: Span[], most: number): number {
    this.#at = start;
    if (this.#byte(start) !== STAR) return this.#parseInline(words, most);
    const count = this.#number();
    for (let index = 0; index < count; index++) {
      const size = this.#number();
      if (this.#at >= this.#length) break;
      if (index < most) words.push({ start: this.#at, end: this.#at + size });
      this.#at += size + 2;
    }
    return count;
  }

  /** Splits an inline request at spaces. Quotes are shown as the client sent them. */
  #parseInline(words: Span[], most: number): number {
    let count = 0;
    for (let byte = SPACE; byte !== LF; this.#at++) {
      const start = this.#at;
      for (byte = this.#byte(start); byte > SPACE;) byte = this.#byte(++this.#at);
      if (this.#at !== start && count++ < most) words.push({ start, end: this.#at });
    }
    return count;
  }

  /** Parses a line such as "$12\r\n". A negative number is returned as 0. */
  #number(): number {
    const first = this.#first!;
    const firstLength = this.#firstLength;
    let at = this.#at + 1;
    let isNegative = false;
    let value = 0;
    // A call of #byte() for each byte is slow until the JIT compiler has inlined it.
    for (let byte = 0; byte !== LF; at++) {
      byte = at < firstLength ? first[at]! : this.#laterByte(at);
      if (byte >= ZERO) value = value * 10 + byte - ZERO;
      else if (byte === MINUS) isNegative = true;
    }
    this.#at = at;
    return isNegative ? 0 : value;
  }

  #head({ start, end }: Span): Uint8Array {
    const length = Math.min(end - start, this.#length - start, MAX_LOGGED_WORD_BYTES);
    const head = new Uint8Array(length);
    for (let index = 0; index < length; index++) head[index] = this.#byte(start + index);
    return head;
  }

  /** Returns the byte at an offset. Beyond the input it returns LF, which ends every loop. */
  #byte(offset: number): number {
    return offset < this.#firstLength ? this.#first![offset]! : this.#laterByte(offset);
  }

  #laterByte(offset: number): number {
    if (offset >= this.#length) return LF;
    const parts = this.#parts;
    while (offset < this.#partStart) this.#partStart -= parts[--this.#part]!.length;
    while (offset >= this.#partStart + parts[this.#part]!.length) {
      this.#partStart += parts[this.#part++]!.length;
    }
    return parts[this.#part]![offset - this.#partStart]!;
  }
}
