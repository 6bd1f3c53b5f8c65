// Finds the ends and the command names of requests, which may be inline commands.

import { latin1 } from "../../base/latin1.ts";

const [LF, CR, SPACE, DOLLAR, STAR, ZERO] = [10, 13, 32, 36, 42, 48];
const CASE_BIT = 32;
const MAX_DIGITS = 9;
const MAX_NAME_BYTES = 32;

export class RequestWalker {
  /** The number of words in the last request that was not inline. */
  words = 0;
  readonly #bytes: Uint8Array;
  readonly #maxBulkBytes: number;
  /** The offset after the line of the last number. */
  #at = 0;
  /** The position of the last request's name, and of the last name that isNamed() has accepted. */
  #nameAt = 0;
  #nameLength = 0;
  #acceptedAt = 0;
  #acceptedLength = -1;

  constructor(bytes: Uint8Array, maxBulkBytes = bytes.length) {
    this.#bytes = bytes;
    this.#maxBulkBytes = maxBulkBytes;
  }

  /** The name of the last request in lower case. It is empty if no command has so long a name. */
  get name(): string {
    if (this.#nameLength > MAX_NAME_BYTES) return "";
    return latin1(this.#bytes, this.#nameAt, this.#nameLength).toLowerCase();
  }

  /** Returns true if that name ends with these lower-case letters. */
  nameEndsWith(letters: string): boolean {
    if (this.#nameLength < letters.length) return false;
    const from = this.#nameAt + this.#nameLength - letters.length;
    for (let index = 0; index < letters.length; index++) {
      if ((this.#bytes[from + index]! | CASE_BIT) !== letters.charCodeAt(index)) return false;
    }
    return true;
  }

  /** Returns the offset after the request at `start`, or -1 if it is incomplete, empty or invalid. */
  endOf(start: number): number {
    const bytes = this.#bytes;
    if (bytes[start] !== STAR) {
      let end = start;
      while (bytes[end]! > SPACE) end++;
      this.#nameAt = start;
      this.#nameLength = end - start;
      const lineEnd = bytes.indexOf(LF, end);
      return lineEnd < 0 ? -1 : lineEnd + 1;
    }
    const count = this.#number(start, STAR);
    for (let index = 0; index < count; index++) {
      const length = this.#number(this.#at, DOLLAR);
      if (length < 0 || length > this.#maxBulkBytes) return -1;
      if (index === 0) {
        this.#nameAt = this.#at;
        this.#nameLength = length;
      }
      this.#at += length + 2;
      if (this.#at > bytes.length || bytes[this.#at - 2] !== CR || bytes[this.#at - 1] !== LF)
        return -1;
    }
    this.words = count;
    return count < 1 ? -1 : this.#at;
  }

  /** Tests the lower-case name of the last request, unless it repeats the last accepted name. */
  isNamed(accepts: (name: string) => boolean): boolean {
    const bytes = this.#bytes;
    const at = this.#nameAt;
    const length = this.#nameLength;
    if (length === this.#acceptedLength) {
      let same = 0;
      while (same < length && bytes[at + same] === bytes[this.#acceptedAt + same]) same++;
      if (same === length) return true;
    }
    if (!accepts(this.name)) return false;
    this.#acceptedAt = at;
    this.#acceptedLength = length;
    return true;
  }

  /** Parses the line at `from`, which has a number after `sign`. Returns -1 for any other text. */
  #number(from: number, sign: number): number {
    const bytes = this.#bytes;
    if (bytes[from] !== sign) return -1;
    let value = 0;
    let at = from + 1;
    for (; at <= from + MAX_DIGITS && bytes[at]! >= ZERO && bytes[at]! <= ZERO + 9; at++) {
      value = value * 10 + bytes[at]! - ZERO;
    }
    if (at === from + 1 || bytes[at] !== CR || bytes[at + 1] !== LF) return -1;
    // The kernel rejects leading zeros.
    if (bytes[from + 1] === ZERO && at !== from + 2) return -1;
    this.#at = at + 2;
    return value;
  }
}
