// Merges the PUBSUB replies of all backends. Each backend knows only the subscribers of its own
// node, and the merged reply covers the whole ring.

import { latin1 } from "../../../base/latin1.ts";
import { arrayOf, integerOf, isError, itemsOf } from "../../../engine/encoded-replies.ts";

const TEXT = new TextEncoder();

/**
 * Merges the backends' replies to a PUBSUB subcommand into one RESP reply. Returns the first error
 * if any reply is an error.
 */
export function mergePubsub(subcommand: string, replies: readonly Uint8Array[]): Uint8Array {
  return replies.find(isError) ?? MERGES.get(subcommand)!(replies);
}

/** Returns true if a PUBSUB subcommand must be sent to all backends. */
export const asksAllServers = (subcommand: string): boolean => MERGES.has(subcommand);

const MERGES: ReadonlyMap<string, (replies: readonly Uint8Array[]) => Uint8Array> = new Map([
  ["numpat", (replies) => TEXT.encode(`:${sumOf(replies)}\r\n`)],
  ["numsub", sumPairs],
  ["shardnumsub", sumPairs],
  ["channels", unite],
  ["shardchannels", unite],
]);

const sumOf = (integers: readonly Uint8Array[]): number =>
  integers.reduce((sum, integer) => sum + integerOf(integer), 0);

/** Sums the counts in arrays of name and count pairs. Every reply lists the same names. */
function sumPairs(replies: readonly Uint8Array[]): Uint8Array {
  const all = replies.map(itemsOf);
  return arrayOf(
    all[0]!.map((item, i) =>
      i % 2 === 0 ? item : TEXT.encode(`:${sumOf(all.map((items) => items[i]!))}\r\n`),
    ),
  );
}

/** Returns the union of the names in all replies. */
function unite(replies: readonly Uint8Array[]): Uint8Array {
  const named = replies.flatMap(itemsOf).map((item) => [latin1(item), item] as const);
  return arrayOf([...new Map(named).values()]);
}
