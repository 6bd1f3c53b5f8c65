// How far a consumer group in a ring has read. Delivering entries does not change the group's own
// element, because the last write to it would win. Each member records its deliveries in an element
// of its own instead, and the group's progress is the union of these elements:
//
//    0 f64 time of the last change   8 epoch   16 start   32 last delivered ID   48 checked ID
//   64 f64 entries read, or -1   72 the delivered ranges (delivered.ts)
//
// The group reads the entries above `start`. Only the member that wrote an element uses its
// `checked` ID: all entries up to that ID that the member holds have been delivered. XGROUP SETID
// begins a new epoch, which makes the elements of other epochs obsolete.
//
// Nothing here depends on stamps or tombstones, so copies, repairs and restarts change nothing.

import { latin1, writeLatin1 } from "../../base/latin1.ts";
import type { Decoder } from "../../store/elements.ts";
import {
  type DeliveredRange,
  findRange,
  joinRanges,
  RANGE_BYTES,
  readRanges,
  writeRanges,
} from "./delivered.ts";
import { PROGRESS, ranksOf } from "./group-elements.ts";
import {
  after,
  before,
  earlierOf,
  FIRST_ID,
  idAt,
  laterOf,
  numbered,
  numberIn,
  type StreamId,
  ZERO_ID,
} from "./ids.ts";
import { memberOf, type StreamValue } from "./stream-value.ts";

/** An epoch is a u32 counter followed by the u32 writer that began it. */
export const FIRST_EPOCH = "\0".repeat(8);
export const nextEpoch = (epoch: string, writer: number): string =>
  numbered(numberIn(epoch, 0) + 1) + numbered(writer);

const CHECKED_AT = 48;
const RANGES_AT = 72;
const WRITER_AT = PROGRESS.length + 4;
/** With more ranges than this, those whose entries have all been removed are dropped. */
const FEW_RANGES = 4;
const CLEANUP_INTERVAL_MS = 60_000;

/** The position in a group's own element: where the group was created, or last moved to. */
interface GroupStart {
  readonly number: number;
  readonly lastId: StreamId;
  readonly entriesRead: number;
}

type ProgressPart = ReturnType<typeof progressAt>;

interface ProgressElement {
  readonly name: string;
  readonly part: ProgressPart;
}

/** Decodes the value of a progress element. */
export const progressOf = (value: Uint8Array): ProgressPart =>
  progressAt(value, new DataView(value.buffer, value.byteOffset), 0, value.length);

function progressAt(bytes: Uint8Array, data: DataView, at: number, end: number) {
  return {
    savedMs: data.getFloat64(at, true),
    epoch: latin1(bytes, at + 8, 8),
    start: idAt(data, at + 16),
    lastId: idAt(data, at + 32),
    checked: idAt(data, at + CHECKED_AT),
    entriesRead: data.getFloat64(at + 64, true),
    ranges: readRanges(data, at + RANGES_AT, end),
  };
}

const elementAt: Decoder<ProgressElement> = ({ bytes, data }, name, value, end) => ({
  name: latin1(bytes, name, value - name),
  part: progressAt(bytes, data, value, end),
});

/** Returns the union of a group's progress elements. */
export function unionOf(group: GroupStart, epoch: string, elements: readonly ProgressPart[]) {
  const parts = elements.filter((part) => part.epoch === epoch);
  let { lastId, entriesRead } = group;
  let start = lastId;
  const ranges: DeliveredRange[] = [];
  for (const part of parts) {
    for (const range of part.ranges) ranges.push(range);
    start = earlierOf(start, part.start);
    if (part.lastId > lastId || (part.lastId === lastId && part.entriesRead > entriesRead)) {
      ({ lastId, entriesRead } = part);
    }
  }
  return { start, lastId, entriesRead, ranges: joinRanges(ranges) };
}

export class Progress {
  lastId: StreamId;
  entriesRead: number;
  /** True if a member other than this one has changed the group too. */
  readonly isShared: boolean;
  readonly #stream: StreamValue;
  readonly #name: string;
  readonly #epoch: string;
  #start: StreamId;
  #checked: StreamId;
  #ranges: DeliveredRange[];
  /** The time at which this writer last saved its element, or undefined if it has none. */
  #savedMs: number | undefined;
  /** The elements from this member's earlier runs. The next save replaces them. */
  #replaced: string[] = [];

  /** Returns undefined if the group needs no more than its own element. */
  static read(stream: StreamValue, group: GroupStart, epoch: string): Progress | undefined {
    const { first, count } = ranksOf(stream, PROGRESS, group.number);
    if (count === 0 && !stream.isReplicated) return undefined;
    return new Progress(stream, group, epoch, stream.readAs(first, count, elementAt));
  }

  private constructor(
    stream: StreamValue,
    group: GroupStart,
    epoch: string,
    elements: readonly ProgressElement[],
  ) {
    this.#stream = stream;
    this.#name = PROGRESS + numbered(group.number) + numbered(stream.writer);
    this.#epoch = epoch;
    const parts = elements.map(({ part }) => part);
    const union = unionOf(group, epoch, parts);
    this.#start = union.start;
    this.lastId = union.lastId;
    this.entriesRead = union.entriesRead;
    this.#ranges = union.ranges;
    const members = new Set<number>();
    let own: ProgressPart | undefined;
    for (const { name, part } of elements) {
      const member = memberOf(numberIn(name, WRITER_AT));
      members.add(member);
      if (name === this.#name) own = part;
      else if (member === memberOf(stream.writer)) this.#replaced.push(name);
    }
    this.isShared = members.size > 1;
    this.#savedMs = own?.savedMs;
    this.#checked = own?.epoch === epoch && own.start === this.#start ? own.checked : this.#start;
  }

  /** True about once a minute while the group is being read. */
  get isDueForCleanup(): boolean {
    const intervalOf = (ms: number) => Math.floor(ms / CLEANUP_INTERVAL_MS);
    const isDue = intervalOf(this.#savedMs ?? 0) !== intervalOf(this.#stream.now);
    return isDue && this.#stream.isReplicated;
  }

  /** Returns up to `count` undelivered entries that are not above the last delivered ID. */
  lateIds(count: number): StreamId[] {
    const stream = this.#stream;
    const ids: StreamId[] = [];
    const end = stream.rankAfter(this.lastId);
    const checked = lowered(this.#checked, this.#start, stream.mergedFrom(false));
    for (let rank = stream.rankAfter(checked); rank < end && ids.length < count;) {
      const id = stream.idAt(rank);
      const writer = stream.writerAt(rank);
      const range = findRange(this.#ranges, writer, id);
      if (range === undefined) {
        ids.push(id);
        rank++;
      } else {
        rank = stream.skipWriter(rank, Math.min(end, stream.rankAfter(range.last)), writer);
      }
    }
    return ids;
  }

  /** Records the delivery of the lowest undelivered entries. No IDs means that there are none. */
  deliver(ids: readonly StreamId[], entriesRead: number): void {
    const stream = this.#stream;
    const { writer: self } = stream;
    const added = ids.map((id): DeliveredRange => {
      const rank = stream.rank(id);
      const writer = stream.writerAt(rank);
      // This member holds all of its own entries, and entries without a writer came in one write.
      const first = writer === self || writer === 0 ? FIRST_ID : id;
      return { writer, previous: stream.previousAt(rank), first, last: id };
    });
    // This member may still add entries below a last ID that another member has delivered.
    const checked = ids.at(-1) ?? laterOf(this.#start, earlierOf(this.lastId, stream.topId));
    const hasChanged = ids.length > 0 || checked !== this.#checked || this.isDueForCleanup;
    this.#ranges = joinRanges(this.#ranges.concat(added));
    this.lastId = laterOf(this.lastId, checked);
    this.entriesRead = entriesRead;
    this.#checked = checked;
    this.#takeMerged();
    if (hasChanged) this.save();
  }

  /** Makes entries of a restored stream late again. `ids` is sorted and not empty. */
  restoreLate(ids: readonly StreamId[]): void {
    this.#start = before(ids[0]!)!;
    this.#checked = this.#start;
    // Restored entries have the writer 0. The ranges are the gaps between the late ones.
    this.#ranges = ids.flatMap((id, i) => {
      const last = i + 1 < ids.length ? before(ids[i + 1]!)! : this.lastId;
      return id < last ? [{ writer: 0, previous: 0, first: after(id)!, last }] : [];
    });
    this.save();
  }

  /** Records that this member changes the group, which isShared depends on. */
  join(): void {
    if (this.#savedMs === undefined) this.save();
  }

  save(): void {
    const stream = this.#stream;
    if (this.#ranges.length > FEW_RANGES) {
      this.#ranges = this.#ranges.filter(
        ({ writer, first, last }) =>
          writer === stream.writer || stream.rank(first) < stream.rankAfter(last),
      );
    }
    this.#savedMs = stream.now;
    stream.write(this.#name, RANGES_AT + this.#ranges.length * RANGE_BYTES, (memory, at) => {
      const { bytes, data } = memory;
      data.setFloat64(at, stream.now, true);
      writeLatin1(bytes, at + 8, this.#epoch + this.#start + this.lastId + this.#checked);
      data.setFloat64(at + 64, this.entriesRead, true);
      writeRanges(memory, at + RANGES_AT, this.#ranges);
    });
    for (const name of this.#replaced.splice(0)) stream.remove(name);
  }

  /**
   * Resets the stream's record of merged entries. That record is shared by all groups, so the checked
   * IDs of the other groups are lowered first.
   */
  #takeMerged(): void {
    const stream = this.#stream;
    const from = stream.mergedFrom(false);
    if (from === undefined || !stream.isLarge) return;
    const first = stream.rank(PROGRESS);
    const own = numbered(stream.writer);
    for (const { name, value } of stream.read(first, stream.rank(FIRST_ID) - first)) {
      if (name === this.#name || name.slice(WRITER_AT) !== own) continue;
      const { checked, start } = progressOf(value);
      const lower = lowered(checked, start, from);
      if (lower === checked) continue;
      writeLatin1(value, CHECKED_AT, lower);
      stream.put(name, value);
    }
    stream.mergedFrom(true);
  }
}

/** Returns a checked ID that lies below the entries that have been merged from an ID on. */
function lowered(checked: StreamId, start: StreamId, mergedFrom: StreamId | undefined): StreamId {
  if (mergedFrom === undefined || mergedFrom > checked) return checked;
  return laterOf(start, before(mergedFrom) ?? ZERO_ID);
}
