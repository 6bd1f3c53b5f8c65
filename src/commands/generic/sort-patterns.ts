// The patterns of SORT's BY and GET options. A pattern names a key, in which the element replaces
// the "*". A suffix "->field" selects a hash field. The pattern "#" is the element itself.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { listOf } from "../../base/list-of.ts";
import type { ArgumentReader } from "../../store/arguments.ts";
import type { Call } from "../../store/command.ts";
import { Elements } from "../../store/elements.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";

/** Returns the indexes of the arguments that are patterns with a "*". */
export function patternIndexes(args: readonly string[]): number[] {
  const indexes: number[] = [];
  for (let i = 2; i < args.length - 1; i++) {
    const word = args[i]!.toLowerCase();
    if (word === "limit") i += 2;
    else if (word === "store") i++;
    else if ((word === "by" || word === "get") && args[++i]!.includes("*")) indexes.push(i);
  }
  return indexes;
}

/** Returns glob patterns for the keys that a SORT may read in addition to the keys that it names. */
export function patternsOf(args: ArgumentReader): string[] {
  const words = listOf(args.length, (index) => args.text(index));
  return patternIndexes(words).map((index) => words[index]!.replace(/(\*.*?)->.+$/s, "$1"));
}

/** Returns the key, and the hash field if there is one, that a pattern with a "*" refers to. */
export function expandPattern(
  pattern: string,
  element: string,
): { readonly key: string; readonly field: string | undefined } {
  const star = pattern.indexOf("*");
  const arrow = pattern.indexOf("->", star + 1);
  const hasField = arrow !== -1 && arrow + 2 < pattern.length;
  const end = pattern.slice(star + 1, hasField ? arrow : undefined);
  return {
    key: pattern.slice(0, star) + element + end,
    field: hasField ? pattern.slice(arrow + 2) : undefined,
  };
}

/** Returns the value that a pattern refers to for an element, or undefined if there is none. */
export function valueByPattern(
  { database, store }: Pick<Call, "database" | "store">,
  pattern: string,
  element: string,
): string | undefined {
  if (pattern === "#") return element;
  if (!pattern.includes("*")) return undefined;
  const { key: name, field } = expandPattern(pattern, element);
  const key = store.place(fromLatin1(name));
  const entry = database.find(key);
  if (entry === 0) return undefined;
  if (field === undefined)
    return database.isObject(entry) ? undefined : latin1(database.value(entry));
  if (!database.isObject(entry)) return undefined;
  const hash = new Elements(store, database.index, key);
  if (hash.kind !== KIND.hash) return undefined;
  const value = hash.find(store.place(fromLatin1(field)))?.value;
  return value === undefined ? undefined : latin1(value);
}
