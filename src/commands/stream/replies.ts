// Builds replies with stream entries, which the kernel's XRANGE encodes.

import type { Call } from "../../store/command.ts";
import { replyOf } from "../waiting.ts";
import { formatId, type StreamId } from "./ids.ts";
import { xrange } from "./xrange.ts";

/**
 * Returns the encoded array of up to `count` entries after an ID, or of all if `count` is 0. `key`
 * is the index of the argument that names the stream.
 */
export function entriesBehind(call: Call, key: number, id: StreamId, count: number): Uint8Array {
  const options = count === 0 ? [] : ["COUNT", String(Math.min(count, MOST_ENTRIES))];
  return replyOf(call, xrange, ["xrange", key, `(${formatId(id)}`, "+", ...options]);
}

/**
 * More entries than a stream can have. Much larger counts would not be exact as JavaScript numbers.
 */
const MOST_ENTRIES = 2 ** 32;

/** Returns one encoded entry, or undefined if it does not exist. */
export function entryAt(call: Call, key: number, id: StreamId): Uint8Array | undefined {
  const text = formatId(id);
  const reply = replyOf(call, xrange, ["xrange", key, text, text]);
  return reply.length === HEAD_BYTES ? undefined : reply.subarray(HEAD_BYTES);
}

/** The length of the array header "*1" or "*0", including CRLF. */
const HEAD_BYTES = 4;

/** Writes the reply of XREAD or XREADGROUP from each key's argument index and encoded entries. */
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
