// Builds replies with stream entries, which the kernel encodes.

import type { RespWriter } from "../../codec/resp-writer.ts";
import type { Call } from "../../store/command.ts";
import type { Reply } from "../../store/reply.ts";
import { hasVersion8 } from "../since-version-8.ts";
import { FATAL_DELIVERIES, MAX_DELIVERIES, type PendingEntry } from "./groups.ts";
import type { StreamId } from "./ids.ts";
import { StreamValue } from "./stream-value.ts";

/** Opens a stream to return entries. This counts as a keyspace hit, even in a command that writes. */
function openToRead(call: Call, key: number): StreamValue {
  if (!call.store.countsHits) call.store.hostHits++;
  return StreamValue.at(call, key)!;
}

/**
 * Writes an array of up to `count` entries after an ID, or of all if `count` is 0. `key` is the
 * index of the argument that names the stream, which must exist.
 */
export function replyEntriesAfter(
  call: Call,
  key: number,
  id: StreamId,
  count: number,
  reply: Reply = call.reply,
): void {
  const stream = openToRead(call, key);
  const rank = stream.rankAfter(id);
  const left = stream.size - rank;
  const length = count === 0 ? left : Math.min(count, left);
  reply.array(length);
  stream.encodeEntries(reply, rank, length);
}

/** Writes one entry. Returns false, with nothing written, if the entry does not exist. */
export function replyEntry(
  call: Call,
  key: number,
  id: StreamId,
  reply: Reply = call.reply,
): boolean {
  const stream = openToRead(call, key);
  if (!stream.has(id)) return false;
  stream.encodeEntries(reply, stream.rank(id), 1);
  return true;
}

/**
 * Writes the entries of XREADGROUP … CLAIM, which must exist. Each has two more items: the time since
 * its previous delivery, and the number of previous deliveries.
 */
export function replyWithDeliveries(
  call: Call,
  key: number,
  entries: readonly Omit<PendingEntry, "consumer">[],
  reply: Reply,
): void {
  const stream = openToRead(call, key);
  let skipped = 0;
  const withoutHeader = {
    raw(bytes: Uint8Array) {
      reply.raw(bytes.subarray(skipped));
      skipped = Math.max(0, skipped - bytes.length);
    },
  };
  reply.array(entries.length);
  for (const { id, deliveredMs, deliveries } of entries) {
    reply.array(4);
    skipped = "*2\r\n".length;
    stream.encodeEntries(withoutHeader, stream.rank(id), 1);
    reply.integer(Math.max(0, stream.now - deliveredMs));
    reply.integer(reportedDeliveries(call, deliveries));
  }
}

/** Converts a stored delivery count for a reply. */
export const reportedDeliveries = ({ store }: Call, stored: number): number | bigint =>
  stored === MAX_DELIVERIES && hasVersion8(store) ? FATAL_DELIVERIES : stored;

/** Writes the entry with a rank, which must exist. */
export function replyEntryAt(call: Call, key: number, rank: number): void {
  openToRead(call, key).encodeEntries(call.reply, rank, 1);
}

/** Collects the reply of XREAD or XREADGROUP until the number of streams is known. */
export class StreamsReply {
  readonly #call: Call;
  #writer: RespWriter | undefined;
  #streams = 0;

  constructor(call: Call) {
    this.#call = call;
  }

  /** Adds the stream at a key argument, and returns the writer for its array of entries. */
  add(key: number): RespWriter {
    const { args, reply, store } = this.#call;
    this.#writer ??= store.writers.take(reply.protocol);
    this.#streams++;
    if (reply.protocol === 2) this.#writer.array(2);
    this.#writer.bulk(args.view(key));
    return this.#writer;
  }

  /** Writes the reply. Returns false, with nothing written, if no stream was added. */
  finish(): boolean {
    if (this.#writer === undefined) return false;
    const { reply, store } = this.#call;
    if (reply.protocol === 3) reply.map(this.#streams);
    else reply.array(this.#streams);
    reply.raw(this.#writer.view());
    store.writers.give(this.#writer);
    return true;
  }
}
