// The distinct words, stems or tags of an index, each with its posting list.

import { fromLatin1, latin1 } from "../../../base/latin1.ts";
import type { Computation } from "../../../store/slices/computation.ts";
import { NameMap } from "../../../store/slices/name-map.ts";
import type { ByteString } from "../../definition.ts";
import type { Pattern } from "../../text/patterns.ts";
import { OPERATION_UNITS, type Pace } from "../pace.ts";
import { RowNumbers, ValueColumn } from "../storage/columns.ts";
import type { PostingList } from "../storage/postings.ts";
import { SORTED_ROW_BYTES, SortedRows } from "../storage/sorted-rows.ts";

/** The memory for an entry in V8 without its text: the object, a string header and a Map slot. */
const ENTRY_BYTES = 168 + SORTED_ROW_BYTES;
/** Keys and tags often share a suffix, so a NameMap must hash more than their last few bytes. */
export const HASHED_BYTES = 48;

export interface Entry extends PostingList {
  readonly id: number;
  readonly text: ByteString;
  /** The number of documents in the posting list. */
  documents: number;
  /** A word's stem, or null if the word is its own stem. Undefined until it is needed. */
  stem: Entry | null | undefined;
  /** The occurrences in the field that is being added or removed. */
  occurrences: number;
  /** The last change that was counted in `documents`. */
  change: number;
}

export class Dictionary {
  /** Distinguishes the entries from those of other dictionaries in TextStatistics. */
  readonly name: string;
  bytes = 0;
  readonly #ids = new RowNumbers();
  readonly #byId = new ValueColumn<Entry>();
  readonly #byText = new NameMap<Entry>(0, HASHED_BYTES);
  readonly #sorted = new SortedRows((id) => this.at(id).text);

  constructor(name: string) {
    this.name = name;
  }

  get size(): number {
    return this.#ids.size;
  }

  at(id: number): Entry {
    return this.#byId.get(id)!;
  }

  has(entry: Entry): boolean {
    return this.#byId.get(entry.id) === entry;
  }

  find(text: ByteString): Entry | undefined {
    return this.#byText.get(text);
  }

  findOrAdd(text: ByteString): Entry {
    // A substring would keep the whole text of its document in memory, so the entry gets a copy.
    return this.find(text) ?? this.#add(latin1(fromLatin1(text)));
  }

  remove(entry: Entry): void {
    this.#sorted.remove(entry.id);
    this.#byText.delete(entry.text);
    this.#byId.set(entry.id, undefined);
    this.#ids.free(entry.id);
    this.bytes -= ENTRY_BYTES + entry.text.length;
  }

  /** Returns the first `limit` entries that match a pattern, in the order of their texts. */
  *matching(pattern: Pattern, limit: number, pace: Pace): Computation<Entry[]> {
    const found: Entry[] = [];
    for (const ids of this.#sorted.from(pattern.prefix)) {
      for (const id of ids) {
        const entry = this.at(id);
        if (!entry.text.startsWith(pattern.prefix)) return found;
        if (pattern.matches(entry.text) && found.push(entry) >= limit) return found;
      }
      if (pace.isDue(ids.length * OPERATION_UNITS)) yield;
    }
    return found;
  }

  #add(text: ByteString): Entry {
    const entry: Entry = {
      id: this.#ids.allocate(),
      text,
      blocks: undefined,
      lastBlock: 0,
      lastKey: 0,
      documents: 0,
      stem: undefined,
      occurrences: 0,
      change: 0,
    };
    this.#byId.set(entry.id, entry);
    this.#byText.set(text, entry);
    this.#sorted.add(entry.id);
    this.bytes += ENTRY_BYTES + text.length;
    return entry;
  }
}
