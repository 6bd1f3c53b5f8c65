// Derives a command's ACL categories from its flags and group, for COMMAND INFO and ACL CAT.

import type { CommandRow } from "../engine/command-table.ts";
import { type CommandFlag, runsScripts } from "../store/commands/command.ts";

/** All supported categories, in the order that Redis lists them. */
export const CATEGORIES: readonly string[] = [
  "keyspace",
  "read",
  "write",
  "set",
  "sortedset",
  "list",
  "hash",
  "string",
  "bitmap",
  "hyperloglog",
  "geo",
  "stream",
  "pubsub",
  "admin",
  "fast",
  "slow",
  "blocking",
  "dangerous",
  "connection",
  "transaction",
  "scripting",
  "json",
  "search",
];

const GROUP_CATEGORIES: Readonly<Record<string, string>> = {
  string: "string",
  bitmap: "bitmap",
  hash: "hash",
  set: "set",
  "sorted-set": "sortedset",
  list: "list",
  hyperloglog: "hyperloglog",
  geo: "geo",
  stream: "stream",
  generic: "keyspace",
  connection: "connection",
  transactions: "transaction",
  scripting: "scripting",
  json: "json",
  search: "search",
};

/** Returns the categories of a command, without the "@" prefix. */
export function categoriesOf({ facts }: CommandRow): string[] {
  const has = (flag: CommandFlag) => facts.flags.includes(flag);
  const isScript = runsScripts(facts);
  const categories: string[] = [];
  const group = GROUP_CATEGORIES[facts.group];
  if (group !== undefined) categories.push(group);
  if (has("write") && !isScript) categories.push("write");
  if (has("readonly") && !isScript) categories.push("read");
  if (has("pubsub")) categories.push("pubsub");
  if (has("admin")) categories.push("admin");
  if (has("blocking")) categories.push("blocking");
  if (has("admin") || facts.dangerous) categories.push("dangerous");
  categories.push(has("fast") ? "fast" : "slow");
  return CATEGORIES.filter((category) => categories.includes(category));
}
