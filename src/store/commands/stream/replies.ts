// Entries of streams as the kernel writes them.

import type { Call } from "../command.ts";
import { replyOf } from "../waiting.ts";
import { formatId, type StreamId } from "./ids.ts";
import { xrange } from "./xrange.ts";

/**
 * The reply with the entries behind an ID, of the stream at a key among the arguments; `count` 0:
 * all of them.
 */
export function entriesBehind(call: Call, key: number, id: StreamId, count: number): Uint8Array {
  const options = count === 0 ? [] : ["COUNT", String(Math.min(count, MOST_ENTRIES))];
  return replyOf(call, xrange, ["xrange", key, `(${formatId(id)}`, "+", ...options]);
}

/** More than a stream can have: larger numbers are not exact here. */
const MOST_ENTRIES = 2 ** 32;

/** One entry, as XRANGE has it in its array; undefined where there is none. */
export function entryAt(call: Call, key: number, id: StreamId): Uint8Array | undefined {
  const reply = replyOf(call, xrange, ["xrange", key, formatId(id), formatId(id)]);
  return reply.length === HEAD_BYTES ? undefined : reply.slice(HEAD_BYTES);
}

/** Bytes of "*1" or "*0" with the end of the line. */
const HEAD_BYTES = 4;

/** Replies what was found in streams: the number of each key's argument, and its entries. */
export function replyStreams(
  { args, reply }: Call,
  found: readonly (readonly [key: number, entries: Uint8Array])[],
): void {
  if (reply.protocol === 3) reply.map(found.length);
  else reply.array(found.length);
  for (const [key, entries] of found) {
    if (reply.protocol === 2) reply.array(2);
    reply.bulk(args.view(key));
    reply.raw(entries);
  }
}
