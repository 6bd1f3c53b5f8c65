// The keys that a ticket names: "room:7" is that key, "room:*" all that begin with it, "*" all there are.

import { latin1 } from "../../base/latin1.ts";

const TEXT = new TextEncoder();

/** Names and beginnings of keys. Keys are text with one character for each byte, as Arguments gives them. */
export class KeyNames {
  /** As they were written. */
  readonly written: readonly string[];
  readonly #names: ReadonlySet<string>;
  readonly #beginnings: readonly string[];

  constructor(written: readonly string[]) {
    this.written = written;
    const names = written.map((name) => {
      const bytes = TEXT.encode(name);
      return latin1(bytes);
    });
    this.#names = new Set(names.filter((name) => !name.endsWith("*")));
    this.#beginnings = names.filter((name) => name.endsWith("*")).map((name) => name.slice(0, -1));
  }

  /** Whether every key is meant. */
  get isAll(): boolean {
    return this.#beginnings.includes("");
  }

  has(key: string): boolean {
    return this.#names.has(key) || this.hasAllFrom(key);
  }

  /** Whether all keys are meant that a glob pattern can mean. */
  hasAllThatFit(pattern: string): boolean {
    const beginning = /^[^*?[\\]*/.exec(pattern)![0];
    return beginning === pattern ? this.has(pattern) : this.hasAllFrom(beginning);
  }

  /** Whether all keys are meant that begin so. */
  hasAllFrom(beginning: string): boolean {
    return this.#beginnings.some((own) => beginning.startsWith(own));
  }
}
