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

/**
 * The output starts as a copy of the input and only ever shrinks. Bytes are moved only after
 * something has been removed, so input that is already compact is just scanned.
 */
class Compactor {
  readonly #input: Uint8Array;
  readonly #output: Uint8Array<ArrayBuffer>;
  readonly #maxMembers: number;
  readonly #progress: Progress | undefined;
  /** The offset from which on the next report of progress is due. */
  #reportAt = REPORT_BYTES;
  #at = 0;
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
    if (this.#isAt(BYTE_ORDER_MARK)) this.#drop(BYTE_ORDER_MARK.length);
    this.#value(0);
    if (this.#nextToken() !== END) throw this.#invalid("trailing characters");
    const length = this.#flush();
    return length === this.#output.length ? this.#output : this.#output.subarray(0, length);
  }

  #report(): void {
    this.#reportAt = this.#at + REPORT_BYTES;
    this.#progress?.report();
  }

  #value(depth: number): void {
    if (this.#at >= this.#reportAt) this.#report();
    const first = this.#nextToken();
    if (first === MINUS || isDigit(first)) this.#number();
    else if (first === QUOTE) this.#string();
    else if (first === OPEN_OBJECT) this.#object(depth + 1);
    else if (first === OPEN_ARRAY) this.#array(depth + 1);
    else if (first === LETTER_T) this.#word("true");
    else if (first === LETTER_F) this.#word("false");
    else this.#word("null");
  }

  #array(depth: number): void {
    if (depth > MAX_DOCUMENT_DEPTH) throw documentTooDeep();
    this.#at++;
    if (this.#accept(CLOSE_ARRAY)) return;
    do this.#value(depth);
    while (this.#accept(COMMA));
    if (!this.#accept(CLOSE_ARRAY)) throw this.#invalid("expected ',' or ']'");
  }

  #object(depth: number): void {
    if (depth > MAX_DOCUMENT_DEPTH) throw documentTooDeep();
    const start = this.#flush();
    this.#at++;
    if (this.#accept(CLOSE_OBJECT)) return;
    const names: number[] = [];
    do {
      if (this.#nextToken() !== QUOTE) throw this.#invalid("expected a name in double quotes");
      if (names.push(this.#flush()) > this.#maxMembers) throw tooManyMembers(this.#maxMembers);
      this.#string();
      if (!this.#accept(COLON)) throw this.#invalid("expected ':'");
      this.#value(depth);
    } while (this.#accept(COMMA));
    if (!this.#accept(CLOSE_OBJECT)) throw this.#invalid("expected ',' or '}'");
    const end = this.#flush();
    if (!hasRepeatedName(this.#output, names, this.#progress)) return;
    this.#written = start;
    this.#write(withoutRepeatedNames(this.#output, names, end, this.#progress));
  }

  #word(word: string): void {
    if (!this.#isAt(word)) throw this.#invalid("expected value");
    this.#at += word.length;
  }

  #number(): void {
    const start = this.#at;
    if (this.#peek() === MINUS) this.#at++;
    if (this.#peek() === ZERO) this.#at++;
    else this.#digits();
    if (this.#peek() === POINT) {
      this.#at++;
      this.#digits();
    }
    let mayOverflow = this.#at - start > ALWAYS_FINITE_BYTES;
    const next = this.#peek();
    if (next === LETTER_E || next === CAPITAL_E) {
      const sign = this.#peek(1);
      this.#at += sign === PLUS || sign === MINUS ? 2 : 1;
      this.#digits();
      mayOverflow ||= sign !== MINUS;
    }
    if (mayOverflow && !Number.isFinite(Number(latin1(this.#input, start, this.#at - start)))) {
      this.#at = start;
      throw this.#invalid("number out of range");
    }
  }

  #digits(): void {
    const input = this.#input;
    let at = this.#at;
    while (at < input.length && isDigit(input[at]!)) at++;
    if (at === this.#at) throw this.#invalid("expected a digit");
    this.#at = at;
  }

  #string(): void {
    const input = this.#input;
    this.#at++;
    for (;;) {
      let at = this.#at;
      const end = Math.min(input.length, this.#reportAt);
      while (at < end && isPlain(input[at]!)) at++;
      this.#at = at;
      if (at >= this.#reportAt) {
        this.#report();
        continue;
      }
      const byte = this.#peek();
      if (byte === QUOTE) break;
      if (byte === BACKSLASH) this.#escape();
      else if (byte >= FIRST_NON_ASCII) this.#multibyteCharacter(byte);
      else if (byte === END) throw this.#invalid("expected a closing quote");
      else throw this.#invalid("unescaped control character in a string");
    }
    this.#at++;
  }

  /** Checks a UTF-8 sequence against table 3-7 of the Unicode standard. */
  #multibyteCharacter(first: number): void {
    const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    const lowest = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
    const highest = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
    const second = this.#peek(1);
    let isValid = first >= 0xc2 && first <= 0xf4 && second >= lowest && second <= highest;
    for (let i = 2; i < length; i++) isValid &&= (this.#peek(i) & 0xc0) === 0x80;
    if (!isValid) throw this.#invalid("invalid UTF-8");
    this.#at += length;
  }

  #escape(): void {
    const letter = this.#peek(1);
    if (letter === LETTER_U) this.#unicodeEscape();
    else if (letter === SLASH) this.#drop(1);
    else if ('"\\bfnrt'.includes(String.fromCharCode(letter))) this.#at += 2;
    else throw this.#invalid("invalid escape");
  }

  #unicodeEscape(): void {
    let code = this.#codeUnit();
    if (code >= 0xd800 && code <= 0xdfff) {
      const low = code < 0xdc00 && this.#isAt("\\u") ? this.#codeUnit() : 0;
      if (low < 0xdc00 || low > 0xdfff) throw this.#invalid("lone surrogate in a \\u escape");
      code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
    }
    if (code >= FIRST_NON_ASCII) this.#writeUtf8(code);
    else this.#write(fromLatin1(JSON.stringify(String.fromCharCode(code)).slice(1, -1)));
  }

  /** Removes a \uXXXX escape, and returns its value. */
  #codeUnit(): number {
    let code = 0;
    for (let i = 2; i < UNICODE_ESCAPE_BYTES; i++) {
      code = code * 16 + Number.parseInt(String.fromCharCode(this.#peek(i)), 16);
    }
    if (Number.isNaN(code)) throw this.#invalid("invalid escape");
    this.#drop(UNICODE_ESCAPE_BYTES);
    return code;
  }

  #writeUtf8(code: number): void {
    const length = code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    let shift = (length - 1) * 6;
    this.#output[this.#written++] = (0xff00 >> length) | (code >> shift);
    while ((shift -= 6) >= 0) this.#output[this.#written++] = 0x80 | ((code >> shift) & 0x3f);
  }

  #peek(ahead = 0): number {
    const at = this.#at + ahead;
    return at < this.#input.length ? this.#input[at]! : END;
  }

  #isAt(word: string): boolean {
    for (let i = 0; i < word.length; i++) if (this.#peek(i) !== word.charCodeAt(i)) return false;
    return true;
  }

  /** Removes whitespace, and returns the byte after it. */
  #nextToken(): number {
    const byte = this.#peek();
    if (byte > SPACE) return byte;
    let length = 0;
    while (isWhitespace(this.#peek(length))) length++;
    this.#drop(length);
    return this.#peek();
  }

  #accept(token: number): boolean {
    if (this.#nextToken() !== token) return false;
    this.#at++;
    return true;
  }

  /** Skips input without writing it to the output. */
  #drop(length: number): void {
    this.#flush();
    this.#flushed = this.#at += length;
  }

  #write(bytes: Uint8Array): void {
    this.#output.set(bytes, this.#written);
    this.#written += bytes.length;
  }

  /** Moves the scanned input to its place in the output. Returns the length of the output. */
  #flush(): number {
    const length = this.#at - this.#flushed;
    if (length > 0 && this.#written !== this.#flushed) {
      this.#output.copyWithin(this.#written, this.#flushed, this.#at);
    }
    this.#flushed = this.#at;
    return (this.#written += length);
  }

  #invalid(problem: string): CommandError {
    const before = this.#input.subarray(0, this.#at);
    let line = 1;
    for (let at = 0; at < before.length; at++) if (before[at] === LINE_FEED) line++;
    const column = before.length - before.lastIndexOf(LINE_FEED);
    const hint = this.#at === 0 ? `. A JSON string needs double quotes, as in '"text"'` : "";
    return new CommandError(`ERR invalid JSON: ${problem} at line ${line} column ${column}${hint}`);
  }
}

const isDigit = (byte: number): boolean => byte >= ZERO && byte <= NINE;

const isWhitespace = (byte: number): boolean =>
  byte === SPACE || byte === LINE_FEED || byte === CARRIAGE_RETURN || byte === TAB;

/** Returns true if a byte of a string needs no further checks. */
const isPlain = (byte: number): boolean =>
  byte >= SPACE && byte < FIRST_NON_ASCII && byte !== QUOTE && byte !== BACKSLASH;
