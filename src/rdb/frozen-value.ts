// Serializes one value of any type and size in short steps, as it was at one moment. DUMP, DUMPPART
// and saves all read large values this way.

import { FILTER } from "../base/layouts/filters.ts";
import { StreamValue } from "../commands/stream/stream-value.ts";
import { digestOfOpen, digestOfString } from "../digest/stored-digest.ts";
import { headerIn } from "../store/bloom/filter-reader.ts";
import { CommandError } from "../store/command.ts";
import type { Database, Entry } from "../store/database.ts";
import { type Element, Elements } from "../store/elements.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { KIND } from "../store/kernel/kernel-types.ts";
import { peekRecord } from "../store/records.ts";
import type { Steps } from "../store/slices/steps.ts";
import { incompleteFilter, writeFrozenFilter } from "./bloom/dump.ts";
import { FrozenElements, STEP_ELEMENTS } from "./frozen-elements.ts";
import { PIECE_BYTES, writeString } from "./long-string.ts";
import { beginModuleValue, moduleFormatOf } from "./module-values.ts";
import { RdbOutput } from "./rdb-output.ts";
import { TYPE, versionOf } from "./value-types.ts";
import { hasMisreadItem, packedEntries, packOf, writeMetadata } from "./write-stream.ts";

export interface FreezeOptions {
  /** Whether to serialize the whole value now, which needs none of the kernel's memory later. */
  readonly isAtOnce?: boolean | undefined;
  /** Whether hashes with expiring fields get the encoding of Redis instead of that of Valkey. */
  readonly isForRedis?: boolean | undefined;
  /** Whether to compute `digest`. */
  readonly hasDigest?: boolean | undefined;
  /** The encoding of streams. The default is TYPE.stream2. */
  readonly streamType?: number | undefined;
  /** Called with the size of the copy that the value needs, if any. It may throw. */
  readonly beforeCopy?: ((bytes: number) => void) | undefined;
  /** Serializes ordinary elements faster. See ValueBatch. */
  readonly batch?: ElementEncoder | undefined;
}

interface ElementEncoder {
  open(store: EmbeddedStore): void;
  encodeElements(type: number, rank: number, count: number): Uint8Array | undefined;
  close(): void;
}

export const COLLECTION_TYPES: Readonly<Record<number, number>> = {
  [KIND.hash]: TYPE.hash,
  [KIND.set]: TYPE.set,
  [KIND.zset]: TYPE.zset,
  [KIND.list]: TYPE.list,
};

/** Redis stores each expiry of a field as the distance from a time that is not later, plus 1. */
const BEFORE_ALL_FIELDS = 1n;

export class FrozenValue {
  /** The stored expiry of the key, or 0. */
  readonly expiry: number;
  /** The RDB version that the encoding needs. */
  readonly version: number;
  /** True once a stream has an item that some servers misread. See isMisreadLength(). */
  isMisread = false;
  /** With `hasDigest`, the logical digest of the value. It is valid after the last step. */
  digest = 0n;
  /** The memory that the value holds outside the kernel, until its last step. */
  heldBytes = 0;
  readonly #store: EmbeddedStore;
  readonly #options: FreezeOptions;
  readonly #output = new RdbOutput();
  readonly #steps: Steps;
  /** The results of the steps that have run ahead, the next one last. */
  readonly #ready: Uint8Array[] = [];
  #elements: FrozenElements | undefined;

  /** Returns undefined if the key does not exist. Throws CommandError. The caller must release(). */
  static of(
    store: EmbeddedStore,
    database: Database,
    key: Uint8Array,
    options: FreezeOptions,
  ): FrozenValue | undefined {
    const placed = store.place(key);
    // Opening a hash removes its expired fields, and with them possibly the key.
    const open = new Elements(store, database.index, placed);
    const entry = open.kind === 0 ? 0 : peekRecord(store, database.index, placed);
    return entry === 0 ? undefined : new FrozenValue(store, database, key, entry, open, options);
  }

  private constructor(
    store: EmbeddedStore,
    database: Database,
    key: Uint8Array,
    entry: Entry,
    open: Elements,
    options: FreezeOptions,
  ) {
    const { kind } = open;
    const type = typeOf(database, entry, kind, options);
    this.#store = store;
    this.#options = options;
    this.expiry = database.expiry(entry);
    this.version = versionOf(type);
    this.#output.u8(type);
    const isCopied = kind === KIND.string || !(options.isAtOnce || store.types.streamIsLarge());
    if (isCopied) this.heldBytes = database.length(entry) + database.objectBytes(entry);
    options.beforeCopy?.(this.heldBytes);
    try {
      if (kind === KIND.string) {
        if (options.hasDigest) this.digest = digestOfString(store, entry).digest;
        this.#steps = writeString(this.#output, database.value(entry).slice());
      } else {
        const bytes = options.isAtOnce ? undefined : database.objectBytes(entry);
        this.#elements = new FrozenElements(store, open, bytes);
        this.#steps = this.#writeObject(this.#elements, type, open, key);
      }
      // The first step may still use the key.
      do {
        const bytes = this.#step();
        if (bytes === undefined) break;
        this.#ready.push(bytes);
        if (options.isAtOnce) this.heldBytes += bytes.length;
      } while (options.isAtOnce);
      this.#ready.reverse();
    } catch (error) {
      this.release();
      throw error;
    }
  }

  /**
   * Runs one step. Returns the next bytes of the value as in a DUMP payload, which may be none, or
   * undefined after the last. Throws LostValue.
   */
  next(): Uint8Array | undefined {
    return this.#ready.pop() ?? this.#step();
  }

  /** Lets the kernel free the blocks that have changed. It may be called repeatedly. */
  release(): void {
    this.#elements?.release();
    this.#elements = undefined;
  }

  #step(): Uint8Array | undefined {
    this.#elements?.reopen();
    const { done } = this.#steps.next();
    if (done) this.release();
    if (done && this.#output.size === 0) return undefined;
    const bytes = this.#output.done().slice();
    this.#output.clear();
    return bytes;
  }

  *#writeObject(elements: FrozenElements, type: number, open: Elements, key: Uint8Array): Steps {
    const digesting = this.#options.hasDigest ? this.#digest(open.kind) : [];
    if (elements.isCopied) Array.from(digesting);
    if (open.kind === KIND.stream) yield* this.#writeStream(elements, type);
    else if (type === TYPE.module) yield* this.#writeModule(elements, open, key);
    else yield* this.#writeCollection(elements, type);
    if (!elements.isCopied) yield* digesting;
  }

  *#digest(kind: number): Steps {
    this.digest = (yield* digestOfOpen(this.#store, kind)).digest;
  }

  *#writeCollection(elements: FrozenElements, type: number): Steps {
    const output = this.#output;
    if (type === TYPE.hashExpiringOfRedis) output.u64(BEFORE_ALL_FIELDS);
    output.length(elements.size);
    /** The number of elements that probably fit into the batch. */
    let fitting = STEP_ELEMENTS;
    for (let rank = 0; rank < elements.size; yield) {
      const count = Math.min(fitting, elements.size - rank);
      if (!elements.isCopied && this.#writeBatch(type, rank, count)) {
        rank += count;
        fitting = Math.min(STEP_ELEMENTS, fitting + 1);
        continue;
      }
      const some = elements.readSome(rank);
      yield* this.#writeElements(type, some);
      rank += some.length;
      const bytes = some.reduce((sum, { name, value }) => sum + name.length + value.length, 0);
      fitting = Math.min(STEP_ELEMENTS, Math.ceil((some.length * PIECE_BYTES) / (bytes + 1)));
    }
  }

  /** Returns false if the host must serialize the elements. */
  #writeBatch(type: number, rank: number, count: number): boolean {
    const { batch } = this.#options;
    batch?.open(this.#store);
    const encoded = batch?.encodeElements(type, rank, count);
    batch?.close();
    if (encoded !== undefined) this.#output.raw(encoded);
    return encoded !== undefined;
  }

  *#writeElements(type: number, elements: readonly Element[]): Steps {
    const output = this.#output;
    const expires = type === TYPE.hashExpiring || type === TYPE.hashExpiringOfRedis;
    for (const { name, value } of elements) {
      const expiry = expires ? fieldExpiry(this.#store, name) : 0;
      if (type === TYPE.hashExpiringOfRedis) output.length(expiry);
      if (name.length <= PIECE_BYTES) output.string(name);
      else yield* writeString(output, name);
      if (type === TYPE.zset) output.raw(value);
      if (type !== TYPE.hash && !expires) continue;
      if (value.length <= PIECE_BYTES) output.string(value);
      else yield* writeString(output, value);
      if (type === TYPE.hashExpiring) output.u64(BigInt(expiry || -1));
    }
  }

  *#writeStream(elements: FrozenElements, type: number): Steps {
    const stream = StreamValue.ofOpen(this.#store);
    const output = this.#output;
    const first = stream.size - stream.length;
    const early = elements.isCopied ? new RdbOutput() : undefined;
    if (early !== undefined) Array.from(writeMetadata(early, type, stream));
    // The number of listpacks precedes them.
    let packs = 0;
    for (const some of packedEntries(elements.batches(first))) {
      packs += some.length;
      yield;
    }
    output.length(packs);
    for (const some of packedEntries(elements.batches(first))) {
      for (const entries of some) {
        this.isMisread ||= hasMisreadItem(entries);
        output.length(entries[0]!.name.length).raw(entries[0]!.name);
        yield* writeString(output, packOf(entries));
      }
      yield;
    }
    if (early !== undefined) output.raw(early.done());
    else yield* writeMetadata(output, type, stream);
  }

  *#writeModule(elements: FrozenElements, open: Elements, key: Uint8Array): Steps {
    const format = moduleFormatOf(open.kind)!;
    const items = beginModuleValue(this.#output, format);
    if (open.kind === FILTER.kind) {
      const header = headerIn(open);
      if (header === undefined) throw new CommandError(`TRYAGAIN ${incompleteFilter(key)}`);
      yield* writeFrozenFilter(items, header, elements);
    } else yield* format.write(items, elements.size, elements.batches());
    items.end();
  }
}

/** Returns the RDB type in which a value is written. */
export function typeOf(
  database: Database,
  entry: Entry,
  kind: number,
  options: FreezeOptions,
): number {
  if (kind === KIND.string) return TYPE.string;
  if (kind === KIND.stream) return options.streamType ?? TYPE.stream2;
  if (!database.hasExpiringFields(entry)) return COLLECTION_TYPES[kind] ?? TYPE.module;
  return options.isForRedis ? TYPE.hashExpiringOfRedis : TYPE.hashExpiring;
}

/** Returns the expiry of a field of the open hash, in ms since the epoch, or 0. */
export function fieldExpiry(store: EmbeddedStore, name: Uint8Array): number {
  const { pointer, length } = store.place(name);
  return store.types.fieldExpiry(pointer, length);
}
