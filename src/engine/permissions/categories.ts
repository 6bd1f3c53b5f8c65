// Derives a command's ACL categories from its flags and group, for COMMAND INFO and permissions.

import { type CommandFlag, runsScripts } from "../../store/command.ts";
import type { CommandRow } from "../command-table.ts";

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
  "bloom",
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
  bf: "bloom",
};

/** The commands whose categories in Redis are not those of their group. */
const SPECIAL_CATEGORIES: Readonly<Record<string, string>> = {
  asking: "connection",
  command: "connection",
  dbsize: "keyspace",
  flushall: "keyspace",
  flushdb: "keyspace",
  lastsave: "admin dangerous",
  readonly: "connection",
  readwrite: "connection",
  role: "admin",
  sort: "set sortedset list",
  sort_ro: "set sortedset list",
  swapdb: "keyspace",
  wait: "connection",
  waitaof: "connection",
};

/** In Redis, only these BF.* commands are in @fast, whatever their flags, and none is in @slow. */
const FAST_FILTER_COMMANDS: readonly string[] = ["bf.card", "bf.info", "bf.reserve"];

type Categorized = CommandRow & { readonly isAlwaysFastOrSlow?: boolean };

/**
 * Returns a row with the categories that apply before LOG_VERSION.bloomCategories, where every command
 * is in @fast or @slow. They include the command's current categories.
 */
export const withEarlierCategories = (row: CommandRow): Categorized =>
  row.facts.group === "bf" ? { ...row, isAlwaysFastOrSlow: true } : row;

/** Returns the categories of a command, without the "@" prefix. */
export function categoriesOf({ facts, fullName, isAlwaysFastOrSlow }: Categorized): string[] {
  const has = (flag: CommandFlag) => facts.flags.includes(flag);
  const isScript = runsScripts(facts);
  const special = SPECIAL_CATEGORIES[fullName.replace(/\|.*/, "")];
  const categories = (special ?? GROUP_CATEGORIES[facts.group] ?? "").split(" ");
  if (has("write") && !isScript) categories.push("write");
  if (has("readonly") && !isScript) categories.push("read");
  if (has("pubsub")) categories.push("pubsub");
  if (has("admin")) categories.push("admin");
  if (has("blocking")) categories.push("blocking");
  if (has("admin") || facts.dangerous) categories.push("dangerous");
  if (facts.group !== "bf" || isAlwaysFastOrSlow || FAST_FILTER_COMMANDS.includes(fullName)) {
    categories.push(has("fast") ? "fast" : "slow");
  }
  return CATEGORIES.filter((category) => categories.includes(category));
}
