/**
 * The definitions, aliases and word lists of a table's search indexes. The store treats them as
 * opaque text, so a node without the search engine preserves them. A ring replicates them separately.
 *
 * On disk, each edit is a frame in the entry that has the command's other changes. Replaying edits
 * that a snapshot already includes gives the same result.
 *
 *   frame   header · u8 database · u8 position in KINDS · name · the value, if any, or the words
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { FRAME_BYTES, newFrame } from "../../link/frame.ts";
import type { ChangeFeed } from "../changes/feed.ts";
import { type WordEdit, WordLists } from "./word-lists.ts";

/** The type of the frames that hold edits. They occur only in files and snapshots. */
export const CATALOG_FRAME = 0x3c;

const NAME_KINDS = ["index", "alias"] as const;
const KINDS = [...NAME_KINDS, "addWords", "deleteWords", "deleteList"] as const;
const WORDS_PER_FRAME = 1000;

export type CatalogEdit = NameEdit | WordEdit;

/** Sets or deletes one name. The strings have one character per byte. */
export interface NameEdit {
  readonly kind: (typeof NAME_KINDS)[number];
  readonly name: string;
  /** The definition of the index as JSON, or the index of the alias. Undefined deletes the name. */
  readonly value: string | undefined;
}

interface DatabaseCatalog {
  readonly index: Map<string, string>;
  readonly alias: Map<string, string>;
  readonly words: WordLists;
}

export class IndexCatalog {
  /** Called after the names or the words of a database have changed. */
  onChange: (database: number) => void = () => {};
  /** The highest database that has ever been edited. */
  lastDatabase = 0;
  readonly #databases: DatabaseCatalog[] = [];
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

  entries(database: number, kind: NameEdit["kind"]): ReadonlyMap<string, string> {
    return this.#of(database)[kind];
  }

  /** The word lists of all databases. */
  get words(): readonly WordLists[] {
    return this.#databases.map(({ words }) => words);
  }

  wordsOf(database: number): WordLists {
    return this.#of(database).words;
  }

  /** Returns true if a database has an index, an alias or a word list. */
  has(database: number): boolean {
    return this.#contents(database).length !== 0;
  }

  edit(database: number, edits: readonly CatalogEdit[]): void {
    for (const edit of edits) {
      this.#apply(database, edit);
      if (this.#journal) for (const frame of framesOf(database, edit)) this.#journal(frame);
    }
    if (edits.length !== 0) this.onChange(database);
  }

  clear(database: number): void {
    const deletions = this.#contents(database).map(
      ({ kind, name }): CatalogEdit =>
        kind === "index" || kind === "alias"
          ? { kind, name, value: undefined }
          : { kind: "deleteList", name, words: [] },
    );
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
      this.#contents(database).flatMap((edit) => framesOf(database, edit)),
    );
  }

  /** Applies a stored frame. Must be called before the search engine is attached. */
  load(frame: Uint8Array): void {
    const fields = new FieldReader(frame.subarray(FRAME_BYTES.header));
    const [database, kind, name] = [fields.u8(), KINDS[fields.u8()]!, latin1(fields.bytes())];
    const words: string[] = [];
    while (!fields.isAtEnd) words.push(latin1(fields.bytes()));
    const isName = kind === "index" || kind === "alias";
    this.#apply(database, isName ? { kind, name, value: words[0] } : { kind, name, words });
  }

  #apply(database: number, edit: CatalogEdit): void {
    this.#isUsed = true;
    this.lastDatabase = Math.max(this.lastDatabase, database);
    const names = this.#of(database);
    if ("words" in edit) names.words.apply(edit);
    else if (edit.value === undefined) names[edit.kind].delete(edit.name);
    else names[edit.kind].set(edit.name, edit.value);
  }

  #of(database: number): DatabaseCatalog {
    while (this.#databases.length <= database) {
      this.#databases.push({ index: new Map(), alias: new Map(), words: new WordLists() });
    }
    return this.#databases[database]!;
  }

  #contents(database: number): CatalogEdit[] {
    const edits: CatalogEdit[] = NAME_KINDS.flatMap((kind) =>
      Array.from(this.entries(database, kind), ([name, value]) => ({ kind, name, value })),
    );
    for (const [name, list] of this.wordsOf(database).all) {
      edits.push({ kind: "addWords", name, words: [...list] });
    }
    return edits;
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

function framesOf(database: number, edit: CatalogEdit): Uint8Array[] {
  const texts = "words" in edit ? edit.words : edit.value === undefined ? [] : [edit.value];
  return Array.from({ length: Math.ceil(texts.length / WORDS_PER_FRAME) || 1 }, (_, i) =>
    frameOf(database, edit, texts.slice(i * WORDS_PER_FRAME, (i + 1) * WORDS_PER_FRAME)),
  );
}

function frameOf(database: number, { kind, name }: CatalogEdit, texts: string[]): Uint8Array {
  const fields = new FieldWriter().u8(database).u8(KINDS.indexOf(kind)).bytes(fromLatin1(name));
  for (const text of texts) fields.bytes(fromLatin1(text));
  const frame = newFrame(FRAME_BYTES.header + fields.length, CATALOG_FRAME);
  frame.set(fields.done(), FRAME_BYTES.header);
  return frame;
}
