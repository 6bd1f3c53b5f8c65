// Serializes many values at a time with rdb.wasm, to the same bytes as dump-value.ts. The values
// are gathered in the kernel's memory, so that one copy moves all of them to the other module.

import { COPIED_AT } from "../base/layouts/collections.ts";
import { ENCODED_AT, GATHERED_AT, GATHERED_FORM } from "../base/layouts/rdb.ts";
import type { Database, Entry } from "../store/database.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { NEAR_MS } from "../store/far-expiry.ts";
import { FEW_ELEMENTS } from "./dump-value.ts";
import { COLLECTION_TYPES } from "./frozen-value.ts";
import { type EncoderExports, newRdbInstance } from "./rdb-instance.ts";
import { OLDEST_VERSION, TYPE } from "./value-types.ts";

/** Consecutive encoded values, which need only OLDEST_VERSION. */
export interface EncodedValues {
  readonly bytes: Uint8Array;
  /** Has an entry (ENCODED_AT) for each value. */
  readonly index: DataView;
}

const AREA_PAGES = 2;
const AREA_BYTES = AREA_PAGES * 65536;
/** The form of each RDB type that rdb.wasm writes. */
const FORMS: Readonly<Record<number, number>> = {
  [TYPE.list]: GATHERED_FORM.names,
  [TYPE.set]: GATHERED_FORM.names,
  [TYPE.hash]: GATHERED_FORM.namesAndValues,
  [TYPE.zset]: GATHERED_FORM.namesAndScores,
};

/** Each result is a view that is valid until the next result. */
export class ValueBatch {
  readonly #encoder: EncoderExports;
  readonly #memory: Uint8Array;
  #store: EmbeddedStore | undefined;
  /** The address of the gathered values in the kernel's memory, or 0 if it had no free memory. */
  #area = 0;
  #count = 0;
  #hasDigests = false;
  /** The length of the gathered values. Encoded, they have less than twice this length. */
  bytes = 0;

  /** Throws RingletError OUT_OF_MEMORY. */
  constructor(module: WebAssembly.Module) {
    this.#encoder = newRdbInstance<EncoderExports>(module);
    this.#memory = new Uint8Array(this.#encoder.memory.buffer);
  }

  /** True if the values should be taken, because a value of ordinary size might not fit. */
  get isFull(): boolean {
    return this.bytes >= AREA_BYTES / 2;
  }

  /** Borrows memory from the kernel. Call close() before other clients run. */
  open(store: EmbeddedStore, hasDigests = true): void {
    this.#hasDigests = hasDigests;
    this.#store = store;
    this.#area = store.kernel.takePages(AREA_PAGES, 1) >>> 0;
    this.#count = 0;
    this.bytes = 0;
  }

  close(): void {
    if (this.#area !== 0) this.#store!.kernel.freePages(this.#area, AREA_PAGES);
    this.#area = 0;
    this.#store = undefined;
  }

  /**
   * Gathers a key, and returns its number of elements, which is 0 for a string. Returns -1 if the
   * host must serialize the value, because it is large, or has a rare type or expiry.
   */
  add(database: Database, entry: Entry): number {
    const { memory, records } = this.#store!;
    const expiry = database.expiry(entry);
    if (this.#area === 0 || expiry >= NEAR_MS) return -1;
    const { words } = memory;
    const key = records.key(words, entry);
    const keyLength = records.keyLength(words, entry);
    const isString = !database.isObject(entry);
    const type = isString ? TYPE.string : COLLECTION_TYPES[database.valueType(entry).kind];
    if (type === undefined || database.hasExpiringFields(entry)) return -1;
    let size = isString ? records.valueLength(words, entry) : 0;
    const at = this.#area + this.bytes;
    let length = aligned(GATHERED_AT.key + keyLength + size);
    if (length > AREA_BYTES - this.bytes) return -1;
    memory.bytes.copyWithin(at + GATHERED_AT.key, key, key + keyLength + size);
    if (!isString) {
      const { types } = this.#store!;
      const kind = types.collectionOpen(database.index, at + GATHERED_AT.key, keyLength);
      if (COLLECTION_TYPES[kind] !== type) return -1;
      size = types.collectionSize() >>> 0;
      if (size > FEW_ELEMENTS || this.#read(0, size, at + length) < size) return -1;
      length += this.#lengthOf(size, at + length);
    }
    const digestAt = at + GATHERED_AT.digest;
    if (this.#hasDigests && this.#store!.types.storeDigest(entry, digestAt) === 0) return -1;
    const { data } = memory;
    data.setFloat64(at + GATHERED_AT.expiry, expiry, true);
    data.setUint32(at + GATHERED_AT.size, size, true);
    data.setUint32(at + GATHERED_AT.keyLength, keyLength, true);
    data.setUint8(at + GATHERED_AT.type, type);
    data.setUint8(at + GATHERED_AT.form, isString ? GATHERED_FORM.string : FORMS[type]!);
    this.bytes += length;
    this.#count++;
    return isString ? 0 : size;
  }

  /** Removes the gathered values, and returns them as keys of an RDB file, with their seals. */
  takeKeys(database: number): EncodedValues {
    return this.#take((count) => this.#encoder.encodeKeys(count, database));
  }

  /** Removes the gathered values, and returns them as items of the reply of MDUMP or MEXPORT. */
  takeDumps(): EncodedValues {
    return this.#take((count) =>
      this.#encoder.encodeDumps(count, OLDEST_VERSION, this.#hasDigests),
    );
  }

  /**
   * Encodes `count` elements of the collection that is open in the kernel. The batch must be empty.
   * Returns undefined if the host must serialize the elements.
   */
  encodeElements(type: number, rank: number, count: number): Uint8Array | undefined {
    const form = FORMS[type];
    if (this.#area === 0 || form === undefined) return undefined;
    if (this.#read(rank, count, this.#area) < count) return undefined;
    this.#move(this.#lengthOf(count, this.#area));
    return this.#output(this.#encoder.encodeElements(count, form));
  }

  /** Copies elements of the open collection to an address in the area. Returns how many fit. */
  #read(rank: number, count: number, to: number): number {
    return this.#store!.types.collectionRead(rank, count, to, this.#area + AREA_BYTES - to, 1);
  }

  /** Returns the length of the `count` elements that the kernel has copied to an address. */
  #lengthOf(count: number, from: number): number {
    const { data } = this.#store!.memory;
    let length = 0;
    for (let left = count; left > 0; left--) {
      const at = from + length;
      const valueLength = data.getUint32(at + COPIED_AT.valueLength, true);
      length += aligned(COPIED_AT.name + data.getUint32(at, true) + valueLength);
    }
    return length;
  }

  #take(encode: (count: number) => number): EncodedValues {
    const count = this.#count;
    this.#move(this.bytes);
    this.#count = 0;
    this.bytes = 0;
    const at = this.#encoder.encodedIndex.value;
    const index = new DataView(this.#memory.buffer, at, count * ENCODED_AT.next);
    return { bytes: this.#output(encode(count)), index };
  }

  #move(length: number): void {
    const gathered = this.#store!.memory.bytes.subarray(this.#area, this.#area + length);
    this.#memory.set(gathered, this.#encoder.input.value);
  }

  #output(length: number): Uint8Array {
    const at = this.#encoder.output.value;
    return this.#memory.subarray(at, at + length);
  }
}

const aligned = (length: number): number => Math.ceil(length / 4) * 4;
