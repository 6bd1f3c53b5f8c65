// Pending entries that go from one consumer to another one.

import type { Call } from "../command.ts";
import type { Consumer, Group, PendingEntry } from "./groups.ts";
import { formatId, type StreamId } from "./ids.ts";
import { entryAt } from "./replies.ts";
import type { StreamValue } from "./stream-value.ts";

export interface ClaimOptions {
  readonly now: number;
  /** Leaves those that were delivered more recently, in ms. */
  readonly leastIdle: number;
  /** Takes entries, too, that are pending for nobody. */
  readonly force: boolean;
  /** Does not count as a delivery. */
  readonly justId: boolean;
  /** When they count as delivered, and how often; undefined: once more. */
  readonly deliveredMs: number;
  readonly deliveries: number | undefined;
}

/**
 * Gives a consumer, which the caller saves, entries that are pending: those that it has got, and
 * those that are gone from the stream.
 */
export function claim(
  stream: StreamValue,
  group: Group,
  consumer: Consumer,
  ids: readonly StreamId[],
  options: ClaimOptions,
): { readonly claimed: StreamId[]; readonly gone: StreamId[] } {
  const claimed: StreamId[] = [];
  const gone: StreamId[] = [];
  for (const id of ids) {
    const held = group.findPending(id);
    if (!stream.has(id)) {
      if (held !== undefined) {
        group.settle([held], consumer);
        gone.push(id);
      }
      continue;
    }
    if (held === undefined && !options.force) continue;
    if (
      held !== undefined &&
      options.leastIdle !== 0 &&
      options.now - held.deliveredMs < options.leastIdle
    )
      continue;
    take(group, consumer, id, held, options);
    claimed.push(id);
  }
  return { claimed, gone };
}

function take(
  group: Group,
  consumer: Consumer,
  id: StreamId,
  held: PendingEntry | undefined,
  options: ClaimOptions,
): void {
  const before = held?.deliveries ?? 1;
  const deliveries = options.deliveries ?? (options.justId ? before : before + 1);
  if (held !== undefined) group.countOut(new Map([[held.consumer, 1]]), consumer);
  consumer.pending++;
  consumer.activeMs = options.now;
  group.savePending({ id, deliveredMs: options.deliveredMs, deliveries, consumer: consumer.name });
}

/** Replies entries of the stream at argument 1, or only their IDs. */
export function replyClaimed(call: Call, ids: readonly StreamId[], justId: boolean): void {
  const { reply } = call;
  const entries = justId ? [] : ids.map((id) => entryAt(call, 1, id)!);
  reply.array(ids.length);
  if (justId) for (const id of ids) reply.latin1(formatId(id));
  else for (const entry of entries) reply.raw(entry);
}
