// Interns names that recur in many messages, such as member names. Creating and hashing a new
// string takes longer than reading the rest of a message.

import { decodeUtf8 } from "./utf8.ts";

interface Name {
  readonly bytes: Uint8Array;
  readonly text: string;
}

/** The number of cached names, and the maximum length of each. */
const MOST_NAMES = 16;
const MOST_BYTES = 256;

export class KnownNames {
  readonly #names: Name[] = [];
  /** The slot that the next new name replaces. */
  #next = 0;

  /** Decodes `length` bytes of UTF-8 at `start`. Returns the cached string if there is one. */
  of(bytes: Uint8Array, start: number, length: number): string {
    const names = this.#names;
    for (let index = 0; index < names.length; index++) {
      const name = names[index]!;
      const known = name.bytes;
      if (known.length !== length) continue;
      let at = 0;
      while (at < length && known[at] === bytes[start + at]) at++;
      if (at === length) return name.text;
    }
    const view = bytes.subarray(start, start + length);
    const text = decodeUtf8(view);
    if (length > MOST_BYTES) return text;
    names[this.#next] = { bytes: Uint8Array.from(view), text };
    this.#next = (this.#next + 1) % MOST_NAMES;
    return text;
  }
}
