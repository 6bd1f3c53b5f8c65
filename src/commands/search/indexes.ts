// The commands that create, change, describe and drop indexes.

import { listOf } from "../../base/list-of.ts";
import type { ArgumentReader } from "../../store/arguments.ts";
import type { Command } from "../../store/command.ts";
import { ADDING, LISTING, QUERYING, REMOVING } from "./family.ts";

export const ftCreate: Command = {
  ...ADDING,
  name: "ft.create",
  arity: -4,
  syntax: "index:string [option [option ...]] SCHEMA field [field ...]",
  summary: "Creates a search index on hashes or JSON documents.",
  needs: (args) => prefixesOf(args).map((name) => ({ kind: "prefix", name })),
};

/**
 * Returns the prefixes of the keys that FT.CREATE indexes. Unless PREFIX directly follows the name
 * or ON and is not repeated, the index counts as covering all keys.
 */
function prefixesOf(args: ArgumentReader): string[] {
  const words = listOf(args.length, (index) => args.word(index));
  const at = words[2] === "on" ? 4 : 2;
  const count = /^\d{1,9}$/.test(words[at + 1] ?? "") ? Number(words[at + 1]) : 0;
  const end = at + 2 + count;
  const isPlain = words[at] === "prefix" && count > 0 && end < words.length;
  if (!isPlain || words.includes("prefix", end)) return [""];
  return listOf(count, (index) => args.text(at + 2 + index));
}

export const ftAlter: Command = {
  ...ADDING,
  name: "ft.alter",
  changesIndex: true,
  arity: -5,
  syntax: "index:string SCHEMA ADD field [field ...]",
  summary: "Adds fields to an index, and rebuilds it.",
};

export const ftDropindex: Command = {
  ...REMOVING,
  name: "ft.dropindex",
  changesIndex: true,
  arity: -2,
  syntax: "index:string [DD]",
  complexity: "O(1), or with DD O(N), N being the number of keys in the database",
  summary: "Drops an index, and with DD deletes its documents.",
};

export const ftDrop: Command = {
  ...REMOVING,
  name: "ft.drop",
  changesIndex: true,
  arity: -2,
  syntax: "index:string [KEEPDOCS]",
  complexity: "O(N), N being the number of keys in the database",
  summary: "Drops an index and deletes its documents.",
};

export const ftInfo: Command = {
  ...QUERYING,
  name: "ft.info",
  arity: 2,
  syntax: "index:string",
  summary: "Returns the definition and the statistics of an index.",
};

export const ftList: Command = {
  ...LISTING,
  name: "ft._list",
  needs: () => [],
  arity: 1,
  shards: "list",
  complexity: "O(N), N being the number of indexes",
  summary: "Returns the names of the indexes in the selected database.",
};

export const ftDump: Command = {
  ...LISTING,
  name: "ft._dump",
  arity: 1,
  shards: "list",
  complexity: "O(N), N being the number of indexes",
  summary:
    "Returns the commands that recreate the indexes, aliases, synonyms and dictionaries of the selected database.",
};
