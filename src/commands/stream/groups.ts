// The consumer groups of a stream, with their consumers and pending entries. group-elements.ts
// describes how they are stored, and progress.ts what a ring adds so that they merge.

import { latin1, writeLatin1 } from "../../base/latin1.ts";
import { STREAM_BYTES } from "../../base/layouts/collections.ts";
import { LOG_VERSION } from "../../base/log-version.ts";
import type { Decoder } from "../../store/elements.ts";
import {
  CONSUMERS,
  GROUPS,
  groupName,
  groupNumberAt,
  isReleasedTime,
  ownedName,
  PENDING,
  RELEASED_TIME,
  ranksOf,
  ranksOfGroups,
  removeOwned,
} from "./group-elements.ts";
import { newGroupNumber, removeOrphans } from "./group-numbers.ts";
import { after, idAt, LAST_ID, type StreamId, ZERO_ID } from "./ids.ts";
import { FIRST_EPOCH, nextEpoch, Progress } from "./progress.ts";
import type { ElementName, StreamFacts, StreamValue } from "./stream-value.ts";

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
  /**
   * Set if XNACK has released the entry: its position among the group's releases. Such an entry has
   * the delivery time 0 and NO_CONSUMER.
   */
  readonly release?: number | undefined;
}

/** The number of pending entries that are read from the kernel at a time. */
const AT_ONCE = 256;

const GROUP_BYTES = 28;

/** The maximum size of a pending entry, without the name of its consumer. */
export const PENDING_BYTES = 96;

/** The consumer of a pending entry without an owner. The group needs no consumer of this name. */
export const NO_CONSUMER = "";
/** The highest delivery count that is stored. It stands for FATAL_DELIVERIES. */
export const MAX_DELIVERIES = 2 ** 32 - 1;
/** The delivery count after XNACK FATAL. */
export const FATAL_DELIVERIES = 2n ** 63n - 1n;

export class Group {
  readonly name: string;
  readonly number: number;
  lastId: StreamId;
  /** The number of entries that the group has read, or -1 if it is unknown. */
  entriesRead: number;
  readonly #stream: StreamValue;
  #epoch = FIRST_EPOCH;
  /** Undefined unless the group is in a ring, or was read in a ring and then imported. */
  #progress: Progress | undefined;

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

  /** Creates a group that does not exist. */
  static create(stream: StreamValue, name: string, lastId: StreamId, entriesRead: number): void {
    if (!stream.isReplicated) {
      const { lastId: streamLastId, maxDeletedId, added, nextGroup } = stream.facts;
      new Group(stream, name, nextGroup, lastId, entriesRead).save();
      stream.setFacts({ lastId: streamLastId, maxDeletedId, added, nextGroup: nextGroup + 1 });
      return;
    }
    const used = Group.#numbers(stream);
    const number = newGroupNumber(stream, name, used);
    removeOwned(stream, number);
    removeOrphans(stream, used);
    new Group(stream, name, number, lastId, entriesRead).save();
    // Another member may create the same group with a later start, and overwrite the element.
    Group.find(stream, name)!.#progress!.save();
  }

  /** Removes a group with its consumers and pending entries. Returns false if it does not exist. */
  static destroy(stream: StreamValue, name: string): boolean {
    const number = stream.find(groupName(name), groupNumberAt);
    if (number === undefined) return false;
    removeOwned(stream, number);
    stream.remove(groupName(name));
    if (stream.isReplicated) removeOrphans(stream, Group.#numbers(stream));
    return true;
  }

  static #numbers(stream: StreamValue): Set<number> {
    const { first, count } = ranksOfGroups(stream);
    return new Set(stream.readAs(first, count, groupNumberAt));
  }

  static exists(stream: StreamValue, name: string): boolean {
    return stream.hasElement(groupName(name));
  }

  static find(stream: StreamValue, name: string): Group | undefined {
    const stored = stream.find(groupName(name), groupAt);
    return stored && Group.#of(stream, stored);
  }

  static all(stream: StreamValue): Group[] {
    const { first, count } = ranksOfGroups(stream);
    return stream.readAs(first, count, groupAt).map((stored) => Group.#of(stream, stored));
  }

  static #of(stream: StreamValue, stored: StoredGroup): Group {
    const group = new Group(stream, stored.name, stored.number, stored.lastId, stored.entriesRead);
    group.#epoch = stored.epoch;
    const progress = Progress.read(stream, group, group.#epoch);
    if (progress !== undefined) {
      group.#progress = progress;
      group.lastId = progress.lastId;
      group.entriesRead = progress.entriesRead;
    }
    return group;
  }

  /** The rank of the first entry above the last delivered ID, or the size if there is none. */
  get nextRank(): number {
    return this.#stream.rankAfter(this.lastId);
  }

  /** Returns the number of entries that `>` would deliver, counting at most `maxLate` late ones. */
  unreadCount(maxLate = Number.POSITIVE_INFINITY): number {
    return this.#stream.size - this.nextRank + this.lateIds(maxLate).length;
  }

  /** Returns up to `count` undelivered entries that a merge has put below the last delivered ID. */
  lateIds(count: number): StreamId[] {
    return this.#progress?.lateIds(count) ?? [];
  }

  /** Makes entries of a stream that was restored in a ring late again. */
  restoreLate(ids: readonly StreamId[]): void {
    if (ids.length > 0) Progress.read(this.#stream, this, this.#epoch)!.restoreLate(ids);
  }

  /** Returns the next entries to deliver, at most `count`. */
  unreadIds(count: number): StreamId[] {
    const late = this.lateIds(count);
    const next = this.#stream.ids(this.nextRank, count - late.length);
    return late.length === 0 ? next : late.concat(next);
  }

  /** Records the delivery of the entries that unreadIds() has returned, which may be none. */
  deliver(ids: readonly StreamId[]): void {
    const stream = this.#stream;
    const progress = this.#progress;
    const hasLate = ids.length > 0 && ids[0]! <= this.lastId;
    const extent = ids.length > 0 ? extentOf(stream) : undefined;
    for (const id of ids) {
      if (id > this.lastId) noteRead(this, extent!, id);
      else if (this.entriesRead !== -1) this.entriesRead++;
    }
    if (progress === undefined) {
      if (ids.length > 0) this.save();
      return;
    }
    if (extent !== undefined && (hasLate || this.#isMerged) && ids.at(-1)! >= this.lastId) {
      this.entriesRead = extent.added - (stream.size - this.nextRank);
    }
    if (progress.isDueForCleanup) removeOrphans(stream, Group.#numbers(stream));
    progress.deliver(ids, this.entriesRead);
  }

  /** Makes the group continue after an ID. Entries up to that ID are not delivered. */
  moveTo(lastId: StreamId, entriesRead: number): void {
    this.lastId = lastId;
    this.entriesRead = entriesRead;
    if (this.#progress !== undefined) this.#epoch = nextEpoch(this.#epoch, this.#stream.writer);
    this.save();
    this.#progress &&= Progress.read(this.#stream, this, this.#epoch);
  }

  /** Returns the entries read and the lag that XINFO reports. Undefined means unknown. */
  position(extent: Extent): { entriesRead: number | undefined; lag: number | undefined } {
    // The counters still include trimmed entries, and an empty stream has no first ID to show that.
    const isEmpty = extent.length === 0 && this.#stream.logVersion >= LOG_VERSION.waitInScripts;
    const lag = isEmpty ? 0 : lagOf(this, extent);
    const entriesRead = this.entriesRead === -1 ? undefined : this.entriesRead;
    if (this.#progress === undefined) return { entriesRead, lag };
    // Redis derives the lag from counters, which concurrent members may have counted twice.
    const isMerged = this.#isMerged;
    const above = this.#stream.size - this.nextRank;
    if (!isMerged && lag === above && entriesRead !== undefined) return { entriesRead, lag };
    const unread = this.unreadCount();
    if (!isMerged && unread === above) return { entriesRead, lag };
    return { entriesRead: extent.added - unread, lag: unread };
  }

  /** True if several members have changed the group or removed entries. */
  get #isMerged(): boolean {
    return this.#isShared || this.#stream.hasSeveralShares;
  }

  /** True if several members have changed the group, so its consumers' counts may be wrong. */
  get #isShared(): boolean {
    return this.#progress?.isShared === true;
  }

  save(): void {
    const epoch = this.#epoch === FIRST_EPOCH ? "" : this.#epoch;
    this.#stream.write(groupName(this.name), GROUP_BYTES + epoch.length, ({ bytes, data }, at) => {
      data.setUint32(at, this.number, true);
      writeLatin1(bytes, at + 4, this.lastId);
      data.setFloat64(at + 20, this.entriesRead, true);
      writeLatin1(bytes, at + GROUP_BYTES, epoch);
    });
  }

  #range(kind: string): { readonly first: number; readonly count: number } {
    return ranksOf(this.#stream, kind, this.number);
  }

  // Consumers

  findConsumer(name: string): Consumer | undefined {
    return this.#stream.find(this.#consumerName(name), consumerAt);
  }

  /** Returns a consumer, or a new one if it does not exist, with `now` as its last attempt. */
  consumerAt(name: string, now: number): Consumer {
    const found = this.findConsumer(name);
    return { name, seenMs: now, activeMs: found?.activeMs ?? -1, pending: found?.pending ?? 0 };
  }

  /** All consumers, sorted by name, with exact numbers of pending entries. */
  get consumers(): Consumer[] {
    const { first, count } = this.#range(CONSUMERS);
    const stored = this.#stream.readAs(first, count, consumerAt);
    if (!this.#isShared) return stored;
    const all = new Map(stored.map((consumer) => [consumer.name, { ...consumer, pending: 0 }]));
    for (const { consumer: name, deliveredMs, release } of this.pendingFrom(ZERO_ID)) {
      if (release !== undefined) continue;
      // One member may have deleted the consumer while another delivered entries to it.
      if (!all.has(name) && name !== NO_CONSUMER) {
        all.set(name, { name, seenMs: deliveredMs, activeMs: deliveredMs, pending: 0 });
      }
      const consumer = all.get(name);
      if (consumer !== undefined) consumer.pending++;
    }
    return [...all.values()].sort((one, other) => (one.name < other.name ? -1 : 1));
  }

  /** The length of `consumers`. */
  get consumerCount(): number {
    return this.#isShared ? this.consumers.length : this.#range(CONSUMERS).count;
  }

  /** Like findConsumer(), but also finds a consumer of which only pending entries are left. */
  listedConsumer(name: string): Consumer | undefined {
    const found = this.findConsumer(name);
    if (found !== undefined || !this.#isShared) return found;
    return this.consumers.find((consumer) => consumer.name === name);
  }

  saveConsumer({ name, seenMs, activeMs, pending }: Consumer): void {
    this.#progress?.join();
    this.#stream.write(this.#consumerName(name), 20, ({ data }, at) => {
      data.setFloat64(at, seenMs, true);
      data.setFloat64(at + 8, activeMs, true);
      data.setUint32(at + 16, pending, true);
    });
  }

  /** Removes a consumer with its pending entries, and returns the number of those. */
  removeConsumer(consumer: Consumer): number {
    const pending = [...this.pendingFrom(ZERO_ID, LAST_ID, consumer)];
    this.#progress?.join();
    for (const { id } of pending) this.#stream.remove(this.#pendingName(id));
    if (this.findConsumer(consumer.name)) this.#stream.remove(this.#consumerName(consumer.name));
    return this.#isShared ? pending.length : consumer.pending;
  }

  #consumerName(name: string): ElementName {
    return ownedName(CONSUMERS, this.number, name);
  }

  // Pending entries

  get pendingCount(): number {
    return this.#range(PENDING).count;
  }

  /** The first and the last pending ID. There must be at least one. */
  get pendingEdges(): readonly [StreamId, StreamId] {
    const { first, count } = this.#range(PENDING);
    return [this.#stream.idAt(first), this.#stream.idAt(first + count - 1)];
  }

  findPending(id: StreamId): PendingEntry | undefined {
    return this.#stream.find(this.#pendingName(id), pendingAt);
  }

  /**
   * Yields the pending entries in a range of IDs, optionally only those of one consumer. The stream
   * may be changed in between, but must stay open.
   */
  *pendingFrom(
    from: StreamId,
    to: StreamId = LAST_ID,
    consumer?: Consumer,
  ): Generator<PendingEntry, void, void> {
    let left = (this.#isShared ? undefined : consumer?.pending) ?? Number.POSITIVE_INFINITY;
    let next: StreamId | undefined = from;
    while (left > 0 && next !== undefined) {
      const first = this.#stream.rank(this.#pendingName(next));
      const end = this.#stream.rank(ownedName(PENDING, this.number + 1));
      const some = this.#stream.readAs(first, Math.min(AT_ONCE, end - first), pendingAt);
      for (const entry of some) {
        if (entry.id > to) return;
        if (consumer !== undefined && !isOwnedBy(entry, consumer)) continue;
        left--;
        yield entry;
      }
      next = some.length < AT_ONCE ? undefined : after(some.at(-1)!.id);
    }
  }

  /** Returns true if an entry with this ID or a higher one is pending. */
  isPendingFrom(id: StreamId): boolean {
    return (
      this.#stream.rank(this.#pendingName(id)) <
      this.#stream.rank(ownedName(PENDING, this.number + 1))
    );
  }

  /** Makes entries pending without an owner. They are claimed after those released earlier. */
  release(entries: readonly Pick<PendingEntry, "id" | "deliveries">[]): void {
    if (entries.length === 0) return;
    let count = this.#nextRelease();
    this.#progress?.join();
    for (const { id, deliveries } of entries) {
      this.savePending({ id, deliveredMs: 0, deliveries, consumer: NO_CONSUMER, release: count++ });
    }
  }

  /** Returns the position after that of the last released entry. */
  #nextRelease(): number {
    const { first, count } = this.#range(PENDING);
    let next = 0;
    const note: Decoder<void> = ({ data }, _, value) => {
      const time = data.getFloat64(value, true);
      if (isReleasedTime(time)) next = Math.max(next, time - RELEASED_TIME + 1);
    };
    for (let done = 0; done < count; done += AT_ONCE) {
      this.#stream.readAs(first + done, Math.min(AT_ONCE, count - done), note);
    }
    return next;
  }

  savePending({ id, deliveredMs, deliveries, consumer, release }: PendingEntry): void {
    const wraps = this.#stream.logVersion < LOG_VERSION.deterministicScripts;
    this.#stream.write(this.#pendingName(id), 12 + consumer.length, ({ bytes, data }, at) => {
      data.setFloat64(at, release === undefined ? deliveredMs : RELEASED_TIME + release, true);
      data.setUint32(at + 8, wraps ? deliveries : Math.min(deliveries, MAX_DELIVERIES), true);
      writeLatin1(bytes, at + 12, consumer);
    });
  }

  /**
   * Acknowledges entries and updates the counts of their consumers. `known` is a consumer that the
   * caller has loaded and will save.
   */
  settle(entries: readonly PendingEntry[], known?: Consumer): void {
    for (const { id } of entries) this.#stream.remove(this.#pendingName(id));
    this.countOut(entries, known);
  }

  /** Subtracts entries from the pending counts of their consumers. */
  countOut(pending: readonly PendingEntry[], known?: Consumer): void {
    const entries = pending.filter(({ release }) => release === undefined);
    if (entries.length === 0) return;
    const first = entries[0]!.consumer;
    if (entries.every(({ consumer }) => consumer === first)) {
      this.#subtract(first, entries.length, known);
      return;
    }
    const counts = new Map<string, number>();
    for (const { consumer } of entries) counts.set(consumer, (counts.get(consumer) ?? 0) + 1);
    for (const [name, count] of counts) this.#subtract(name, count, known);
  }

  #subtract(name: string, count: number, known: Consumer | undefined): void {
    const consumer = name === known?.name ? known : this.findConsumer(name);
    if (consumer === undefined) return;
    // A consumer with the name NO_CONSUMER has not counted the entries without an owner.
    consumer.pending = Math.max(0, consumer.pending - count);
    if (consumer !== known) this.saveConsumer(consumer);
  }

  #pendingName(id: StreamId): ElementName {
    return ownedName(PENDING, this.number, id);
  }
}

export interface StoredGroup extends Pick<Group, "name" | "number" | "lastId" | "entriesRead"> {
  readonly epoch: string;
}

const textOf = (bytes: Uint8Array, from: number, to: number) => latin1(bytes, from, to - from);

export const groupAt: Decoder<StoredGroup> = ({ bytes, data }, name, value, end) => ({
  name: textOf(bytes, name + GROUPS.length, value),
  number: data.getUint32(value, true),
  lastId: idAt(data, value + 4),
  entriesRead: data.getFloat64(value + 20, true),
  epoch: textOf(bytes, value + GROUP_BYTES, end) || FIRST_EPOCH,
});

export const consumerAt: Decoder<Consumer> = ({ bytes, data }, name, value) => ({
  name: textOf(bytes, name + CONSUMERS.length + 4, value),
  seenMs: data.getFloat64(value, true),
  activeMs: data.getFloat64(value + 8, true),
  pending: data.getUint32(value + 16, true),
});

export const pendingAt: Decoder<PendingEntry> = ({ bytes, data }, _, value, end) => {
  const time = data.getFloat64(value, true);
  const isReleased = isReleasedTime(time);
  return {
    id: idAt(data, value - STREAM_BYTES.id),
    deliveredMs: isReleased ? 0 : time,
    deliveries: data.getUint32(value + 8, true),
    consumer: textOf(bytes, value + 12, end),
    release: isReleased ? time - RELEASED_TIME : undefined,
  };
};

const isOwnedBy = ({ consumer, release }: PendingEntry, { name }: Consumer): boolean =>
  consumer === name && release === undefined;

/** Returns true if XCLAIM and XPENDING count an entry as idle for at least `leastMs`. */
export const isIdleFor = (entry: PendingEntry, leastMs: number, now: number): boolean =>
  leastMs === 0 || entry.release !== undefined || now - entry.deliveredMs >= leastMs;

// The entries-read counter and the lag, computed as in Redis

/** The metadata from which the counters of groups are computed. */
export interface Extent extends StreamFacts {
  readonly length: number;
  readonly firstId: StreamId;
}

export function extentOf(stream: StreamValue): Extent {
  const { lastId, maxDeletedId, added, nextGroup, length } = stream.facts;
  const firstId = length === 0 ? ZERO_ID : stream.idAt(stream.size - length);
  return { lastId, maxDeletedId, added, nextGroup, length, firstId };
}

/** Returns true if an entry with this ID or a higher one may have been deleted. */
const hasGaps = ({ length, firstId, maxDeletedId }: Extent, from: StreamId): boolean =>
  length > 0 && maxDeletedId !== ZERO_ID && firstId <= maxDeletedId && from <= maxDeletedId;

/** Returns the number of entries ever added up to an ID, or -1 if it is unknown. */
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

/** Returns true if a group's entries-read counter is valid from its last ID on. */
const isCounted = ({ entriesRead, lastId }: Group, extent: Extent): boolean =>
  entriesRead !== -1 && lastId >= extent.firstId && !hasGaps(extent, lastId);

/** Records that a group has read the next entry. */
function noteRead(group: Group, extent: Extent, id: StreamId): void {
  if (isCounted(group, extent)) group.entriesRead++;
  else if (extent.added !== 0) group.entriesRead = entriesUpTo(extent, id);
  group.lastId = id;
}

/** Returns the number of entries that a group has not read, or undefined if it is unknown. */
function lagOf(group: Group, extent: Extent): number | undefined {
  if (extent.added === 0) return 0;
  const read = isCounted(group, extent) ? group.entriesRead : entriesUpTo(extent, group.lastId);
  return read === -1 ? undefined : extent.added - read;
}
