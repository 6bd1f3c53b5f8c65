// Matches keys against a ticket's patterns. "room:7" matches that key, "room:*" matches every key
// with the prefix "room:", and "*" matches all keys.

import { latin1 } from "../../base/latin1.ts";

const TEXT = new TextEncoder();
/** A name without such a character equals its UTF-8 bytes, and needs no encoding. */
const NON_ASCII = /[\x80-\uffff]/;

/** A set of key names and prefixes. Keys are latin1 strings, as Arguments returns them. */
export class KeyNames {
  /** The patterns as they appear in the ticket. */
  readonly written: readonly string[];
  readonly #names = new Set<string>();
  readonly #beginnings: string[] = [];

  constructor(written: readonly string[]) {
    this.written = written;
    for (const pattern of written) {
      const name = NON_ASCII.test(pattern) ? latin1(TEXT.encode(pattern)) : pattern;
      if (name.endsWith("*")) this.#beginnings.push(name.slice(0, -1));
      else this.#names.add(name);
    }
  }

  /** True if every key matches. */
  get isAll(): boolean {
    return this.#beginnings.includes("");
  }

  has(key: string): boolean {
    return this.#names.has(key) || this.hasAllFrom(key);
  }

  /** Returns true if the set includes every key that a glob pattern can match. */
  hasAllThatFit(pattern: string): boolean {
    const beginning = /^[^*?[\\]*/.exec(pattern)![0];
    return beginning === pattern ? this.has(pattern) : this.hasAllFrom(beginning);
  }

  /** Returns true if the set includes every key with this prefix. */
  hasAllFrom(beginning: string): boolean {
    return this.#beginnings.some((own) => beginning.startsWith(own));
  }
}
