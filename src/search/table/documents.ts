// Reads hashes and JSON documents from a table. These reads count neither as accesses nor as hits.

import { fromLatin1 } from "../../base/latin1.ts";
import { withoutCeiling } from "../../store/disk/ceiling.ts";
import { Elements } from "../../store/elements.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { jsonAt } from "../../store/json/stored.ts";
import type { ByteString, IndexDefinition } from "../definition.ts";
import { documentFilter } from "../index/document-filter.ts";
import type { StoredDocument } from "../stored-document.ts";

/** The number of Database.walk() calls in one step of a scan, which covers about 200 keys. */
const WALKS_PER_STEP = 16;
const CURSOR_RANGE = 2 ** 32;

/** Returns the value of a key, if it is a hash or JSON. `onRead` receives the size of each read. */
export function readDocument(
  store: EmbeddedStore,
  databaseIndex: number,
  key: ByteString,
  onRead?: (bytes: number) => void,
): StoredDocument | undefined {
  const { kernel, types } = store;
  const database = store.databases[databaseIndex]!;
  const placed = withoutCeiling(kernel, () => store.place(fromLatin1(key)));
  const entry = kernel.hostFind(databaseIndex, placed.pointer, placed.length, 0) >>> 0;
  if (entry === 0 || !database.isObject(entry)) return undefined;
  let expiresAt = database.expiry(entry);
  if (database.type(entry) !== "hash") {
    const text = jsonAt(database, entry);
    onRead?.(text?.length ?? 0);
    return text && { kind: "json", text, expiresAt, workBytes: store.workBytes };
  }
  const fieldExpiry = types.firstFieldExpiry(entry);
  if (fieldExpiry < (expiresAt || Number.POSITIVE_INFINITY)) expiresAt = fieldExpiry;
  const hash = new Elements(store, databaseIndex, placed);
  return {
    kind: "hash",
    field(name) {
      // Indexes must follow the table even when its memory is full.
      const value = withoutCeiling(kernel, () => hash.find(store.place(fromLatin1(name)))?.value);
      onRead?.(value?.length ?? 0);
      return value;
    },
    fields: () => withoutCeiling(kernel, () => hash.read(0, hash.size)),
    expiresAt,
  };
}

/** A scan for the keys that have one of the prefixes of an index, and do not hold a string. */
export class PrefixScan {
  readonly #database: EmbeddedStore["databases"][number];
  readonly #prefixes: readonly ByteString[];
  #cursor = 0;

  constructor(store: EmbeddedStore, database: number, { prefixes }: IndexDefinition) {
    this.#database = store.databases[database]!;
    this.#prefixes = prefixes;
    if (this.#database.size === 0) this.#cursor = CURSOR_RANGE;
  }

  get isDone(): boolean {
    return this.#cursor === CURSOR_RANGE;
  }

  /** The fraction of the database that has been scanned. */
  get progress(): number {
    return this.#cursor / CURSOR_RANGE;
  }

  next(): ByteString[] {
    const database = this.#database;
    const keys: ByteString[] = [];
    for (let walks = 0; walks < WALKS_PER_STEP && !this.isDone; walks++) {
      const { entries, next } = database.walk(this.#cursor);
      this.#cursor = next || CURSOR_RANGE;
      for (const entry of entries) {
        if (!database.isObject(entry)) continue;
        const key = database.keyText(entry);
        if (this.#prefixes.some((prefix) => key.startsWith(prefix))) keys.push(key);
      }
    }
    return keys;
  }
}

/** Yields the keys that match the prefixes, the type and the filter of an index, in batches. */
export function* coveredKeys(
  store: EmbeddedStore,
  database: number,
  definition: IndexDefinition,
): Generator<ByteString[], void, void> {
  const passes = documentFilter(definition);
  for (const scan = new PrefixScan(store, database, definition); !scan.isDone;) {
    yield scan.next().filter((key) => {
      const document = readDocument(store, database, key);
      return document?.kind === definition.on && passes(key, document);
    });
  }
}
