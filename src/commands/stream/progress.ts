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

import { fromLatin1, latin1 } from "../../base/latin1.ts";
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

type ProgressPart = ReturnType<typeof progressOf>;

/** Decodes a progress element. */
export function progressOf(value: Uint8Array) {
  const data = new DataView(value.buffer, value.byteOffset);
  return {
    savedMs: data.getFloat64(0, true),
    epoch: latin1(value, 8, 8),
    start: latin1(value, 16, 16),
    lastId: latin1(value, 32, 16),
    checked: latin1(value, CHECKED_AT, 16),
    entriesRead: data.getFloat64(64, true),
    ranges: readRanges(value, RANGES_AT),
  };
}

/** Returns the union of a group's progress elements. */
export function unionOf(group: GroupStart, epoch: string, elements: readonly ProgressPart[]) {
  const parts = elements.filter((part) => part.epoch === epoch);
  let { lastId, entriesRead } = group;
  let start = lastId;
  for (const part of parts) {
    start = earlierOf(start, part.start);
    if (part.lastId > lastId || (part.lastId === lastId && part.entriesRead > entriesRead)) {
      ({ lastId, entriesRead } = part);
    }
  }
  return { start, lastId, entriesRead, ranges: joinRanges(parts.flatMap((part) => part.ranges)) };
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
    return new Progress(stream, group, epoch, stream.read(first, count));
  }

  private constructor(
    stream: StreamValue,
    group: GroupStart,
    epoch: string,
    elements: readonly { readonly name: string; readonly value: Uint8Array }[],
  ) {
    this.#stream = stream;
    this.#name = PROGRESS + numbered(group.number) + numbered(stream.writer);
    this.#epoch = epoch;
    const parts = elements.map(({ value }) => progressOf(value));
    const union = unionOf(group, epoch, parts);
    this.#start = union.start;
    this.lastId = union.lastId;
    this.entriesRead = union.entriesRead;
    this.#ranges = union.ranges;
    const members = new Set<number>();
    let own: ProgressPart | undefined;
    for (const [i, { name }] of elements.entries()) {
      const member = memberOf(numberIn(name, WRITER_AT));
      members.add(member);
      if (name === this.#name) own = parts[i];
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
    for (let rank = stream.rankAfter(checked); rank < end && ids.length < count; ) {
      const id = stream.names(rank, 1)[0]!;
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
    const checked =
      ids.at(-1) ?? laterOf(this.#start, earlierOf(this.lastId, stream.edges?.[1] ?? ZERO_ID));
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
    const value = new Uint8Array(RANGES_AT + this.#ranges.length * RANGE_BYTES);
    const data = new DataView(value.buffer);
    this.#savedMs = stream.now;
    data.setFloat64(0, this.#savedMs, true);
    value.set(fromLatin1(this.#epoch + this.#start + this.lastId + this.#checked), 8);
    data.setFloat64(64, this.entriesRead, true);
    writeRanges(value, RANGES_AT, this.#ranges);
    stream.put(this.#name, value);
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
      value.set(fromLatin1(lower), CHECKED_AT);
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
