/**
 * Which keys are declared counters. What each node has added to one is kept apart, as a field of a
 * hash that is named after the node: so replicas that have counted without hearing of each other
 * come to the sum of both, where of two strings one would win.
 */

import { latin1 } from "../base/latin1.ts";
import { SettingError } from "../base/settings/settings.ts";

/** In the word with the length of a name: it stands for all keys that begin so. */
const PREFIX = 0x8000_0000;

/** A key, one character per byte, or what all keys begin with that are meant. */
export interface CounterName {
  readonly text: string;
  readonly isPrefix: boolean;
}

export class CounterKeys {
  /** The field of this node. */
  readonly node: string;
  readonly #names: readonly CounterName[];

  /**
   * `names`: separated by commas, a * at the end for all keys that begin so. Throws SettingError.
   */
  constructor(names: string, node: string) {
    this.node = node;
    this.#names = counterNames(names);
  }

  /** Whether a key, one character per byte, is a counter. */
  has(key: string): boolean {
    return this.#names.some(({ text, isPrefix }) =>
      isPrefix ? key.startsWith(text) : key === text,
    );
  }

  /** The names as assembly/kernel/ring/coordinate/counters.ts draws them. */
  table(): Uint8Array {
    const bytes = this.#names.reduce((sum, { text }) => sum + 4 + text.length, 4);
    const table = new Uint8Array(bytes);
    const data = new DataView(table.buffer);
    data.setUint32(0, this.#names.length, true);
    let at = 4;
    for (const { text, isPrefix } of this.#names) {
      data.setUint32(at, text.length + (isPrefix ? PREFIX : 0), true);
      for (let i = 0; i < text.length; i++) table[at + 4 + i] = text.charCodeAt(i);
      at += 4 + text.length;
    }
    return table;
  }
}

/** The names of the setting `counters`. Throws SettingError. */
export function counterNames(names: string): readonly CounterName[] {
  return names.split(",").map((name) => {
    const isPrefix = name.endsWith("*");
    const text = isPrefix ? name.slice(0, -1) : name;
    if (name === "" || text.includes("*")) {
      throw new SettingError(
        "counters",
        `${JSON.stringify(name)} does not name keys: give names separated by commas, with * only at the end, as in visits:*,total`,
      );
    }
    const bytes = new TextEncoder().encode(text);
    return { text: latin1(bytes), isPrefix };
  });
}
