// Reads compact JSON text, as compactJson() produces it. The text is known to be valid and has no
// whitespace, so a value is identified by the offset of its first byte.

import { fromLatin1, latin1 } from "../../base/latin1.ts";

/** The bytes of a value, from `start` up to but excluding `end`. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** The types that JSON.TYPE reports. An integer fits in 64 bits and has no fraction or exponent. */
export type JsonType = "object" | "array" | "string" | "integer" | "number" | "boolean" | "null";

export const QUOTE = 0x22;
export const COMMA = 0x2c;
export const COLON = 0x3a;
export const OPEN_ARRAY = 0x5b;
export const BACKSLASH = 0x5c;
export const CLOSE_ARRAY = 0x5d;
export const OPEN_OBJECT = 0x7b;
export const CLOSE_OBJECT = 0x7d;
export const LETTER_F = 0x66;
const LETTER_N = 0x6e;
export const LETTER_T = 0x74;

const MAX_INTEGER_BYTES = 20;

export const isOpening = (byte: number | undefined): boolean =>
  byte === OPEN_ARRAY || byte === OPEN_OBJECT;

export const isClosing = (byte: number | undefined): boolean =>
  byte === CLOSE_ARRAY || byte === CLOSE_OBJECT;

/** A number begins with a minus sign or a digit, which lie between these two characters. */
export const isNumberAt = (text: Uint8Array, start: number): boolean =>
  text[start]! > COMMA && text[start]! < COLON;

export function typeOf(text: Uint8Array, span: Span): JsonType {
  switch (text[span.start]) {
    case OPEN_OBJECT:
      return "object";
    case OPEN_ARRAY:
      return "array";
    case QUOTE:
      return "string";
    case LETTER_T:
    case LETTER_F:
      return "boolean";
    case LETTER_N:
      return "null";
    default:
      return integerOf(text, span) === undefined ? "number" : "integer";
  }
}

/** Returns the JSON text of a value, with one character per byte. */
export const sourceOf = (text: Uint8Array, { start, end }: Span): string =>
  latin1(text, start, end - start);

export const numberOf = (text: Uint8Array, span: Span): number => Number(sourceOf(text, span));

/** Returns the exact value of a number, or undefined if it is not a signed 64-bit integer. */
export function integerOf(text: Uint8Array, span: Span): bigint | undefined {
  if (span.end - span.start > MAX_INTEGER_BYTES) return undefined;
  const source = sourceOf(text, span);
  if (!/^-?\d+$/.test(source)) return undefined;
  const value = BigInt(source);
  return BigInt.asIntN(64, value) === value ? value : undefined;
}

/** Returns the UTF-8 bytes of a string. The result may be a view of `text`. */
export function stringBytes(text: Uint8Array, span: Span): Uint8Array {
  const content = text.subarray(span.start + 1, span.end - 1);
  // Compact text escapes only ASCII characters, so JSON.parse() leaves all other bytes unchanged.
  return content.includes(BACKSLASH) ? fromLatin1(JSON.parse(sourceOf(text, span))) : content;
}

/** Returns a double as JSON, with a fraction or an exponent so that it does not become an integer. */
export function doubleText(value: number): string {
  const text = Object.is(value, -0) ? "-0" : String(value).replace("e+", "e");
  return /[.e]/.test(text) ? text : `${text}.0`;
}

/** Returns the number of elements or members of the array or object at `start`. */
export function countChildren(text: Uint8Array, start: number): number {
  let count = 0;
  for (const child = new Children(text, start); child.next();) count++;
  return count;
}

/** Iterates over the values in an array or object. After next(), it is the span of a value. */
export class Children implements Span {
  readonly #text: Uint8Array;
  readonly #isObject: boolean;
  #end: number | undefined;
  /** The offset of the current member's name. In an array, it equals `start`. */
  nameStart = 0;
  start = 0;

  constructor(text: Uint8Array, container: number) {
    this.#text = text;
    this.#isObject = text[container] === OPEN_OBJECT;
    this.#end = isClosing(text[container + 1]) ? container + 1 : container;
  }

  /** The end is found on demand, so that a path does not scan the values that it enters. */
  get end(): number {
    return (this.#end ??= valueEnd(this.#text, this.start));
  }

  /** The name of the current member, including its quotes. */
  get name(): Span {
    return { start: this.nameStart, end: this.start - 1 };
  }

  /** Moves to the next value. Returns false after the last value. */
  next(): boolean {
    const { end } = this;
    if (isClosing(this.#text[end])) return false;
    this.nameStart = end + 1;
    this.start = (this.#isObject ? stringEnd(this.#text, end + 1) : end) + 1;
    this.#end = undefined;
    return true;
  }

  /** Moves to the member with a name, given as compact JSON. Returns false if there is none. */
  find(name: Uint8Array): boolean {
    while (this.next()) {
      let same = 0;
      while (same < name.length && this.#text[this.nameStart + same] === name[same]) same++;
      if (same === name.length) return true;
    }
    return false;
  }
}

/** Returns the offset after the value that begins at `start`. */
export function valueEnd(text: Uint8Array, start: number): number {
  const first = text[start];
  if (first === QUOTE) return stringEnd(text, start);
  if (isOpening(first)) return containerEnd(text, start);
  let at = start + 1;
  while (at < text.length && text[at] !== COMMA && !isClosing(text[at])) at++;
  return at;
}

/** Returns the offset after the string that begins at `start`. */
export function stringEnd(text: Uint8Array, start: number): number {
  let at = start + 1;
  while (at < text.length) {
    const byte = text[at++];
    if (byte === QUOTE) break;
    if (byte === BACKSLASH) at++;
  }
  return at;
}

function containerEnd(text: Uint8Array, start: number): number {
  let at = start + 1;
  for (let depth = 1; at < text.length;) {
    const byte = text[at++]!;
    if (byte === QUOTE) at = stringEnd(text, at - 1);
    else if (byte < OPEN_ARRAY) continue;
    else if (isOpening(byte)) depth++;
    else if (isClosing(byte) && --depth === 0) break;
  }
  return at;
}
