/** An immutable snapshot of the entries of a keyed state machine whose keys share a prefix. */
import { areEqualBytes, compareBytes } from "../../base/compare-bytes.ts";
import type { FrozenSequence } from "../sequence.ts";
import type { KeyedEntry } from "./machine.ts";

export class FrozenEntries implements Iterable<KeyedEntry> {
  readonly #all: FrozenSequence<KeyedEntry>;
  readonly #from: number;
  readonly #to: number;

  /** `begin` is the key prefix. An empty prefix selects all entries. */
  constructor(all: FrozenSequence<KeyedEntry>, begin: Uint8Array) {
    this.#all = all;
    this.#from = all.search(({ key }) => compareBytes(key, begin) < 0);
    this.#to = all.search(({ key }) => compareBytes(key, begin) < 0 || beginsWith(key, begin));
  }

  get size(): number {
    return this.#to - this.#from;
  }

  get(key: Uint8Array): KeyedEntry | undefined {
    const at = this.#all.search((entry) => compareBytes(entry.key, key) < 0);
    const entry = at >= this.#from && at < this.#to ? this.#all.at(at) : undefined;
    return entry !== undefined && areEqualBytes(entry.key, key) ? entry : undefined;
  }

  *[Symbol.iterator](): Generator<KeyedEntry, void> {
    let left = this.size;
    for (const entry of this.#all.from(this.#from)) {
      if (left-- === 0) return;
      yield entry;
    }
  }
}

export function beginsWith(bytes: Uint8Array, begin: Uint8Array): boolean {
  return begin.every((byte, index) => bytes[index] === byte);
}
