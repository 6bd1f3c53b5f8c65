/** Gives a reconciliation access to this node's state of one key. Long scans yield between slices. */

import { STATE_AT } from "../../base/layouts/merge-states.ts";
import { concat } from "../../codec/concat.ts";
import { FRAME, FRAME_BYTES, FRAME_FLAG, frameHead } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { recordFrames, recordStamp } from "../../store/replication/record-frames.ts";
import { knownElements, stateFrames } from "../../store/replication/state-frames.ts";
import {
  buriedFrames,
  FIRST_SLICE,
  type ScanOptions,
  type Slice,
  scanState,
} from "../../store/replication/state-scan.ts";
import { WHOLE_STATE_BYTES } from "../../store/replication/table-pages.ts";
import { framesOf } from "../catch-up/copies.ts";
import type { AppliedRecords } from "./replica-records.ts";
import { Sketch } from "./sketch.ts";

export interface KeyStateParts {
  readonly store: EmbeddedStore;
  /** The approximate size of a page of frames. */
  pageBytes(): number;
  /** Applies the frames of another replica, regardless of graves. */
  apply(frames: Uint8Array): AppliedRecords;
  /** Yields to the event loop between two slices. Rejects if the scan should stop. */
  pause(): Promise<void>;
}

/** The elements that are compared: see KeyMessage. */
export interface Bounds {
  readonly stamp: bigint;
  readonly horizon: bigint;
}

/** Returns the next page of the selected elements, of about `limitBytes` at most. */
export type Pager = (limitBytes: number) => Promise<{ frames: Uint8Array; isComplete: boolean }>;

/** The size at which a slice of words ends. The kernel's limit on elements comes first. */
const WORDS_BYTES = 1024 * 1024;

export class KeyState {
  readonly #parts: KeyStateParts;
  readonly database: number;
  readonly key: Uint8Array;

  constructor(parts: KeyStateParts, database: number, key: Uint8Array) {
    this.#parts = parts;
    this.database = database;
    this.key = key;
  }

  get version(): bigint {
    const { store } = this.#parts;
    const { pointer, length } = store.place(this.key);
    return BigInt.asUintN(64, store.kernel.keyVersion(this.database, pointer, length, 1));
  }

  get stamp(): bigint {
    return recordStamp(this.#parts.store, this.database, this.key)?.stamp ?? 0n;
  }

  get horizon(): bigint {
    const { store } = this.#parts;
    const { pointer, length } = store.place(this.key);
    return BigInt.asUintN(64, store.kernel.horizonAt(pointer, length));
  }

  /** The number of elements and tombstones. */
  get size(): number {
    return Math.max(0, knownElements(this.#parts.store, this.database, this.key));
  }

  /** Returns the frames of the whole record if it is small or a string, or else only its header. */
  summary(): { payload: Uint8Array; isComplete: boolean } {
    const { store } = this.#parts;
    const { database, key } = this;
    const slice = this.#scan(FIRST_SLICE, { maxBytes: WHOLE_STATE_BYTES });
    if (slice?.next !== undefined) {
      return { payload: stateFrames(store, database, key, { names: [] })![0]!, isComplete: false };
    }
    const payload = slice?.bytes ?? concat(recordFrames(store, database, key));
    return { payload, isComplete: true };
  }

  /** Returns a sketch of the elements within the bounds, and their number. */
  async sketch({ stamp, horizon }: Bounds, symbols: number): Promise<[Sketch, number]> {
    const sketch = new Sketch(symbols);
    const options = { until: stamp, horizon, maxBytes: WORDS_BYTES, asWords: true };
    let count = 0;
    for (let slice = this.#scan(FIRST_SLICE, options); slice !== undefined;) {
      const words = new Int32Array(slice.bytes.buffer, 0, slice.bytes.length / 4);
      for (let i = 0; i < words.length; i += 2) sketch.add(words[i]!, words[i + 1]!);
      count += words.length / 2;
      if (slice.next === undefined) break;
      await this.#parts.pause();
      slice = this.#scan(slice.next, options);
    }
    return [sketch, count];
  }

  /** Returns a pager for the elements with the given words, or for all if `words` is undefined. */
  pages({ stamp, horizon }: Bounds, words: BigUint64Array | undefined): Pager {
    let cursor = words?.length === 0 ? undefined : FIRST_SLICE;
    return async (limitBytes) => {
      const parts: Uint8Array[] = [];
      let maxBytes = Math.min(limitBytes, this.#parts.pageBytes());
      while (cursor !== undefined && maxBytes > 0) {
        if (cursor !== FIRST_SLICE) await this.#parts.pause();
        const slice = this.#scan(cursor, { until: stamp, horizon, words, maxBytes });
        cursor = slice?.next;
        if (slice === undefined || (cursor !== undefined && this.#isEmpty(slice))) continue;
        parts.push(slice.bytes);
        maxBytes -= slice.bytes.length;
      }
      return { frames: concat(parts), isComplete: cursor === undefined };
    };
  }

  /** Yields to the event loop. Rejects if the reconciliation should stop. */
  pause(): Promise<void> {
    return this.#parts.pause();
  }

  apply(frames: Uint8Array): AppliedRecords {
    return this.#parts.apply(frames);
  }

  /** Returns the tombstones up to the horizon that the sender of some applied frames lacks. */
  buried(frames: Uint8Array, { horizon }: Bounds): Uint8Array {
    const states = horizon === 0n ? [] : framesOf(frames, 0).filter(isState);
    return concat(states.flatMap((frame) => buriedFrames(this.#parts.store, frame, horizon) ?? []));
  }

  #scan(cursor: Uint8Array, options: ScanOptions): Slice | undefined {
    return scanState(this.#parts.store, this.database, this.key, cursor, options);
  }

  #isEmpty({ bytes }: Slice): boolean {
    return bytes.length === FRAME_BYTES.key + this.key.length + STATE_AT.elements;
  }
}

function isState(frame: Uint8Array): boolean {
  const { type, flags } = frameHead(frame);
  return type === FRAME.write && (flags & FRAME_FLAG.object) !== 0;
}
