// Consumer groups of a stream, as elements in front of its entries. Their names begin with the ID
// 0-0 and go on:
//
//   1, name of a group                            u32 its number   4 last ID that was delivered   20 f64 entries that it has read, -1: not known
//   2, u32 number, name of a consumer             f64 when it asked last   8 f64 when it got something last, -1: never   16 u32 what is pending for it
//   3, u32 number, ID of an entry that is pending f64 when it was delivered last   8 u32 how often   12 name of the consumer
//
// Numbers in names have the highest byte first, those in values the lowest. Times are in ms since
// the epoch.

import { fromLatin1, latin1 } from "../../../base/latin1.ts";
import { LOG_VERSION } from "../../../base/log-version.ts";
import { after, LAST_ID, type StreamId, ZERO_ID } from "./ids.ts";
import type { StreamFacts, StreamValue } from "./stream-value.ts";

export interface Consumer {
  readonly name: string;
  seenMs: number;
  activeMs: number;
  pending: number;
}

export interface PendingEntry {
  readonly id: StreamId;
  deliveredMs: number;
  deliveries: number;
  consumer: string;
}

/** Entries that are read at a time. */
const AT_ONCE = 256;
const ID_BYTES = 16;

const GROUPS = `${ZERO_ID}\x01`;
const CONSUMERS = `${ZERO_ID}\x02`;
const PENDING = `${ZERO_ID}\x03`;

const numbered = (number: number): string =>
  String.fromCharCode(number >>> 24, (number >>> 16) & 0xff, (number >>> 8) & 0xff, number & 0xff);

/** Bytes that a pending entry takes at most beside the name of its consumer. */
export const PENDING_BYTES = 96;

/**
 * The owner of a pending entry that was released with XNACK in Redis 8.8 and then imported. The
 * group needs no consumer of this name.
 */
export const NO_CONSUMER = "";
/** The highest delivery count that is stored. XNACK FATAL of Redis sets a higher one. */
export const MAX_DELIVERIES = 2 ** 32 - 1;

export class Group {
  readonly name: string;
  readonly number: number;
  lastId: StreamId;
  /** -1: not known. */
  entriesRead: number;
  readonly #stream: StreamValue;

  constructor(
    stream: StreamValue,
    name: string,
    number: number,
    lastId: StreamId,
    entriesRead: number,
  ) {
    this.#stream = stream;
    this.name = name;
    this.number = number;
    this.lastId = lastId;
    this.entriesRead = entriesRead;
  }

  static find(stream: StreamValue, name: string): Group | undefined {
    const value = stream.find(GROUPS + name);
    return value === undefined ? undefined : Group.#of(stream, name, value);
  }

  static all(stream: StreamValue): Group[] {
    const first = stream.rank(GROUPS);
    return stream
      .read(first, stream.rank(CONSUMERS) - first)
      .map(({ name, value }) => Group.#of(stream, name.slice(GROUPS.length), value));
  }

  static #of(stream: StreamValue, name: string, value: Uint8Array): Group {
    const data = new DataView(value.buffer, value.byteOffset);
    return new Group(
      stream,
      name,
      data.getUint32(0, true),
      latin1(value, 4, ID_BYTES),
      data.getFloat64(20, true),
    );
  }

  /**
   * The rank of the first entry that it has not been given; the size of the stream where there is
   * none.
   */
  get nextRank(): number {
    const next = after(this.lastId);
    return next === undefined ? this.#stream.size : this.#stream.rank(next);
  }

  save(): void {
    const value = new Uint8Array(28);
    const data = new DataView(value.buffer);
    data.setUint32(0, this.number, true);
    value.set(fromLatin1(this.lastId), 4);
    data.setFloat64(20, this.entriesRead, true);
    this.#stream.put(GROUPS + this.name, value);
  }

  /** Removes it with all that it has. */
  destroy(): void {
    for (const kind of [PENDING, CONSUMERS]) {
      const { first, count } = this.#range(kind);
      if (count > 0) this.#stream.remove(this.#stream.names(first, 1)[0]!, count);
    }
    this.#stream.remove(GROUPS + this.name);
  }

  #range(kind: string): { readonly first: number; readonly count: number } {
    const first = this.#stream.rank(kind + numbered(this.number));
    return { first, count: this.#stream.rank(kind + numbered(this.number + 1)) - first };
  }

  // ---- Consumers
  // ----------------------------------------------------------------------------------------------------

  findConsumer(name: string): Consumer | undefined {
    const value = this.#stream.find(this.#consumerName(name));
    return value === undefined ? undefined : consumerOf(name, value);
  }

  /** A consumer, which is made where there is none: it is asking now. */
  consumerAt(name: string, now: number): Consumer {
    const found = this.findConsumer(name);
    return { name, activeMs: -1, pending: 0, ...found, seenMs: now };
  }

  get consumers(): Consumer[] {
    const { first, count } = this.#range(CONSUMERS);
    return this.#stream
      .read(first, count)
      .map(({ name, value }) => consumerOf(name.slice(CONSUMERS.length + 4), value));
  }

  saveConsumer({ name, seenMs, activeMs, pending }: Consumer): void {
    const value = new Uint8Array(20);
    const data = new DataView(value.buffer);
    data.setFloat64(0, seenMs, true);
    data.setFloat64(8, activeMs, true);
    data.setUint32(16, pending, true);
    this.#stream.put(this.#consumerName(name), value);
  }

  removeConsumer(consumer: Consumer): void {
    for (const { id } of [...this.pendingFrom(ZERO_ID, LAST_ID, consumer)])
      this.#stream.remove(this.#pendingName(id));
    this.#stream.remove(this.#consumerName(consumer.name));
  }

  #consumerName(name: string): string {
    return CONSUMERS + numbered(this.number) + name;
  }

  // ---- What is pending
  // ------------------------------------------------------------------------------------------------

  get pendingCount(): number {
    return this.#range(PENDING).count;
  }

  /** The first and the last entry that is pending, of which there are some. */
  get pendingEdges(): readonly [StreamId, StreamId] {
    const { first, count } = this.#range(PENDING);
    const idAt = (rank: number) => this.#stream.names(rank, 1)[0]!.slice(-ID_BYTES);
    return [idAt(first), idAt(first + count - 1)];
  }

  findPending(id: StreamId): PendingEntry | undefined {
    const value = this.#stream.find(this.#pendingName(id));
    return value === undefined ? undefined : pendingOf(id, value);
  }

  /**
   * What is pending from an ID on, up to another one; of one consumer, if one is given. The stream
   * may change meanwhile, but not be closed.
   */
  *pendingFrom(
    from: StreamId,
    to: StreamId = LAST_ID,
    consumer?: Consumer,
  ): Generator<PendingEntry, void, void> {
    let left = consumer?.pending ?? Number.POSITIVE_INFINITY;
    let next: StreamId | undefined = from;
    while (left > 0 && next !== undefined) {
      const first = this.#stream.rank(this.#pendingName(next));
      const end = this.#stream.rank(PENDING + numbered(this.number + 1));
      const some = this.#stream.read(first, Math.min(AT_ONCE, end - first));
      for (const { name, value } of some) {
        const entry = pendingOf(name.slice(-ID_BYTES), value);
        if (entry.id > to) return;
        if (consumer !== undefined && entry.consumer !== consumer.name) continue;
        left--;
        yield entry;
      }
      next = some.length < AT_ONCE ? undefined : after(some.at(-1)!.name.slice(-ID_BYTES));
    }
  }

  /** Whether anything is pending from an ID on. */
  isPendingFrom(id: StreamId): boolean {
    return (
      this.#stream.rank(this.#pendingName(id)) <
      this.#stream.rank(PENDING + numbered(this.number + 1))
    );
  }

  savePending({ id, deliveredMs, deliveries, consumer }: PendingEntry): void {
    const value = new Uint8Array(12 + consumer.length);
    const data = new DataView(value.buffer);
    data.setFloat64(0, deliveredMs, true);
    const wraps = this.#stream.logVersion < LOG_VERSION.deterministicScripts;
    data.setUint32(8, wraps ? deliveries : Math.min(deliveries, MAX_DELIVERIES), true);
    value.set(fromLatin1(consumer), 12);
    this.#stream.put(this.#pendingName(id), value);
  }

  /**
   * Has entries be pending no more, and counts that for their consumers; `known`: one of them that
   * the caller saves.
   */
  settle(entries: readonly PendingEntry[], known?: Consumer): void {
    const counts = new Map<string, number>();
    for (const { id, consumer } of entries) {
      this.#stream.remove(this.#pendingName(id));
      counts.set(consumer, (counts.get(consumer) ?? 0) + 1);
    }
    this.countOut(counts, known);
  }

  /** Counts how many entries consumers have lost. */
  countOut(counts: ReadonlyMap<string, number>, known?: Consumer): void {
    for (const [name, count] of counts) {
      const consumer = name === known?.name ? known : this.findConsumer(name);
      if (consumer === undefined) continue;
      // A consumer with the name NO_CONSUMER has not counted the entries without an owner.
      consumer.pending = Math.max(0, consumer.pending - count);
      if (consumer !== known) this.saveConsumer(consumer);
    }
  }

  #pendingName(id: StreamId): string {
    return PENDING + numbered(this.number) + id;
  }
}

function consumerOf(name: string, value: Uint8Array): Consumer {
  const data = new DataView(value.buffer, value.byteOffset);
  return {
    name,
    seenMs: data.getFloat64(0, true),
    activeMs: data.getFloat64(8, true),
    pending: data.getUint32(16, true),
  };
}

function pendingOf(id: StreamId, value: Uint8Array): PendingEntry {
  const data = new DataView(value.buffer, value.byteOffset);
  return {
    id,
    deliveredMs: data.getFloat64(0, true),
    deliveries: data.getUint32(8, true),
    consumer: latin1(value, 12),
  };
}

// ---- How far a group has come
// ---------------------------------------------------------------------------------------

/** What the counters of groups are worked out from. */
export interface Extent extends StreamFacts {
  readonly length: number;
  readonly firstId: StreamId;
}

export function extentOf(stream: StreamValue): Extent {
  return { ...stream.facts, length: stream.length, firstId: stream.edges?.[0] ?? ZERO_ID };
}

/** Whether an entry may have been removed behind an ID, which it is not behind itself. */
const hasGaps = ({ length, firstId, maxDeletedId }: Extent, from: StreamId): boolean =>
  length > 0 && maxDeletedId !== ZERO_ID && firstId <= maxDeletedId && from <= maxDeletedId;

/** Entries that were ever added up to an ID; -1 where that is not known. */
export function entriesUpTo(
  { added, length, lastId, firstId, maxDeletedId }: Extent,
  id: StreamId,
): number {
  if (added === 0) return 0;
  if ((length === 0 && id <= lastId) || id === lastId) return added;
  if (id > lastId) return -1;
  if (maxDeletedId !== ZERO_ID && maxDeletedId >= firstId) return -1;
  if (id < firstId) return added - length;
  return id === firstId ? added - length + 1 : -1;
}

/** Whether what a group has read can be counted on from its last ID. */
const isCounted = ({ entriesRead, lastId }: Group, extent: Extent): boolean =>
  entriesRead !== -1 && lastId >= extent.firstId && !hasGaps(extent, lastId);

/** Notes that a group has read an entry, the next one. */
export function noteRead(group: Group, extent: Extent, id: StreamId): void {
  if (isCounted(group, extent)) group.entriesRead++;
  else if (extent.added !== 0) group.entriesRead = entriesUpTo(extent, id);
  group.lastId = id;
}

/** Entries that a group has not read; undefined where that is not known. */
export function lagOf(group: Group, extent: Extent): number | undefined {
  if (extent.added === 0) return 0;
  const read = isCounted(group, extent) ? group.entriesRead : entriesUpTo(extent, group.lastId);
  return read === -1 ? undefined : extent.added - read;
}
