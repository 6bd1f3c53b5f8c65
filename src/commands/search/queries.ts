// The commands that query an index.

import { LOG_VERSION } from "../../base/log-version.ts";
import type { Command } from "../../store/command.ts";
import { QUERYING } from "./family.ts";

const QUERYING_SINCE_VERSION_5 = {
  ...QUERYING,
  logVersion: LOG_VERSION.trimPolicies,
  ring: { overAll: true, format: "orderedWrites" },
} as const satisfies Partial<Command>;

export const ftSearch: Command = {
  ...QUERYING,
  name: "ft.search",
  arity: -3,
  syntax: "index:string query [option [option ...]]",
  complexity: "O(N), N being the number of matching documents",
  summary: "Returns the documents that match a query.",
};

export const ftAggregate: Command = {
  ...QUERYING,
  name: "ft.aggregate",
  arity: -3,
  syntax: "index:string query [step [step ...]]",
  complexity: "O(N), N being the number of matching documents",
  summary: "Groups, transforms and sorts the documents that match a query.",
};

export const ftHybrid: Command = {
  ...QUERYING_SINCE_VERSION_5,
  name: "ft.hybrid",
  arity: -7,
  since: "8.4.0",
  syntax: "index:string SEARCH query [option [option ...]] VSIM field vector [step [step ...]]",
  complexity: "O(N), N being the number of matching documents",
  summary: "Fuses the results of a text query and a vector query into one ranking.",
};

export const ftCursor: Command = {
  ...QUERYING,
  name: "ft.cursor",
  scope: "owner",
  arity: -4,
  syntax: "<READ | DEL> index:string cursor [COUNT count]",
  complexity: "O(N), N being the number of returned rows",
  summary: "Reads from or deletes a cursor of FT.AGGREGATE.",
};

export const ftProfile: Command = {
  ...QUERYING_SINCE_VERSION_5,
  name: "ft.profile",
  arity: -5,
  syntax: "index:string <SEARCH | AGGREGATE> [LIMITED] QUERY query [option [option ...]]",
  complexity: "O(N), N being the number of documents that match each clause",
  summary: "Runs a query, and returns its result with the time and the matches of each clause.",
};

export const ftGet: Command = {
  ...QUERYING_SINCE_VERSION_5,
  name: "ft.get",
  arity: 3,
  syntax: "index:string document:string",
  summary: "Returns a document, or null if it is not in the index.",
};

export const ftMget: Command = {
  ...QUERYING_SINCE_VERSION_5,
  name: "ft.mget",
  arity: -3,
  syntax: "index:string document:string [document:string ...]",
  complexity: "O(N), N being the number of documents",
  summary: "Returns documents, with null for each that is not in the index.",
};

export const ftTagvals: Command = {
  ...QUERYING,
  name: "ft.tagvals",
  arity: 3,
  syntax: "index:string field",
  complexity: "O(N), N being the number of tags",
  summary: "Returns the distinct values of a TAG field.",
};

export const ftExplain: Command = {
  ...QUERYING,
  name: "ft.explain",
  arity: -3,
  syntax: "index:string query [option [option ...]]",
  summary: "Returns the parsed form of a query.",
};

export const ftExplaincli: Command = {
  ...QUERYING,
  name: "ft.explaincli",
  arity: -3,
  syntax: "index:string query [option [option ...]]",
  summary: "Returns the parsed form of a query as an array of lines.",
};
