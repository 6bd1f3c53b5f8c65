// The stream at a key, as commands of the host read and change it: elements by their names
// (assembly/kernel/types/streams.ts), each a text with one character per byte.

import { fromLatin1, latin1 } from "../../../base/latin1.ts";
import type { Key } from "../../database.ts";
import { OpenElements } from "../../elements.ts";
import type { EmbeddedStore } from "../../embedded-store.ts";
import { KIND } from "../../kernel/kernel-types.ts";
import { type Call, wrongType } from "../command.ts";
import { FIRST_ID, type StreamId, ZERO_ID } from "./ids.ts";

/** What a stream knows of itself. */
export interface StreamFacts {
  readonly lastId: StreamId;
  readonly maxDeletedId: StreamId;
  /** Entries that were ever added. */
  readonly added: number;
  /** The number that the next group gets. */
  readonly nextGroup: number;
}

const FACT_BYTES = 48;

/** It is open in the kernel until anything else runs: open() opens it again. */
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
   * What is at a key among the arguments; undefined for nothing. Throws WRONGTYPE for any other
   * type.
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
   * The stream at a key, for who is no command: undefined for anything else, and no access is
   * counted.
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

  /** A new stream without entries at a key, which has nothing. */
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

  /** Whether it is there still. */
  open(): boolean {
    const { pointer, length } = this.#key;
    return this.#store.types.collectionOpen(this.#database, pointer, length) === KIND.stream;
  }

  /**
   * Makes room for `bytes` bytes of what follows from earlier writes, and so is written at the
   * limit, too. False: the stream has gone for it.
   */
  makeRoom(bytes: number): boolean {
    if (this.#store.kernel.makeRoomInPlace(bytes, 0) === 0) throw this.#store.outOfMemory();
    return this.open();
  }

  /** All elements, those that are no entries among them. */
  get size(): number {
    return this.#store.types.collectionSize() >>> 0;
  }

  /** Entries. */
  get length(): number {
    return this.size - this.rank(FIRST_ID);
  }

  /** Elements in front of a name. */
  rank(name: string): number {
    const { pointer, length } = this.#store.place(fromLatin1(name));
    return this.#store.types.streamRank(pointer, length) >>> 0;
  }

  names(rank: number, count: number): string[] {
    return this.#elements.names(rank, Math.min(count, this.size - rank));
  }

  /** Names and values of elements from a rank on. */
  read(rank: number, count: number): { readonly name: string; readonly value: Uint8Array }[] {
    const elements = this.#elements.read(rank, Math.min(count, this.size - rank));
    return elements.map(({ name, value }) => ({ name: latin1(name), value }));
  }

  find(name: string): Uint8Array | undefined {
    return this.#elements.find(this.#store.place(fromLatin1(name)))?.value;
  }

  /** Whether there is an entry with this ID. */
  has(id: StreamId): boolean {
    if (id === ZERO_ID) return false;
    const rank = this.rank(id);
    return rank < this.size && this.names(rank, 1)[0] === id;
  }

  put(name: string, value: Uint8Array): void {
    const { memory, types } = this.#store;
    const at = this.#store.reserveScratch(name.length + value.length);
    memory.bytes.set(fromLatin1(name), at);
    memory.bytes.set(value, at + name.length);
    if (types.streamPut(at, name.length, at + name.length, value.length) === 0)
      throw this.#store.outOfMemory();
  }

  /** Removes `count` elements from a name on, which must be there. */
  remove(name: string, count = 1): void {
    if (count === 0) return;
    const { pointer, length } = this.#store.place(fromLatin1(name));
    this.#store.types.streamRemove(pointer, length, count);
  }

  /** Ends a change. */
  changed(): void {
    this.#store.types.collectionSettle();
  }

  /** The IDs of the first and the last entry; undefined without entries. */
  get edges(): readonly [StreamId, StreamId] | undefined {
    const rank = this.rank(FIRST_ID);
    if (rank === this.size) return undefined;
    return [this.names(rank, 1)[0]!, this.names(this.size - 1, 1)[0]!];
  }

  get facts(): StreamFacts {
    const value = this.#elements.read(0, 1)[0]!.value;
    const data = new DataView(value.buffer, value.byteOffset);
    const kept = latin1(swapped(value, 0));
    const last = this.edges?.[1] ?? ZERO_ID;
    return {
      lastId: laterOf(last, kept),
      maxDeletedId: latin1(swapped(value, 16)),
      added: Number(data.getBigInt64(32, true)) + this.length,
      nextGroup: data.getUint32(40, true),
    };
  }

  setFacts({ lastId, maxDeletedId, added, nextGroup }: StreamFacts): void {
    const value = new Uint8Array(FACT_BYTES);
    const data = new DataView(value.buffer);
    value.set(swapped(fromLatin1(lastId), 0));
    value.set(swapped(fromLatin1(maxDeletedId), 0), 16);
    data.setBigInt64(32, BigInt(added - this.length), true);
    data.setUint32(40, nextGroup, true);
    this.put(ZERO_ID, value);
  }

  get #elements(): OpenElements {
    return new OpenElements(this.#store, KIND.stream, this.size);
  }
}

function laterOf(one: StreamId, other: StreamId): StreamId {
  const [, later] = [one, other].sort();
  return later!;
}

/**
 * The two numbers of an ID, each with its bytes the other way round: the kernel's facts have the
 * lowest first.
 */
function swapped(bytes: Uint8Array, from: number): Uint8Array {
  const id = bytes.slice(from, from + 16);
  id.subarray(0, 8).reverse();
  id.subarray(8).reverse();
  return id;
}
