// Encodes a long string as JSON while it arrives. It works on slices of bytes, because one long
// JavaScript string takes several times the memory and the time, for which other clients would wait.

import { encodeBase64 } from "../../base/base64.ts";
import type { StringParts } from "../../client/reply-reader.ts";
import { WrittenReply } from "./written-reply.ts";

/** The input is encoded in slices of this size. Base64 needs a multiple of 3. */
const SLICE_BYTES = 3 * 22 * 1024;

const TEXT = new TextEncoder();
const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });
const BACKSLASH = 0x5c;
const LETTER_U = 0x75;
const ZERO = 0x30;
const HEX_DIGITS = TEXT.encode("0123456789abcdef");
/** The character that JSON.stringify() writes after a backslash for each byte, or 0 if it writes none. */
const ESCAPE_LETTERS = Uint8Array.from({ length: 256 }, (_, byte) => {
  const json = JSON.stringify(String.fromCharCode(byte));
  return json[1] === "\\" ? json.charCodeAt(2) : 0;
});
/** A control character becomes \u00XX. */
const MAX_ESCAPE_BYTES = 6;

export class LongJsonString implements StringParts<WrittenReply> {
  readonly #written: WrittenReply;
  readonly #isBase64: boolean;
  readonly #slice = new Uint8Array(SLICE_BYTES);
  readonly #scratch: Uint8Array;
  #length = 0;

  /** A result that is longer than `mostBytes` is counted but not stored. */
  constructor(isBase64: boolean, mostBytes: number) {
    this.#isBase64 = isBase64;
    this.#scratch = new Uint8Array(isBase64 ? 0 : MAX_ESCAPE_BYTES * SLICE_BYTES);
    this.#written = new WrittenReply(mostBytes);
    this.#written.add('"');
  }

  add(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, at + SLICE_BYTES - this.#length);
      this.#slice.set(part, this.#length);
      this.#length += part.length;
      at += part.length;
      if (this.#length !== SLICE_BYTES) return;
      this.#encode(this.#isBase64 ? SLICE_BYTES : lastCharacterAt(this.#slice));
    }
  }

  end(): WrittenReply {
    this.#encode(this.#length);
    this.#written.add('"');
    return this.#written;
  }

  #encode(end: number): void {
    const bytes = this.#slice.subarray(0, end);
    this.#written.add(
      this.#isBase64 ? TEXT.encode(encodeBase64(bytes)) : jsonText(bytes, this.#scratch),
    );
    this.#slice.copyWithin(0, end, this.#length);
    this.#length -= end;
  }
}

/** Returns the offset at which `bytes` can be cut without splitting a UTF-8 character. */
function lastCharacterAt(bytes: Uint8Array): number {
  for (let at = bytes.length - 1; at > bytes.length - 4; at--) {
    if (bytes[at]! >= 0xc0) return at;
  }
  return bytes.length;
}

/** Returns the contents of a JSON string, in which invalid UTF-8 has become U+FFFD. */
function jsonText(bytes: Uint8Array, scratch: Uint8Array): Uint8Array {
  if (isPlainAscii(bytes)) return bytes.slice();
  const text = UTF8.decode(bytes);
  return escaped(text.includes("\ufffd") ? TEXT.encode(text) : bytes, scratch);
}

/**
 * Returns true if no byte is below 0x20, above 0x7f, a quote or a backslash. It tests four bytes at
 * a time, so `bytes` must start at a multiple of 4 in its buffer.
 */
function isPlainAscii(bytes: Uint8Array): boolean {
  if (bytes.length % 4 !== 0) return false;
  const words = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.length >>> 2);
  for (let at = 0; at < words.length; at++) {
    const word = words[at]!;
    // Each subtraction sets the high bit of a byte that is below the subtrahend.
    const quotes = (word ^ 0x22222222) - 0x01010101;
    const backslashes = (word ^ 0x5c5c5c5c) - 0x01010101;
    if (((word | (word - 0x20202020) | quotes | backslashes) & 0x80808080) !== 0) return false;
  }
  return true;
}

/** Returns a copy of UTF-8 text with the escapes of a JSON string. `scratch` must hold the result. */
function escaped(bytes: Uint8Array, scratch: Uint8Array): Uint8Array {
  const letters = ESCAPE_LETTERS;
  let to = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]!;
    const letter = letters[byte]!;
    if (letter === 0) {
      scratch[to++] = byte;
      continue;
    }
    scratch[to++] = BACKSLASH;
    scratch[to++] = letter;
    if (letter !== LETTER_U) continue;
    scratch[to++] = ZERO;
    scratch[to++] = ZERO;
    scratch[to++] = ZERO + (byte >>> 4);
    scratch[to++] = HEX_DIGITS[byte & 15]!;
  }
  return scratch.slice(0, to);
}
