// What PUBSUB tells about the clients of all nodes, from what each server tells about those of its
// own.

import { latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import { integerOf, isError, itemsOf } from "../commands/reply-parts.ts";

const TEXT = new TextEncoder();

/**
 * Makes one reply, in RESP, of those of the servers to such a subcommand; the first error where one
 * failed.
 */
export function mergePubsub(subcommand: string, replies: readonly Uint8Array[]): Uint8Array {
  return replies.find(isError) ?? MERGES.get(subcommand)!(replies);
}

/** Whether a subcommand asks about the clients of all nodes. */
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

/** Names with numbers behind them, the same names in each reply. */
function sumPairs(replies: readonly Uint8Array[]): Uint8Array {
  const all = replies.map(itemsOf);
  return arrayOf(
    all[0]!.map((item, i) =>
      i % 2 === 0 ? item : TEXT.encode(`:${sumOf(all.map((items) => items[i]!))}\r\n`),
    ),
  );
}

/** Each name once. */
function unite(replies: readonly Uint8Array[]): Uint8Array {
  const named = replies.flatMap(itemsOf).map((item) => [latin1(item), item] as const);
  return arrayOf([...new Map(named).values()]);
}

const arrayOf = (items: readonly Uint8Array[]): Uint8Array =>
  concat([TEXT.encode(`*${items.length}\r\n`), ...items]);
