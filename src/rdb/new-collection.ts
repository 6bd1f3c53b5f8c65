// Replaces a key with a collection that is built element by element, in a table without merge
// states. The elements are passed to the kernel in the frames that are also used on disk
// (assembly/kernel/disk/elements.ts). All frames have the same stamp, so the kernel adds them up.

import { FRAME, FRAME_FLAG, setFlagsAndDatabase } from "../link/frame.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { KIND, TAKEN } from "../store/kernel/kernel-types.ts";
import { mintStamp } from "../store/records.ts";
import { AUX_ELEMENTS, ELEMENT, ELEMENT_BYTES } from "../store/replication/element-frames.ts";
import { nodeOf, timeOf } from "../store/replication/stamp.ts";

export interface CollectionPlace {
  readonly database: number;
  readonly key: Uint8Array;
  /** One of KIND. */
  readonly kind: number;
  /** In ms since the epoch, or 0 for no expiry. */
  readonly expiry: number;
}

const PAGE_BYTES = 65536;
const MOST_PAGES = 4;
const KEY_AT = 28;
/** The sequence number of the first element of a list that is sent in several frames. */
const FIRST_NUMBER = 2n ** 63n;

export class NewCollection {
  readonly #store: EmbeddedStore;
  readonly #place: CollectionPlace;
  readonly #stamp: bigint;
  readonly #expiryAndNode: bigint;
  #area = 0;
  #pages = 0;
  /** The address of the next element. */
  #at = 0;
  #end = 0;
  /** The number of elements in the current frame, and (next field) in the earlier frames. */
  #added = 0;
  #before = 0;
  #isInParts = false;

  /**
   * `bytes` is the approximate size of all elements. The caller must call release(). Throws
   * OutOfMemory, with nothing changed.
   */
  constructor(store: EmbeddedStore, place: CollectionPlace, bytes: number) {
    this.#store = store;
    this.#place = place;
    if (!store.makeRoom(bytes + place.key.length)) throw store.outOfMemory();
    const stamp = mintStamp(store);
    this.#stamp = timeOf(stamp);
    this.#expiryAndNode = (BigInt(place.expiry) << 16n) | BigInt(nodeOf(stamp));
    const least = KEY_AT + place.key.length + ELEMENT_BYTES.head + ELEMENT_BYTES.run;
    this.#open(Math.ceil((least + Math.min(bytes * 2, MOST_PAGES * PAGE_BYTES)) / PAGE_BYTES));
  }

  get size(): number {
    return this.#before + this.#added;
  }

  /**
   * Adds an element. In a list, it is appended. `expiry` is the expiry of a hash field in ms since
   * the epoch, or 0. Throws OutOfMemory, and the key may then have been deleted.
   */
  add(name: Uint8Array, value: Uint8Array, expiry = 0): void {
    const isList = this.#place.kind === KIND.list;
    const behind = expiry === 0 ? 0 : ELEMENT_BYTES.expiry;
    const length = isList
      ? 4 + name.length
      : ELEMENT_BYTES.set + name.length + value.length + behind;
    if (this.#at + length > this.#end) this.#makeRoom(length);
    const { bytes, data } = this.#store.memory;
    let at = this.#at;
    if (isList) {
      data.setUint32(at, name.length, true);
      at += 4;
    } else {
      bytes[at] = expiry === 0 ? ELEMENT.set : ELEMENT.expiring;
      data.setUint32(at + 1, name.length, true);
      data.setUint32(at + 5, value.length, true);
      at += ELEMENT_BYTES.set;
    }
    bytes.set(name, at);
    bytes.set(value, at + name.length);
    if (expiry !== 0) data.setBigUint64(at + name.length + value.length, BigInt(expiry), true);
    this.#at += length;
    this.#added++;
  }

  /**
   * Completes the collection. `encoding` holds the flags that OBJECT ENCODING is derived from.
   * Throws OutOfMemory, and the key may then have been deleted.
   */
  finish(encoding: number): void {
    this.#send(encoding);
  }

  release(): void {
    if (this.#area !== 0) this.#store.kernel.freePages(this.#area, this.#pages);
    this.#area = 0;
  }

  #makeRoom(length: number): void {
    this.#isInParts = true;
    if (this.#added > 0) this.#send(0);
    if (this.#at + length <= this.#end) return;
    this.#open(Math.ceil((this.#at - this.#area + length) / PAGE_BYTES));
  }

  #open(pages: number): void {
    const { kernel } = this.#store;
    this.release();
    this.#area = kernel.takePages(pages, 1) >>> 0;
    if (this.#area === 0) this.#fail();
    this.#pages = pages;
    this.#end = this.#area + pages * PAGE_BYTES;
    this.#begin();
  }

  #begin(): void {
    const { key, kind } = this.#place;
    const run = kind === KIND.list ? ELEMENT_BYTES.run : 0;
    this.#at = this.#area + KEY_AT + key.length + ELEMENT_BYTES.head + run;
    this.#added = 0;
  }

  /** Passes the current frame to the kernel. */
  #send(encoding: number): void {
    const { database, key, kind } = this.#place;
    const { memory, types } = this.#store;
    const { bytes, data } = memory;
    const area = this.#area;
    data.setUint32(area, this.#at - area, true);
    bytes[area + 4] = FRAME.write;
    setFlagsAndDatabase(bytes, area, FRAME_FLAG.object, database);
    bytes[area + 6] = AUX_ELEMENTS.whole;
    data.setBigUint64(area + 8, this.#stamp, true);
    data.setBigUint64(area + 16, this.#expiryAndNode, true);
    data.setUint32(area + 24, key.length, true);
    bytes.set(key, area + KEY_AT);
    const value = area + KEY_AT + key.length;
    bytes.set([kind, encoding, this.#isInParts ? 1 : 0, 0], value);
    if (kind === KIND.list) {
      const from = this.#isInParts ? FIRST_NUMBER + BigInt(this.#before) : FIRST_NUMBER;
      const run = value + ELEMENT_BYTES.head;
      bytes[run] = ELEMENT.run;
      data.setBigUint64(run + 1, from, true);
      data.setBigUint64(run + 9, from + BigInt(this.#added), true);
      data.setUint32(run + 17, this.#added, true);
    }
    this.#before += this.#added;
    const taken = types.collectionTake(area);
    if (taken === TAKEN.noMemory) this.#fail();
    if (taken !== TAKEN.done && taken !== TAKEN.equal)
      throw new Error("the kernel has not taken a collection");
    this.#begin();
  }

  #fail(): never {
    const { database, key } = this.#place;
    const store = this.#store;
    // The first frame has replaced the old value, so remove the incomplete collection.
    if (this.#before > 0) store.databases[database]!.remove(store.place(key));
    throw store.outOfMemory();
  }
}
