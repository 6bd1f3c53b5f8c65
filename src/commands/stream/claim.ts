// Transfers pending entries to another consumer, for XCLAIM and XAUTOCLAIM.

import type { Call } from "../../store/command.ts";
import { type Consumer, type Group, isIdleFor, type PendingEntry } from "./groups.ts";
import { formatId, type StreamId } from "./ids.ts";
import { replyEntry } from "./replies.ts";
import type { StreamValue } from "./stream-value.ts";

export interface ClaimOptions {
  readonly now: number;
  /** The minimum idle time in ms. Entries that were delivered more recently are skipped. */
  readonly leastIdle: number;
  /** True to also claim entries that are not pending. */
  readonly force: boolean;
  /** True if the claim does not count as a delivery. */
  readonly justId: boolean;
  /** The new delivery time and delivery count. Without a count, the old count is incremented. */
  readonly deliveredMs: number;
  readonly deliveries: number | undefined;
}

/**
 * Transfers an entry to a consumer, which the caller must save. `held` is its pending entry, if any.
 * Returns "gone" if that was dropped because the entry has been deleted.
 */
export function claim(
  stream: StreamValue,
  group: Group,
  consumer: Consumer,
  id: StreamId,
  held: PendingEntry | undefined,
  options: ClaimOptions,
): "claimed" | "gone" | "skipped" {
  if (!stream.has(id)) {
    if (held === undefined) return "skipped";
    group.settle([held], consumer);
    return "gone";
  }
  const { now, leastIdle, force } = options;
  const isSkipped = held === undefined ? !force : !isIdleFor(held, leastIdle, now);
  if (isSkipped) return "skipped";
  const before = held?.deliveries ?? 1;
  const deliveries = options.deliveries ?? (options.justId ? before : before + 1);
  if (held !== undefined) group.countOut([held], consumer);
  consumer.pending++;
  consumer.activeMs = now;
  group.savePending({ id, deliveredMs: options.deliveredMs, deliveries, consumer: consumer.name });
  return "claimed";
}

/** Replies with entries of the stream at argument 1, or only with their IDs. */
export function replyClaimed(call: Call, ids: readonly StreamId[], justId: boolean): void {
  const { reply } = call;
  reply.array(ids.length);
  if (justId) for (const id of ids) reply.latin1(formatId(id));
  else for (const id of ids) replyEntry(call, 1, id);
}
