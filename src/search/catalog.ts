// The rules for creating, changing and dropping indexes and aliases, which are the same in all modes.

import { CommandError } from "../store/command.ts";
import type { CatalogEdit, NameEdit } from "../store/search/index-catalog.ts";
import type { WordLists } from "../store/search/word-lists.ts";
import type { ByteString } from "./definition.ts";
import type { CatalogChange } from "./source.ts";
import { changedWords, requireSpaceFor } from "./words/changes.ts";
import { isSynonymList, ownerOf, synonymList } from "./words/lists.ts";

/** The names in one database. */
export interface CatalogNames {
  readonly indexes: ReadonlyMap<ByteString, unknown>;
  /** The name of the index of each alias. */
  readonly aliases: ReadonlyMap<ByteString, ByteString>;
  readonly words: WordLists;
  /** The word lists of all databases, which share one limit. */
  readonly allWords: readonly WordLists[];
  /** EmbeddedStore.workBytes, which lowers that limit in a Durable Object. */
  readonly workBytes?: number;
}

/** The maximum number of indexes in a database, and also of aliases. */
const MAX_NAMES = 1000;

/** Returns the edits that carry out a change. Throws CommandError if the change is invalid. */
export function editsFor(change: CatalogChange, names: CatalogNames): CatalogEdit[] {
  const { indexes, aliases, words } = names;
  switch (change.kind) {
    case "create":
    case "alter": {
      const { name } = change.definition;
      if (change.kind === "alter") requireIndex(indexes, name);
      else if (indexes.has(name)) throw new CommandError("Index already exists");
      else if (aliases.has(name)) throw new CommandError("Alias already exists");
      else requireSpace(indexes, "indexes");
      // On a ring, one member may have added synonyms while another dropped an index of this name.
      const stale = change.kind === "create" ? synonymDeletion(name, words) : [];
      return [...stale, { kind: "index", name, value: JSON.stringify(change.definition) }];
    }
    case "drop": {
      requireIndex(indexes, change.name);
      const own = [...aliases.keys()].filter((alias) => aliases.get(alias) === change.name);
      return [
        ...own.map((alias) => deletion("alias", alias)),
        ...synonymDeletion(change.name, words),
        deletion("index", change.name),
      ];
    }
    case "addAlias":
    case "updateAlias": {
      const { alias, name } = change;
      requireIndex(indexes, name);
      if (indexes.has(alias)) throw new CommandError("Alias conflicts with an existing index name");
      if (!aliases.has(alias)) requireSpace(aliases, "aliases");
      else if (change.kind === "addAlias") throw new CommandError("Alias already exists");
      return [{ kind: "alias", name: alias, value: name }];
    }
    case "deleteAlias":
      if (!aliases.has(change.alias)) throw new CommandError("Alias does not exist");
      return [deletion("alias", change.alias)];
    case "words": {
      const { edit } = change;
      if (isSynonymList(edit.name)) requireIndex(indexes, ownerOf(edit.name));
      if (edit.kind === "addWords")
        requireSpaceFor(changedWords(edit, words), names.allWords, names.workBytes);
      return [edit];
    }
  }
}

/** Returns the number of words that a change will add or delete. */
export const countWords = (change: CatalogChange, { words }: CatalogNames): number =>
  change.kind === "words" ? changedWords(change.edit, words).length : 0;

function synonymDeletion(index: ByteString, words: WordLists): CatalogEdit[] {
  const name = synonymList(index);
  return words.all.has(name) ? [{ kind: "deleteList", name, words: [] }] : [];
}

function deletion(kind: NameEdit["kind"], name: ByteString): CatalogEdit {
  return { kind, name, value: undefined };
}

function requireIndex(indexes: CatalogNames["indexes"], name: ByteString): void {
  if (!indexes.has(name)) throw new CommandError("Unknown index name");
}

function requireSpace({ size }: { readonly size: number }, what: string): void {
  if (size < MAX_NAMES) return;
  throw new CommandError(
    `ERR a database can have at most ${MAX_NAMES} ${what}; nothing was changed. Remove the ${what} that you no longer use`,
  );
}
