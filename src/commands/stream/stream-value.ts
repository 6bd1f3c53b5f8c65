// Gives the host's commands access to the elements of a stream
// (assembly/kernel/types/stream-elements.ts). Element names are strings with one character per
// byte.

import { writeLatin1 } from "../../base/latin1.ts";
import { COPIED_AT, STREAM_BYTES, STREAM_METADATA_AT } from "../../base/layouts/collections.ts";
import { type Call, wrongType } from "../../store/command.ts";
import type { Key } from "../../store/database.ts";
import { type Decoder, decodeAll, nameAt, OpenElements, type Views } from "../../store/elements.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import type { Reply } from "../../store/reply.ts";
import { TELL, tellSome } from "../../store/slices/held-elements.ts";
import { idAt, idOf, idOfWords, laterOf, numberIn, type StreamId, ZERO_ID } from "./ids.ts";

/** The metadata of a stream. */
export interface StreamFacts {
  readonly lastId: StreamId;
  readonly maxDeletedId: StreamId;
  /** The number of entries ever added. */
  readonly added: number;
  /** The number for the next group, outside a ring. */
  readonly nextGroup: number;
}

/** The metadata of a stream, with the properties of its entries from which it is derived. */
interface CurrentFacts extends StreamFacts {
  /** The number of entries. */
  readonly length: number;
  /** The ID of the last entry, or 0-0 if there are no entries. */
  readonly topId: StreamId;
}

/** One element of metadata: that of the stream, or the share of one member of a ring. */
interface FactsPart {
  readonly name: string;
  readonly lastId: StreamId;
  readonly maxDeletedId: StreamId;
  readonly removed: number;
  readonly nextGroup: number;
}

/**
 * The name of an element. The names in group-elements.ts can be given in parts, because joining
 * the parts in a string takes longer than the lookup.
 */
export type ElementName = string | NameParts;

interface NameParts {
  /** The ID 0-0 followed by the type byte. */
  readonly type: string;
  /** The number of the group that owns the element, if any. */
  readonly number: number | undefined;
  readonly rest: string;
}

/** The length of a type and a number in a name. */
const PREFIX_BYTES = 21;
/** The minimum size of the store's scratch area. */
const SCRATCH_BYTES = 65536;
/** The highest count that the kernel accepts. */
const MAX_COUNT = 2 ** 32 - 1;
/** Elements up to this size are read in the scratch area, after the name that is looked up. */
const SMALL_BYTES = 4096;
/** The names of the metadata and its shares sort before this name. */
const FACTS_END: ElementName = { type: `${ZERO_ID}\x01`, number: undefined, rest: "" };
/** The names of all elements other than entries sort before this name. */
const ENTRIES_START: ElementName = { type: `${ZERO_ID}\xff`, number: undefined, rest: "" };
const NO_FACTS = { lastId: ZERO_ID, maxDeletedId: ZERO_ID, removed: 0, nextGroup: 0 };
/** A writer's low bits are the index of its member. */
export const memberOf = (writer: number): number => writer & 0x3ff;

/** A stream that is open in the kernel. After any other command has run, call open() again. */
export class StreamValue {
  readonly #store: EmbeddedStore;
  readonly #database: number;
  readonly #key: Key;

  private constructor(store: EmbeddedStore, database: number, key: Key) {
    this.#store = store;
    this.#database = database;
    this.#key = key;
  }

  /**
   * Opens the stream at a key argument. Returns undefined if the key does not exist, and throws
   * WRONGTYPE if it holds another type.
   */
  static at(
    call: Pick<Call, "store" | "database" | "key">,
    index: number,
  ): StreamValue | undefined {
    const { store, database } = call;
    const key = call.key(index);
    if (database.find(key) === 0) return undefined;
    const stream = new StreamValue(store, database.index, key);
    if (!stream.open()) throw wrongType();
    return stream;
  }

  /**
   * Opens the stream at a key outside a command, without counting an access. Returns undefined if
   * the key holds no stream.
   */
  static peek(store: EmbeddedStore, database: number, key: Uint8Array): StreamValue | undefined {
    const table = store.databases[database]!;
    const placed = store.place(key);
    const entry = table.peek(placed);
    if (entry === 0 || table.type(entry) !== "stream") return undefined;
    const stream = new StreamValue(store, database, placed);
    stream.open();
    return stream;
  }

  /** Reads the stream that is open in the kernel, such as a held one. It cannot be opened again. */
  static ofOpen(store: EmbeddedStore): StreamValue {
    return new StreamValue(store, 0, { pointer: 0, length: 0 });
  }

  /** Creates an empty stream at a key that does not exist. */
  static make(call: Pick<Call, "store" | "database" | "key">, index: number): StreamValue {
    const { store, database } = call;
    const stream = new StreamValue(store, database.index, call.key(index));
    stream.open();
    if (store.types.streamMake(0) === 0) throw store.outOfMemory();
    return stream;
  }

  get logVersion(): number {
    return this.#store.logVersion;
  }

  /** True in a ring, where other members may write to the stream concurrently. */
  get isReplicated(): boolean {
    return this.#store.replicated;
  }

  get now(): number {
    return this.#store.now;
  }

  /** This node's writer (assembly/kernel/types/stream-origins.ts), which is 0 outside a ring. */
  get writer(): number {
    return this.#store.types.streamWriter() >>> 0;
  }

  /** Returns the writer of the entry with a rank. */
  writerAt(rank: number): number {
    return this.#store.types.streamOrigin(rank, 0) >>> 0;
  }

  /** Returns the checksum of the ID that the writer of the entry with a rank added before it. */
  previousAt(rank: number): number {
    return this.#store.types.streamOrigin(rank, 4) >>> 0;
  }

  /** Returns the first rank from `first` on whose entry has another writer, or `end`. */
  skipWriter(first: number, end: number, writer: number): number {
    return this.#store.types.streamSkip(first, end, writer) >>> 0;
  }

  /**
   * Returns an ID that is not above any entry merged from another member since the last reset, or
   * undefined if there is no such entry. A small stream does not track this, and returns 0-0.
   */
  mergedFrom(resets: boolean): StreamId | undefined {
    const ms = this.#store.types.streamMergedFrom(resets ? 1 : 0);
    if (ms === 0n) return ZERO_ID;
    return ms === -1n ? undefined : idOf(BigInt.asUintN(64, ms) << 64n);
  }

  /** True if the stream has outgrown its record, and is stored as a tree. */
  get isLarge(): boolean {
    return this.#store.types.streamIsLarge() !== 0;
  }

  /** Returns the stamp of the last known deletion of a missing element, or 0. */
  removedAt(name: string): bigint {
    const { pointer, length } = this.#place(name);
    return this.#store.types.streamRemovedAt(pointer, length);
  }

  /** Opens the stream again. Returns false if it no longer exists. */
  open(): boolean {
    const { pointer, length } = this.#key;
    return this.#store.types.collectionOpen(this.#database, pointer, length) === KIND.stream;
  }

  /**
   * Frees memory for a write of `bytes` bytes that follows from earlier writes, and is therefore
   * allowed at the memory limit. Returns false if the stream itself was evicted.
   */
  makeRoom(bytes: number): boolean {
    if (this.#store.kernel.makeRoomInPlace(bytes, 0) === 0) throw this.#store.outOfMemory();
    return this.open();
  }

  /** The number of elements, including metadata and groups. */
  get size(): number {
    return this.#store.types.collectionSize() >>> 0;
  }

  /** The number of entries. */
  get length(): number {
    return this.size - this.rank(ENTRIES_START);
  }

  /** Returns the number of elements before a name. */
  rank(name: ElementName): number {
    const { pointer, length } = this.#place(name);
    return this.#store.types.streamRank(pointer, length) >>> 0;
  }

  /** Returns the rank of the first entry above an ID, or the size if there is none. */
  rankAfter(id: StreamId): number {
    if (id === ZERO_ID) return this.rank(ENTRIES_START);
    // The lowest name after an ID is that ID followed by a zero byte.
    const { pointer, length } = this.#place(id, 1);
    this.#store.memory.bytes[pointer + length] = 0;
    return this.#store.types.streamRank(pointer, length + 1) >>> 0;
  }

  /** Returns the ID of the entry or pending entry with a rank, which must exist. */
  idAt(rank: number): StreamId {
    return this.#readOne(rank, trailingId)!;
  }

  /** Returns the IDs of up to `count` entries, starting at a rank. */
  ids(rank: number, count: number): StreamId[] {
    return this.readAs(rank, count, trailingId);
  }

  /** Encodes `count` entries, which must exist, starting at a rank. */
  encodeEntries(reply: Pick<Reply, "raw">, rank: number, count: number): void {
    const store = this.#store;
    const { memory, types } = store;
    const area = store.reserveScratch(SCRATCH_BYTES);
    let done = types.collectionTell(rank, count, TELL.entries, area, SCRATCH_BYTES);
    reply.raw(memory.bytes.subarray(area, types.toldEnd() >>> 0));
    while (done < count) {
      const output = { encoded: (part: Uint8Array) => reply.raw(part) };
      done += tellSome(store, output, rank + done, count - done, TELL.entries);
    }
  }

  names(rank: number, count: number): string[] {
    return this.readAs(rank, count, nameAt);
  }

  /** Returns the names and values of up to `count` elements, starting at a rank. */
  read(rank: number, count: number): { readonly name: string; readonly value: Uint8Array }[] {
    return this.readAs(rank, count, (memory, name, value, end) => ({
      name: nameAt(memory, name, value, end),
      value: memory.bytes.slice(value, end),
    }));
  }

  /** Decodes up to `count` elements, starting at a rank. */
  readAs<Item>(rank: number, count: number, decode: Decoder<Item>): Item[] {
    if (count <= 0) return [];
    const { memory, types } = this.#store;
    const area = this.#store.reserveScratch(SCRATCH_BYTES);
    const done = types.collectionRead(rank, Math.min(count, MAX_COUNT), area, SCRATCH_BYTES, 0);
    const items = decodeAll(memory, area, done, decode);
    if (done === count || types.collectionNeeds() === 0) return items;
    const elements = this.#elements;
    const left = Math.min(count, elements.size - rank) - done;
    return items.concat(elements.readAs(rank + done, left, decode));
  }

  #readOne<Item>(rank: number, decode: Decoder<Item>): Item | undefined {
    const area = this.#store.reserveScratch(SMALL_BYTES);
    const isRead = this.#store.types.collectionRead(rank, 1, area, SMALL_BYTES, 0) !== 0;
    return isRead ? this.#decode(area, decode) : this.#elements.readAs(rank, 1, decode)[0];
  }

  find<Item>(name: ElementName, decode: Decoder<Item>): Item | undefined {
    const { types } = this.#store;
    const placed = this.#place(name, SMALL_BYTES);
    const area = placed.pointer + placed.length;
    if (types.collectionFind(placed.pointer, placed.length, area, SMALL_BYTES) !== 0) {
      return this.#decode(area, decode);
    }
    return types.collectionNeeds() === 0 ? undefined : this.#elements.findAs(placed, decode);
  }

  /** Decodes the element that the kernel has written at an address (assembly/kernel/types/host.ts). */
  #decode<Item>(at: number, decode: Decoder<Item>): Item {
    const { bytes, data } = this.#store.memory;
    const value = at + COPIED_AT.name + data.getUint32(at, true);
    return decode(
      { bytes, data },
      at + COPIED_AT.name,
      value,
      value + data.getUint32(at + COPIED_AT.valueLength, true),
    );
  }

  hasElement(name: ElementName): boolean {
    const { types } = this.#store;
    const { pointer, length } = this.#place(name);
    // Given no output space, the kernel reports the size of the element instead of copying it.
    types.collectionFind(pointer, length, 0, 0);
    return types.collectionNeeds() !== 0;
  }

  /** Returns true if an entry with this ID exists. */
  has(id: StreamId): boolean {
    return id !== ZERO_ID && this.hasElement(id);
  }

  put(name: string, value: Uint8Array): void {
    this.write(name, value.length, ({ bytes }, at) => bytes.set(value, at));
  }

  /** Stores an element. `encode` writes all `length` bytes of its value at the given address. */
  write(name: ElementName, length: number, encode: (memory: Views, at: number) => void): void {
    const { memory, types } = this.#store;
    const placed = this.#place(name, length);
    const value = placed.pointer + placed.length;
    encode(memory, value);
    if (types.streamPut(placed.pointer, placed.length, value, length) === 0)
      throw this.#store.outOfMemory();
  }

  /**
   * Puts a name into linear memory, followed by `spare` free bytes. It stays there until the next
   * read or write.
   */
  #place(name: ElementName, spare = 0): Key {
    const rest = typeof name === "string" ? name : name.rest;
    const pointer = this.#store.reserveScratch(PREFIX_BYTES + rest.length + spare);
    const { bytes, data } = this.#store.memory;
    let at = pointer;
    if (typeof name !== "string") {
      for (; at < pointer + STREAM_BYTES.id; at += 4) data.setUint32(at, 0);
      bytes[at++] = name.type.charCodeAt(STREAM_BYTES.id);
      if (name.number !== undefined) {
        data.setUint32(at, name.number);
        at += 4;
      }
    }
    writeLatin1(bytes, at, rest);
    return { pointer, length: at - pointer + rest.length };
  }

  /** Removes `count` elements, which must exist, starting at a name. */
  remove(name: ElementName, count = 1): void {
    if (count === 0) return;
    const { pointer, length } = this.#place(name);
    this.#store.types.streamRemove(pointer, length, count);
  }

  /** Completes a write to the stream. */
  changed(): void {
    this.#store.types.collectionSettle();
  }

  /** The ID of the last entry, or 0-0 if there are no entries. */
  get topId(): StreamId {
    // The names of all other elements start with 0-0.
    return this.#readOne(this.size - 1, leadingId) ?? ZERO_ID;
  }

  get facts(): CurrentFacts {
    const { lastId, maxDeletedId, removed, nextGroup } = sumOfFacts(this.#parts);
    const { length, topId } = this;
    return {
      lastId: laterOf(topId, lastId),
      maxDeletedId,
      added: removed + length,
      nextGroup,
      length,
      topId,
    };
  }

  /** In a ring, a text that changes with the entries and the expiry, but not with the groups. */
  get entriesVersion(): string {
    const { added, length, topId } = this.facts;
    const stamps = this.#store.types.streamStamps(this.#place(topId).pointer);
    return `${added}.${length}.${stamps}`;
  }

  /** True if several members of a ring have removed entries, possibly the same ones. */
  get hasSeveralShares(): boolean {
    return this.rank(FACTS_END) > 2;
  }

  setFacts({ lastId, maxDeletedId, added, nextGroup }: StreamFacts): void {
    const member = memberOf(this.writer);
    const own = this.isReplicated
      ? ZERO_ID + String.fromCharCode(0, member >> 8, member & 0xff)
      : ZERO_ID;
    let removed = added - this.length;
    // Other parts stay if they can, because their members may be changing them concurrently.
    for (const part of this.#parts) {
      if (part.name === own) continue;
      if (part.lastId <= lastId && part.maxDeletedId <= maxDeletedId) removed -= part.removed;
      else if (part.name === ZERO_ID) this.#putPart({ ...NO_FACTS, name: ZERO_ID });
      else this.remove(part.name);
    }
    this.#putPart({ name: own, lastId, maxDeletedId, removed, nextGroup });
  }

  get #parts(): FactsPart[] {
    return this.readAs(0, this.rank(FACTS_END), factsPartIn);
  }

  #putPart({ name, lastId, maxDeletedId, removed, nextGroup }: FactsPart): void {
    this.write(name, STREAM_BYTES.metadata, ({ data }, at) => {
      writeStoredId(data, at, lastId);
      writeStoredId(data, at + STREAM_METADATA_AT.maxDeletedId, maxDeletedId);
      data.setInt32(at + STREAM_METADATA_AT.removed, removed, true);
      data.setInt32(at + STREAM_METADATA_AT.removed + 4, Math.floor(removed / 2 ** 32), true);
      data.setUint32(at + STREAM_METADATA_AT.nextGroup, nextGroup, true);
      data.setUint32(at + STREAM_METADATA_AT.reserved, 0);
    });
  }

  get #elements(): OpenElements {
    return new OpenElements(this.#store, KIND.stream, this.size);
  }
}

const leadingId: Decoder<StreamId> = ({ data }, name) => idAt(data, name);
const trailingId: Decoder<StreamId> = ({ data }, _, value) => idAt(data, value - STREAM_BYTES.id);

const factsPartIn: Decoder<FactsPart> = (memory, name, value, end) => {
  const isShare = value - name > STREAM_BYTES.id;
  return factsPartAt(isShare ? nameAt(memory, name, value, end) : ZERO_ID, memory.data, value);
};

export const factsPartOf = ({ name, value }: { name: string; value: Uint8Array }): FactsPart =>
  factsPartAt(name, new DataView(value.buffer), value.byteOffset);

const factsPartAt = (name: string, data: DataView, at: number): FactsPart => ({
  name,
  lastId: storedIdAt(data, at),
  maxDeletedId: storedIdAt(data, at + STREAM_METADATA_AT.maxDeletedId),
  removed:
    data.getInt32(at + STREAM_METADATA_AT.removed + 4, true) * 2 ** 32 +
    data.getUint32(at + STREAM_METADATA_AT.removed, true),
  nextGroup: data.getUint32(at + STREAM_METADATA_AT.nextGroup, true),
});

export function sumOfFacts(parts: readonly FactsPart[]): FactsPart {
  if (parts.length === 1) return parts[0]!;
  const all = parts.reduce((sum, part) => ({
    name: ZERO_ID,
    lastId: laterOf(sum.lastId, part.lastId),
    maxDeletedId: laterOf(sum.maxDeletedId, part.maxDeletedId),
    removed: sum.removed + part.removed,
    nextGroup: Math.max(sum.nextGroup, part.nextGroup),
  }));
  // XSETID may have offset a share that has since been deleted.
  return { ...all, removed: Math.max(0, all.removed) };
}

/** The metadata stores each half of an ID in little-endian order. */
function storedIdAt(data: DataView, at: number): StreamId {
  return idOfWords(
    data.getInt32(at + 4, true),
    data.getInt32(at, true),
    data.getInt32(at + 12, true),
    data.getInt32(at + 8, true),
  );
}

function writeStoredId(data: DataView, at: number, id: StreamId): void {
  const isZero = id === ZERO_ID;
  for (let i = 0; i < STREAM_BYTES.id; i += 4) {
    data.setUint32(at + (i ^ 4), isZero ? 0 : numberIn(id, i), true);
  }
}
