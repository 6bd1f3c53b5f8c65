// A map with values as keys.

import { NameMap } from "../../store/slices/name-map.ts";
import { identityOf, type Value } from "./value.ts";

/** The number of entries in the first Map, which is all that most groups need. */
const FIRST_ENTRIES = 10_000;

/** Cheap to create, and grows to millions of entries without a long pause. */
export class ValueMap<Entry> {
  /** The entries in the order of their creation. */
  readonly entries: Entry[] = [];
  readonly #first = new Map<string, Entry>();
  #later: NameMap<Entry> | undefined;

  /** Returns the entry of a key, and creates the entry if there is none. */
  obtain(key: Value, create: () => Entry): Entry {
    const identity = identityOf(key);
    const known = this.#first.get(identity) ?? this.#later?.get(identity);
    if (known !== undefined) return known;
    const entry = create();
    (this.#later ?? this.#first).set(identity, entry);
    if (this.entries.push(entry) === FIRST_ENTRIES) {
      this.#later = new NameMap(Number.POSITIVE_INFINITY);
    }
    return entry;
  }
}
