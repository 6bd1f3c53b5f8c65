// The commands that create, change, describe and drop indexes.

import type { Command } from "../command.ts";
import { ADDING, LISTING, QUERYING, REMOVING } from "./family.ts";

export const ftCreate: Command = {
  ...ADDING,
  name: "ft.create",
  arity: -4,
  syntax: "index:string [option [option ...]] SCHEMA field [field ...]",
  summary: "Creates a search index on hashes or JSON documents.",
};

export const ftAlter: Command = {
  ...ADDING,
  name: "ft.alter",
  arity: -5,
  syntax: "index:string SCHEMA ADD field [field ...]",
  summary: "Adds fields to an index, and rebuilds it.",
};

export const ftDropindex: Command = {
  ...REMOVING,
  name: "ft.dropindex",
  arity: -2,
  syntax: "index:string [DD]",
  complexity: "O(1), or with DD O(N), N being the number of keys in the database",
  summary: "Drops an index, and with DD deletes its documents.",
};

export const ftDrop: Command = {
  ...REMOVING,
  name: "ft.drop",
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
  arity: 1,
  complexity: "O(N), N being the number of indexes",
  summary: "Returns the names of the indexes in the selected database.",
};

export const ftDump: Command = {
  ...LISTING,
  name: "ft._dump",
  arity: 1,
  complexity: "O(N), N being the number of indexes",
  summary: "Returns the commands that recreate the indexes and aliases of the selected database.",
};
