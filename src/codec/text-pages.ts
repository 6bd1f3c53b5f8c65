/**
 * Decodes the strings of RESP input. A call of TextDecoder costs as much as decoding a kilobyte, so
 * short strings are slices of a page of input that is decoded at once.
 */

import { decodeUtf8 } from "../base/utf8.ts";
import { decodeText } from "./resp-build.ts";

/** A slice keeps its page in memory, so pages are small. */
const PAGE_BYTES = 4096;
/** A string that would take a larger share of a page does not start one. */
const MAX_SHARE = 1 / 4;
const CR = 13;

export class TextPages {
  readonly #bytes: Uint8Array;
  readonly #pageBytes: number;
  #page = "";
  /** The offset in the input at which the page ends, or 0 if there is no page. */
  #pageEnd = 0;
  /** The next string's offset in the input minus its index in the page. */
  #shift = 0;
  /** True if each byte of the page has become one character. */
  #isSingleByte = true;

  /** `expectedBytes` estimates the part of the input that has the strings, if it is not all of it. */
  constructor(bytes: Uint8Array, expectedBytes = PAGE_BYTES) {
    this.#bytes = bytes;
    this.#pageBytes = Math.min(expectedBytes, PAGE_BYTES);
  }

  /** Decodes a string that a CRLF follows. The input since the last string must be ASCII. */
  text(offset: number, length: number): string {
    const end = offset + length;
    if (end >= this.#pageEnd) {
      const isLast = end + 2 === this.#bytes.length;
      if (isLast || length > this.#pageBytes * MAX_SHARE)
        return decodeText(this.#bytes, offset, length);
      this.#decodePage(offset);
    }
    const start = offset - this.#shift;
    return this.#page.slice(start, this.#isSingleByte ? start + length : this.#endOf(offset, end));
  }

  /** Discards the page, so that any bytes may precede the next string. */
  reset(): void {
    this.#pageEnd = 0;
  }

  #decodePage(offset: number): void {
    this.#pageEnd = Math.min(offset + this.#pageBytes, this.#bytes.length);
    this.#page = decodeUtf8(this.#bytes.subarray(offset, this.#pageEnd));
    this.#shift = offset;
    this.#isSingleByte = this.#page.length === this.#pageEnd - offset;
  }

  /**
   * Returns the index at which a string ends in a page with multi-byte characters. A CR follows the
   * string, and each CR of the input is a CR in the page, even after invalid UTF-8.
   */
  #endOf(offset: number, end: number): number {
    let index = this.#page.indexOf("\r", offset - this.#shift);
    if (index === end - this.#shift) return index;
    const bytes = this.#bytes;
    for (let at = bytes.indexOf(CR, offset); at < end; at = bytes.indexOf(CR, at + 1)) {
      index = this.#page.indexOf("\r", index + 1);
    }
    this.#shift = end - index;
    return index;
  }
}
