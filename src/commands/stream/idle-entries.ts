// Finds the pending entries that have been idle longest, for XREADGROUP … CLAIM. Pending entries are
// stored in the order of their IDs, so the search reads the times of all of them.

import { STREAM_BYTES } from "../../base/layouts/collections.ts";
import type { Decoder } from "../../store/elements.ts";
import { PENDING, ranksOf } from "./group-elements.ts";
import type { Group, PendingEntry } from "./groups.ts";
import { idAt, type StreamId } from "./ids.ts";
import type { StreamValue } from "./stream-value.ts";

/** The number of pending entries that are read from the kernel at a time. */
const AT_ONCE = 256;

interface Candidate {
  readonly id: StreamId;
  /** The stored time, which is negative for a released entry. */
  readonly time: number;
}

/**
 * Returns up to `count` pending entries that were delivered no later than `latestMs`. Released entries
 * come first, and then the oldest deliveries. Entries that were deleted from the stream are skipped.
 */
export function idleEntries(
  stream: StreamValue,
  group: Group,
  latestMs: number,
  count: number,
): PendingEntry[] {
  if (latestMs < 0) return [];
  const pending = ranksOf(stream, PENDING, group.number);
  let found: Candidate[] = [];
  let worst = Number.POSITIVE_INFINITY;
  const candidateAt: Decoder<Candidate | undefined> = ({ data }, _, value) => {
    const time = data.getFloat64(value, true);
    return time <= latestMs && time < worst
      ? { id: idAt(data, value - STREAM_BYTES.id), time }
      : undefined;
  };
  const oldest = () => found.sort((one, other) => one.time - other.time).slice(0, count);
  for (let done = 0; done < pending.count; done += AT_ONCE) {
    const length = Math.min(AT_ONCE, pending.count - done);
    for (const one of stream.readAs(pending.first + done, length, candidateAt)) {
      if (one === undefined || one.time >= worst || !stream.has(one.id)) continue;
      if (found.push(one) < 2 * count) continue;
      found = oldest();
      worst = found.at(-1)!.time;
    }
  }
  return oldest().map(({ id }) => group.findPending(id)!);
}
