// Splits text into words. Documents and queries use the same separators.

import type { ByteString } from "../definition.ts";
import { foldCase } from "./unicode.ts";

const BACKSLASH = 0x5c;

const SEPARATORS: readonly boolean[] = Array.from(
  { length: 256 },
  (_, byte) => byte < 0x80 && !/[\w\\]/.test(String.fromCharCode(byte)),
);

/** Returns true for ASCII white space, control characters and punctuation, except `_` and `\`. */
export const isSeparator = (byte: number): boolean => SEPARATORS[byte]!;

/**
 * Reads the words of a text in lower case. A backslash makes the next character part of the word,
 * so `e\-mail` is the single word `e-mail`.
 */
export class WordScanner {
  readonly #text: ByteString;
  #at = 0;

  constructor(text: ByteString) {
    this.#text = text;
  }

  /** Returns the next word, or undefined at the end of the text. */
  next(): ByteString | undefined {
    const text = this.#text;
    let at = this.#at;
    while (at < text.length && isSeparator(text.charCodeAt(at))) at++;
    const start = at;
    let hasEscapes = false;
    for (; at < text.length; at++) {
      const byte = text.charCodeAt(at);
      if (isSeparator(byte)) break;
      if (byte === BACKSLASH) {
        hasEscapes = true;
        at++;
      }
    }
    this.#at = at;
    const written = text.slice(start, at);
    const word = hasEscapes ? written.replace(/\\(.?)/gs, "$1") : written;
    return word === "" ? undefined : foldCase(word);
  }
}
