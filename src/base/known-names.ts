/**
 * Names that come in message after message, such as those of members. Each is one string, which is made and hashed once: that takes longer than
 * to read the rest of a message.
 */

interface Name {
  readonly bytes: Uint8Array;
  readonly text: string;
}

/** How many are kept, and bytes of each. */
const MOST_NAMES = 16;
const MOST_BYTES = 256;
const UTF8 = new TextDecoder();

export class KnownNames {
  readonly #names: Name[] = [];
  /** Whose place the next new one takes. */
  #next = 0;

  /** The text of `length` bytes of UTF-8 from `start` on. */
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
    const text = UTF8.decode(view);
    if (length > MOST_BYTES) return text;
    names[this.#next] = { bytes: Uint8Array.from(view), text };
    this.#next = (this.#next + 1) % MOST_NAMES;
    return text;
  }
}
