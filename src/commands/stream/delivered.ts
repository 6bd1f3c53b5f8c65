// The set of entries that a consumer group in a ring has been given.
//
// The last delivered ID does not describe that set, because a merge can insert entries below it. The
// set is therefore stored as ranges of IDs for each writer. An entry names its writer's previous
// entry (assembly/kernel/types/stream-origins.ts), and a range grows only along those links, so it
// never covers an entry that is still on its way. Without faults there is a single range.

import { writeLatin1 } from "../../base/latin1.ts";
import type { Views } from "../../store/elements.ts";
import { idAt, laterOf, numberIn, type StreamId } from "./ids.ts";

/** All entries of one writer from `first` to `last`, inclusive. */
export interface DeliveredRange {
  readonly writer: number;
  /** The checksum of the ID that the writer added before `first`. */
  readonly previous: number;
  readonly first: StreamId;
  readonly last: StreamId;
}

/** A stored range: 0 u32 writer   4 u32 previous   8 first   24 last */
export const RANGE_BYTES = 40;

/** Must agree with putOrigin() in the kernel. */
const checksumOf = (id: StreamId): number =>
  (Math.imul(numberIn(id, 4), 0x9e3779b1) + numberIn(id, 12)) >>> 0;

/** Sorts ranges by writer and ID, and joins those that overlap or are linked. */
export function joinRanges(ranges: readonly DeliveredRange[]): DeliveredRange[] {
  const sorted = [...ranges].sort(
    (a, b) => a.writer - b.writer || (a.first < b.first ? -1 : a.first > b.first ? 1 : 0),
  );
  const joined: DeliveredRange[] = [];
  for (const range of sorted) {
    const before = joined.at(-1);
    const continues =
      before?.writer === range.writer &&
      (range.first <= before.last || range.previous === checksumOf(before.last));
    if (!continues) joined.push(range);
    else joined[joined.length - 1] = { ...before, last: laterOf(before.last, range.last) };
  }
  return joined;
}

/** Returns the range that contains an entry. `ranges` is a result of joinRanges(). */
export function findRange(
  ranges: readonly DeliveredRange[],
  writer: number,
  id: StreamId,
): DeliveredRange | undefined {
  let low = 0;
  for (let high = ranges.length; low < high;) {
    const middle = (low + high) >> 1;
    const range = ranges[middle]!;
    if (range.writer < writer || (range.writer === writer && range.last < id)) low = middle + 1;
    else high = middle;
  }
  const range = ranges[low];
  return range?.writer === writer && range.first <= id ? range : undefined;
}

export function readRanges(data: DataView, from: number, end: number): DeliveredRange[] {
  const ranges: DeliveredRange[] = [];
  for (let at = from; at + RANGE_BYTES <= end; at += RANGE_BYTES) {
    ranges.push({
      writer: data.getUint32(at, true),
      previous: data.getUint32(at + 4, true),
      first: idAt(data, at + 8),
      last: idAt(data, at + 24),
    });
  }
  return ranges;
}

export function writeRanges(
  { bytes, data }: Views,
  from: number,
  ranges: readonly DeliveredRange[],
) {
  for (const [i, { writer, previous, first, last }] of ranges.entries()) {
    const at = from + i * RANGE_BYTES;
    data.setUint32(at, writer, true);
    data.setUint32(at + 4, previous, true);
    writeLatin1(bytes, at + 8, first);
    writeLatin1(bytes, at + 24, last);
  }
}
