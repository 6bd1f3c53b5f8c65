// The patterns of SORT's options BY and GET: a key with the element in the place of "*", perhaps
// with "->" and a field of the hash there; "#" is the element itself.

import { fromLatin1, latin1 } from "../../../base/latin1.ts";
import type { Arguments } from "../../arguments.ts";
import { Elements } from "../../elements.ts";
import { KIND } from "../../kernel/kernel-types.ts";
import type { Call } from "../command.ts";

/** The keys that a SORT may look at beside those that it names, as glob patterns. */
export function patternsOf(args: Arguments): string[] {
  const patterns: string[] = [];
  for (let i = 2; i < args.length - 1; i++) {
    const word = args.word(i);
    if (word === "limit") i += 2;
    else if (word === "store") i++;
    else if (word === "by" || word === "get") patterns.push(args.text(++i));
  }
  return patterns
    .filter((pattern) => pattern.includes("*"))
    .map((pattern) => pattern.replace(/(\*.*?)->.+$/s, "$1"));
}

/** What a pattern means for an element; undefined where there is nothing of the kind. */
export function valueByPattern(
  { database, store }: Pick<Call, "database" | "store">,
  pattern: string,
  element: string,
): string | undefined {
  if (pattern === "#") return element;
  const star = pattern.indexOf("*");
  if (star === -1) return undefined;
  const arrow = pattern.indexOf("->", star + 1);
  const hasField = arrow !== -1 && arrow + 2 < pattern.length;
  const end = pattern.slice(star + 1, hasField ? arrow : undefined);
  const key = store.place(fromLatin1(pattern.slice(0, star) + element + end));
  const entry = database.find(key);
  if (entry === 0) return undefined;
  if (!hasField) return database.isObject(entry) ? undefined : latin1(database.value(entry));
  if (!database.isObject(entry)) return undefined;
  const hash = new Elements(store, database.index, key);
  if (hash.kind !== KIND.hash) return undefined;
  const value = hash.find(store.place(fromLatin1(pattern.slice(arrow + 2))))?.value;
  return value === undefined ? undefined : latin1(value);
}
