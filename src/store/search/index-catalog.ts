/**
 * The definitions and aliases of a table's search indexes. The store treats a definition as opaque
 * text, so a node without the search engine preserves it. A ring replicates definitions separately.
 *
 * On disk, each edit is a frame in the entry that has the command's other changes. Replaying edits
 * that a snapshot already includes gives the same result.
 *
 *   frame   header · u8 database · u8 0 for an index or 1 for an alias · name · value, if any
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { FRAME_BYTES, newFrame } from "../../link/frame.ts";
import type { ChangeFeed } from "../changes/feed.ts";
import { DATABASES } from "../kernel/kernel.ts";

/** The type of the frames that hold edits. They occur only in files and snapshots. */
export const CATALOG_FRAME = 0x3c;

const KINDS = ["index", "alias"] as const;

/** Sets or deletes one name. The strings have one character per byte. */
export interface CatalogEdit {
  readonly kind: (typeof KINDS)[number];
  readonly name: string;
  /** The definition of the index as JSON, or the index of the alias. Undefined deletes the name. */
  readonly value: string | undefined;
}

export class IndexCatalog {
  /** Called after the names of a database have changed. */
  onChange: (database: number) => void = () => {};
  readonly #databases = Array.from({ length: DATABASES }, () => ({
    index: new Map<string, string>(),
    alias: new Map<string, string>(),
  }));
  readonly #journal: ((frame: Uint8Array) => void) | undefined;
  #isUsed = false;

  /** `journal` persists the frame of each edit. */
  constructor(journal?: (frame: Uint8Array) => void) {
    this.#journal = journal;
  }

  /** True if the table's files may contain frames of the catalog. */
  get isUsed(): boolean {
    return this.#isUsed;
  }

  entries(database: number, kind: CatalogEdit["kind"]): ReadonlyMap<string, string> {
    return this.#databases[database]![kind];
  }

  edit(database: number, edits: readonly CatalogEdit[]): void {
    for (const edit of edits) {
      this.#apply(database, edit);
      this.#journal?.(frameOf(database, edit));
    }
    if (edits.length !== 0) this.onChange(database);
  }

  clear(database: number): void {
    const deletions = this.#contents(database).map((edit) => ({ ...edit, value: undefined }));
    this.edit(database, deletions);
  }

  swap(one: number, other: number): void {
    const [ofOne, ofOther] = [this.#contents(one), this.#contents(other)];
    this.clear(one);
    this.clear(other);
    this.edit(one, ofOther);
    this.edit(other, ofOne);
  }

  /** Returns the frames from which load() restores the catalog. */
  snapshot(): Uint8Array[] {
    return this.#databases.flatMap((_, database) =>
      this.#contents(database).map((edit) => frameOf(database, edit)),
    );
  }

  /** Applies a stored frame. Must be called before the search engine is attached. */
  load(frame: Uint8Array): void {
    const fields = new FieldReader(frame.subarray(FRAME_BYTES.header));
    this.#apply(fields.u8(), {
      kind: KINDS[fields.u8()]!,
      name: latin1(fields.bytes()),
      value: fields.isAtEnd ? undefined : latin1(fields.bytes()),
    });
  }

  #apply(database: number, { kind, name, value }: CatalogEdit): void {
    this.#isUsed = true;
    const entries = this.#databases[database]![kind];
    if (value === undefined) entries.delete(name);
    else entries.set(name, value);
  }

  #contents(database: number): CatalogEdit[] {
    return KINDS.flatMap((kind) =>
      Array.from(this.entries(database, kind), ([name, value]) => ({ kind, name, value })),
    );
  }
}

/** Returns the catalog of a store, and creates it on first use. */
export function catalogOf(store: {
  indexCatalog: IndexCatalog | undefined;
  readonly changes: ChangeFeed;
}): IndexCatalog {
  store.indexCatalog ??= new IndexCatalog((frame) => store.changes.putWithChanges(frame));
  return store.indexCatalog;
}

function frameOf(database: number, { kind, name, value }: CatalogEdit): Uint8Array {
  const fields = new FieldWriter().u8(database).u8(KINDS.indexOf(kind)).bytes(fromLatin1(name));
  if (value !== undefined) fields.bytes(fromLatin1(value));
  const frame = newFrame(FRAME_BYTES.header + fields.length, CATALOG_FRAME);
  frame.set(fields.done(), FRAME_BYTES.header);
  return frame;
}
