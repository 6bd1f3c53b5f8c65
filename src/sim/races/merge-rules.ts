/**
 * Checks concurrent requests in two datacenters against docs/cluster/concurrent-writes.md. Each may
 * run before the other has been replicated, so the result can be a merge of their separate effects.
 */
import { itemsOf, type KeyContents, pairsOf } from "../checkers/types/contents.ts";
import type { Reply } from "../client/replies.ts";
import { FILTER_TYPE } from "../workload/filter-commands.ts";

export interface Outcome {
  readonly replies: readonly Reply[];
  readonly keys: readonly KeyContents[];
}

/** The results of a race's requests on a standalone node. */
export interface References {
  readonly before: readonly KeyContents[];
  /** For each request, its outcomes without the other request. A command such as SPOP has several. */
  readonly alone: readonly [Outcome[], Outcome[]];
  readonly serial: Outcome[];
  /**
   * The outcomes of an increment on keys that the other request has replaced with another type. The
   * replacement has removed the counter's base, so the increment counts from zero.
   */
  readonly fromZero: Outcome[];
  /** For each request, true if it has no writes but expiry commands. */
  readonly isExpiry: readonly boolean[];
}

/** Returns the rule that an outcome breaks, or undefined if it follows from the rules. */
export function brokenRule(found: Outcome, references: References): string | undefined {
  const { before, alone, serial, fromZero, isExpiry } = references;
  for (const [i, reply] of found.replies.entries()) {
    if (!serial.some(({ replies }) => isEqual(replies[i], reply)))
      return "a request replies as if it ran first or second";
  }
  for (const [at, key] of found.keys.entries()) {
    const keysOf = (outcomes: readonly Outcome[]) => outcomes.map(({ keys }) => keys[at]!);
    const hasValueOf = (other: KeyContents) => isSameValue(key, other);
    const all = keysOf([...alone.flat(), ...serial, ...fromZero]);
    // An expiry in the past changes the value, and counts as a deletion.
    const expiring = alone.findIndex(
      (outcomes, i) => isExpiry[i] && isSameValue(keysOf(outcomes)[0]!, before[at]!),
    );
    if (expiring >= 0 && !keysOf([...alone[1 - expiring]!, ...serial]).some(hasValueOf))
      return "a change of expiry leaves the value to the other request";
    if (!all.some(hasValueOf) && !isMergeOf(key, all))
      return "the last write wins, for the whole value or for each element";
    if (key.type !== "none" && !all.some((other) => expiryOf(other) === expiryOf(key)))
      return "the last expiry wins";
  }
  return undefined;
}

/** A request that adds items to the key with the index `at`, and its rival. */
export interface AddedFilter {
  readonly at: number;
  readonly before: readonly KeyContents[];
  /** The keys after the rival has run alone. */
  readonly afterRival: readonly KeyContents[];
}

/**
 * Returns true if two datacenters differ only in the older items of a Bloom filter that one request
 * has deleted or overwritten while the other added to it. Such items survive on the replicas of the
 * addition, and only a repair spreads them.
 */
export function differByDeletedItems(
  here: readonly KeyContents[],
  there: readonly KeyContents[],
  { at, before, afterRival }: AddedFilter,
): boolean {
  if (before[at]?.type !== FILTER_TYPE || afterRival[at]!.type === FILTER_TYPE) return false;
  const older = itemsOf(before[at].value);
  const withoutOlder = (key: KeyContents, index: number) =>
    index === at && key.type === FILTER_TYPE
      ? { ...key, value: itemsOf(key.value).filter((item) => !older.includes(item)) }
      : key;
  return isEqual(here.map(withoutOlder), there.map(withoutOlder));
}

const isEqual = (one: unknown, other: unknown) => JSON.stringify(one) === JSON.stringify(other);

const isSameValue = (one: KeyContents, other: KeyContents) =>
  isEqual([one.type, one.value, one.groups], [other.type, other.value, other.groups]);

/** A deletion clears the expiry, also for the elements that survive it. */
const expiryOf = ({ type, expiresAt }: KeyContents) => (type === "none" ? -1 : expiresAt);

/** Returns true if each element of a collection is present or missing as in one of the candidates. */
function isMergeOf(key: KeyContents, candidates: readonly KeyContents[]): boolean {
  const isMissing = key.type === "none";
  if (!isMissing && !Array.isArray(key.value)) return false;
  const own = elementsOf(key);
  const others = candidates.map(elementsOf);
  const names = [own, ...others].flatMap((elements) => [...elements.keys()]);
  return names.every((name) => others.some((other) => isEqual(other.get(name), own.get(name))));
}

/** Returns the values of a key's elements by their names, which include the type. */
function elementsOf({ type, value }: KeyContents): Map<string, Reply> {
  if (!Array.isArray(value)) return new Map(type === "none" ? [] : [[type, value]]);
  if (type === "hash" || type === "zset")
    return new Map(pairsOf(value).map(([name, each]) => [`${type} ${name}`, each]));
  // Both sides can push or move the same element, so repetitions in a list are not counted.
  const nameOf = (item: Reply) => (type === "stream" ? itemsOf(item)[0] : item);
  return new Map(value.map((item) => [`${type} ${nameOf(item)}`, item]));
}
