// Validates JSON (RFC 8259) and converts it to the compact text that is stored:
//
// - There is no whitespace outside strings.
// - Strings escape only quotes, backslashes and control characters, as JSON.stringify() does. Equal
//   strings therefore have equal bytes.
// - An object has each name once. A repeated name has its first position and its last value.
// - Numbers and the order of names are unchanged.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { Progress } from "../../base/progress.ts";
import { CommandError } from "../command.ts";
import {
  documentTooDeep,
  documentTooLarge,
  MAX_DOCUMENT_BYTES,
  MAX_DOCUMENT_DEPTH,
  maxMembers,
  tooManyMembers,
} from "./limits.ts";
import { hasRepeatedName, withoutRepeatedNames } from "./members.ts";
import {
  BACKSLASH,
  CLOSE_ARRAY,
  CLOSE_OBJECT,
  COLON,
  COMMA,
  LETTER_F,
  LETTER_T,
  OPEN_ARRAY,
  OPEN_OBJECT,
  QUOTE,
} from "./text.ts";

/**
 * Returns the compact text of a JSON value, in new memory. Throws CommandError if the input is
 * invalid or exceeds a limit. `workBytes` is EmbeddedStore.workBytes.
 */
export function compactJson(
  input: Uint8Array,
  workBytes = Number.POSITIVE_INFINITY,
  progress?: Progress,
): Uint8Array<ArrayBuffer> {
  if (input.length > MAX_DOCUMENT_BYTES) throw documentTooLarge();
  if (input.length > REPORT_BYTES) progress?.report(input.length);
  return new Compactor(input, maxMembers(workBytes), progress).document();
}

const BYTE_ORDER_MARK = "\xef\xbb\xbf";
const TAB = 0x09;
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const SPACE = 0x20;
const PLUS = 0x2b;
const MINUS = 0x2d;
const POINT = 0x2e;
const SLASH = 0x2f;
const ZERO = 0x30;
const NINE = 0x39;
const CAPITAL_E = 0x45;
const LETTER_E = 0x65;
const LETTER_U = 0x75;
const FIRST_NON_ASCII = 0x80;
/** The result of reading past the end of the input. */
const END = -1;
/** A number of this length without a positive exponent is within the range of a double. */
const ALWAYS_FINITE_BYTES = 308;
const UNICODE_ESCAPE_BYTES = 6;
const REPORT_BYTES = 64 * 1024;
/** Up to this length, a loop moves bytes faster than copyWithin(). */
const MAX_LOOP_BYTES = 32;
/** Has a 1 for each byte of a string that needs no further checks. */
const IS_PLAIN = Uint8Array.from({ length: 256 }, (_, byte) =>
  Number(byte >= SPACE && byte < FIRST_NON_ASCII && byte !== QUOTE && byte !== BACKSLASH),
);

/**
 * The output starts as a copy of the input and only ever shrinks. Bytes are moved only after
 * something has been removed, so input that is already compact is just scanned.
 *
 * The methods that read a piece of JSON take its offset in the input, and return the offset after it.
 */
class Compactor {
  readonly #input: Uint8Array;
  readonly #output: Uint8Array<ArrayBuffer>;
  readonly #maxMembers: number;
  readonly #progress: Progress | undefined;
  /** The offset from which on the next report of progress is due. */
  #reportAt = REPORT_BYTES;
  /** The input before `#flushed` has become the first `#written` bytes of the output. */
  #flushed = 0;
  #written = 0;

  constructor(input: Uint8Array, maxMembers: number, progress: Progress | undefined) {
    this.#progress = progress;
    this.#maxMembers = maxMembers;
    this.#input = input;
    this.#output = new Uint8Array(input);
  }

  document(): Uint8Array<ArrayBuffer> {
    const input = this.#input;
    const start = isAt(input, 0, BYTE_ORDER_MARK) ? this.#drop(0, BYTE_ORDER_MARK.length) : 0;
    const end = this.#value(start, 0);
    if (end < input.length) throw this.#invalid(end, "trailing characters");
    const length = this.#flush(end);
    return length === this.#output.length ? this.#output : this.#output.subarray(0, length);
  }

  #report(at: number): void {
    this.#reportAt = at + REPORT_BYTES;
    this.#progress?.report();
  }

  /** Reads a value, and the whitespace before and after it. */
  #value(from: number, depth: number): number {
    if (from >= this.#reportAt) this.#report(from);
    const input = this.#input;
    let at = from;
    if (input[at]! <= SPACE) at = this.#whitespace(at);
    const first = input[at] ?? END;
    if (first === QUOTE) at = this.#string(at);
    else if (first === MINUS || isDigit(first)) at = this.#number(at);
    else if (first === OPEN_OBJECT) at = this.#object(at, depth + 1);
    else if (first === OPEN_ARRAY) at = this.#array(at, depth + 1);
    else at = this.#word(at, first === LETTER_T ? "true" : first === LETTER_F ? "false" : "null");
    return at < input.length && input[at]! <= SPACE ? this.#whitespace(at) : at;
  }

  #array(start: number, depth: number): number {
    if (depth > MAX_DOCUMENT_DEPTH) throw documentTooDeep();
    const input = this.#input;
    let at = this.#whitespace(start + 1);
    if (input[at] === CLOSE_ARRAY) return at + 1;
    at = this.#value(at, depth);
    while (input[at] === COMMA) at = this.#value(at + 1, depth);
    if (input[at] !== CLOSE_ARRAY) throw this.#invalid(at, "expected ',' or ']'");
    return at + 1;
  }

  #object(start: number, depth: number): number {
    if (depth > MAX_DOCUMENT_DEPTH) throw documentTooDeep();
    const input = this.#input;
    const outputStart = this.#outputOffset(start);
    let at = this.#whitespace(start + 1);
    if (input[at] === CLOSE_OBJECT) return at + 1;
    const names: number[] = [];
    for (;;) {
      if (input[at] !== QUOTE) throw this.#invalid(at, "expected a name in double quotes");
      if (names.length >= this.#maxMembers) throw tooManyMembers(this.#maxMembers);
      names.push(this.#outputOffset(at));
      at = this.#string(at);
      if (input[at]! <= SPACE) at = this.#whitespace(at);
      if (input[at] !== COLON) throw this.#invalid(at, "expected ':'");
      at = this.#value(at + 1, depth);
      if (input[at] !== COMMA) break;
      if (input[++at]! <= SPACE) at = this.#whitespace(at);
    }
    if (input[at] !== CLOSE_OBJECT) throw this.#invalid(at, "expected ',' or '}'");
    const outputEnd = this.#flush(at + 1);
    if (hasRepeatedName(this.#output, names, this.#progress)) {
      this.#written = outputStart;
      this.#write(withoutRepeatedNames(this.#output, names, outputEnd, this.#progress));
    }
    return at + 1;
  }

  #word(at: number, word: string): number {
    if (!isAt(this.#input, at, word)) throw this.#invalid(at, "expected value");
    return at + word.length;
  }

  #number(start: number): number {
    const input = this.#input;
    let at = input[start] === MINUS ? start + 1 : start;
    at = input[at] === ZERO ? at + 1 : this.#digits(at);
    if (input[at] === POINT) at = this.#digits(at + 1);
    let mayOverflow = at - start > ALWAYS_FINITE_BYTES;
    const next = input[at];
    if (next === LETTER_E || next === CAPITAL_E) {
      const sign = byteAt(input, at + 1);
      at = this.#digits(at + (sign === PLUS || sign === MINUS ? 2 : 1));
      mayOverflow ||= sign !== MINUS;
    }
    if (mayOverflow && !Number.isFinite(Number(latin1(input, start, at - start)))) {
      throw this.#invalid(start, "number out of range");
    }
    return at;
  }

  #digits(start: number): number {
    const input = this.#input;
    let at = start;
    while (at < input.length && isDigit(input[at]!)) at++;
    if (at === start) throw this.#invalid(at, "expected a digit");
    return at;
  }

  #string(start: number): number {
    const input = this.#input;
    for (let at = start + 1; ;) {
      const end = Math.min(input.length, this.#reportAt);
      while (at < end && IS_PLAIN[input[at]!] === 1) at++;
      if (at >= this.#reportAt) {
        this.#report(at);
        continue;
      }
      if (input[at] === QUOTE) return at + 1;
      const byte = byteAt(input, at);
      if (byte === BACKSLASH) at = this.#escape(at);
      else if (byte >= FIRST_NON_ASCII) at = this.#multibyteCharacter(at, byte);
      else if (byte === END) throw this.#invalid(at, "expected a closing quote");
      else throw this.#invalid(at, "unescaped control character in a string");
    }
  }

  /** Checks a UTF-8 sequence against table 3-7 of the Unicode standard. */
  #multibyteCharacter(at: number, first: number): number {
    const input = this.#input;
    const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    const lowest = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
    const highest = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
    const second = byteAt(input, at + 1);
    let isValid = first >= 0xc2 && first <= 0xf4 && second >= lowest && second <= highest;
    for (let i = 2; i < length; i++) isValid &&= (byteAt(input, at + i) & 0xc0) === 0x80;
    if (!isValid) throw this.#invalid(at, "invalid UTF-8");
    return at + length;
  }

  #escape(at: number): number {
    const letter = byteAt(this.#input, at + 1);
    if (letter === LETTER_U) return this.#unicodeEscape(at);
    if (letter === SLASH) return this.#drop(at, 1);
    if ('"\\bfnrt'.includes(String.fromCharCode(letter))) return at + 2;
    throw this.#invalid(at, "invalid escape");
  }

  #unicodeEscape(start: number): number {
    let code = this.#codeUnit(start);
    let end = start + UNICODE_ESCAPE_BYTES;
    if (code >= 0xd800 && code <= 0xdfff) {
      const isPair = code < 0xdc00 && isAt(this.#input, end, "\\u");
      const low = isPair ? this.#codeUnit(end) : 0;
      if (isPair) end += UNICODE_ESCAPE_BYTES;
      if (low < 0xdc00 || low > 0xdfff) throw this.#invalid(end, "lone surrogate in a \\u escape");
      code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
    }
    this.#drop(start, end - start);
    if (code >= FIRST_NON_ASCII) this.#writeUtf8(code);
    else this.#write(fromLatin1(JSON.stringify(String.fromCharCode(code)).slice(1, -1)));
    return end;
  }

  /** Returns the value of a \uXXXX escape. */
  #codeUnit(at: number): number {
    let code = 0;
    for (let i = 2; i < UNICODE_ESCAPE_BYTES; i++) {
      code = code * 16 + Number.parseInt(String.fromCharCode(byteAt(this.#input, at + i)), 16);
    }
    if (Number.isNaN(code)) throw this.#invalid(at, "invalid escape");
    return code;
  }

  #writeUtf8(code: number): void {
    const length = code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    let shift = (length - 1) * 6;
    this.#output[this.#written++] = (0xff00 >> length) | (code >> shift);
    while ((shift -= 6) >= 0) this.#output[this.#written++] = 0x80 | ((code >> shift) & 0x3f);
  }

  /** Removes any whitespace. */
  #whitespace(start: number): number {
    const input = this.#input;
    let at = start;
    while (isWhitespace(byteAt(input, at))) at++;
    return at === start ? at : this.#drop(start, at - start);
  }

  /** Skips input without writing it to the output. */
  #drop(at: number, length: number): number {
    this.#flush(at);
    return (this.#flushed = at + length);
  }

  #write(bytes: Uint8Array): void {
    this.#output.set(bytes, this.#written);
    this.#written += bytes.length;
  }

  /** Returns the offset in the output of a byte of the input that has not been flushed. */
  #outputOffset(at: number): number {
    return this.#written + at - this.#flushed;
  }

  /** Moves the input before `end` to its place in the output. Returns the length of the output. */
  #flush(end: number): number {
    const output = this.#output;
    const from = this.#flushed;
    const to = this.#written;
    const length = end - from;
    if (to !== from) {
      if (length > MAX_LOOP_BYTES) output.copyWithin(to, from, end);
      else for (let i = 0; i < length; i++) output[to + i] = output[from + i]!;
    }
    this.#flushed = end;
    return (this.#written = to + length);
  }

  #invalid(offset: number, problem: string): CommandError {
    const before = this.#input.subarray(0, offset);
    let line = 1;
    for (let at = 0; at < before.length; at++) if (before[at] === LINE_FEED) line++;
    const column = before.length - before.lastIndexOf(LINE_FEED);
    const hint = offset === 0 ? `. A JSON string needs double quotes, as in '"text"'` : "";
    return new CommandError(`ERR invalid JSON: ${problem} at line ${line} column ${column}${hint}`);
  }
}

const byteAt = (input: Uint8Array, at: number): number => (at < input.length ? input[at]! : END);

function isAt(input: Uint8Array, at: number, word: string): boolean {
  for (let i = 0; i < word.length; i++) {
    if (input[at + i] !== word.charCodeAt(i)) return false;
  }
  return true;
}

const isDigit = (byte: number): boolean => byte >= ZERO && byte <= NINE;

const isWhitespace = (byte: number): boolean =>
  byte === SPACE || byte === LINE_FEED || byte === CARRIAGE_RETURN || byte === TAB;
