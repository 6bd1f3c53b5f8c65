// Builds a large Bloom filter in steps on a standalone node, and then gives it to a key atomically.
// Its frames are encoded and logged along the way, so that the last step only has to commit them.

import { ByteWriter } from "../../base/byte-writer.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { AUX, FRAME_AT } from "../../base/layouts/frames.ts";
import { encodeWrite, FRAME_FLAG, view } from "../../link/frame.ts";
import type { Database } from "../database.ts";
import type { SliceWriter } from "../disk/slice-writer.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { encodeElements } from "../replication/filter-frames.ts";
import { StagingKey } from "../slices/staging-key.ts";
import { ModuleValue } from "../types/module-value.ts";
import type { ModuleElement } from "../types/value-type.ts";
import { FILTER_TYPE } from "./type.ts";

export interface FilterTarget {
  readonly database: Database;
  readonly key: Uint8Array;
  /** In ms since the epoch, or 0 for none. */
  readonly expiry: number;
}

export class StagedFilter {
  readonly #store: EmbeddedStore;
  readonly #target: FilterTarget;
  readonly #staged: StagingKey;
  readonly #encoder = new ByteWriter();
  /** Undefined if nothing needed the frames at the start. */
  readonly #frames: Uint8Array[] | undefined;
  #writer: SliceWriter | undefined;

  /** If the store has a disk, it must have a slice log. The caller must call release(). */
  constructor(store: EmbeddedStore, target: FilterTarget) {
    this.#store = store;
    this.#target = target;
    this.#staged = new StagingKey(store);
    this.#frames = store.changes.needsElements ? [] : undefined;
  }

  /** Throws OutOfMemory. */
  add(elements: readonly ModuleElement[]): void {
    const store = this.#store;
    if (!store.makeRoom(elements.length * FILTER.blockBytes)) throw store.outOfMemory();
    const filter = new ModuleValue(store.staging, this.#staged.key, FILTER_TYPE);
    for (const { name, value } of elements) filter.set(name, value);
    if (this.#frames === undefined) return;
    const frame = this.#frameOf(elements);
    this.#frames.push(frame);
    // The log needs a unique ID for this copy. The timestamp of the write above is never issued again.
    this.#writer ??= store.sliceLog?.begin(store.newestStamp, 0);
    this.#writer?.addSlices([frame], false);
  }

  /** Replaces the target, whose expiry must not have passed. Throws OutOfMemory, with nothing changed. */
  commit(): void {
    const store = this.#store;
    const { changes, types } = store;
    const { database, key, expiry } = this.#target;
    const frames = this.#frames;
    store.staging.setExpiry(this.#staged.key, expiry);
    changes.gather();
    // If a backup began during the copy, no frames were prepared, so the kernel must encode the value.
    types.setOmitsElements(Number(frames !== undefined || !changes.needsElements));
    try {
      this.#staged.moveTo(database, key);
      changes.gather();
    } finally {
      types.setOmitsElements(0);
    }
    if (frames === undefined) return;
    const stamp = database.stamp(database.peek(store.place(key)));
    for (const frame of frames) view(frame).setBigUint64(FRAME_AT.stamp, stamp, true);
    changes.reportSlices(frames);
    this.#writer?.commitAs(stamp);
  }

  release(): void {
    this.#writer?.end();
    this.#staged.release();
  }

  #frameOf(elements: readonly ModuleElement[]): Uint8Array {
    const { database, key, expiry } = this.#target;
    const frame = encodeWrite({
      database: database.index,
      key,
      flags: FRAME_FLAG.object,
      stamp: 0n,
      node: 0,
      expiry: BigInt(expiry),
      value: encodeElements(this.#encoder, elements),
    });
    frame[FRAME_AT.aux] = AUX.whole;
    return frame;
  }
}
