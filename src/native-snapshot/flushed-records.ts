// Finds the keys of a stream that the table does not store, because it was flushed after they were written.

import { COUNTER_STATE, STATE_ELEMENT_AT } from "../base/layouts/merge-states.ts";
import { FRAME_FLAG, view, type WriteFrame } from "../link/frame.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { floorOf } from "../store/records.ts";
import { isNewer, OLDEST, type Stamp, stampFrom } from "../store/replication/stamp.ts";
import { liveElements } from "./collection-elements.ts";
import { isMergeState, isSameKey, type KeyInDatabase, writeOf } from "./collection-slices.ts";

export class FlushedRecords {
  /** The number of live keys that are missing, or lack elements, because of a flush. */
  count = 0;
  readonly #store: EmbeddedStore;
  readonly #now: number;
  /** The floors before the stream, or undefined if there were none. A later flush is a client's deletion. */
  readonly #floors: readonly Stamp[] | undefined;
  #last: KeyInDatabase | undefined;

  /** `now` is in ms since the epoch. */
  constructor(store: EmbeddedStore, now: number) {
    const floors = store.databases.map(({ index }) => floorOf(store, index));
    this.#store = store;
    this.#now = now;
    this.#floors = floors.some((floor) => isNewer(floor, OLDEST)) ? floors : undefined;
  }

  /** Takes valid frames, and returns those to apply. Only the kernel of a ring checks every type itself. */
  filter(frames: readonly Uint8Array[]): readonly Uint8Array[] {
    const floors = this.#floors;
    if (floors === undefined) return frames;
    return frames.filter((frame) => {
      const write = writeOf(frame);
      if (write === undefined) return true;
      const floor = floors[write.database]!;
      const isFlushed = !isNewer(stampFrom(write.stamp, write.node), floor);
      if (!isSameKey(this.#last, write) && this.#losesData(frame, write, floor, isFlushed)) {
        this.#last = write;
        this.count++;
      }
      return !isFlushed || this.#store.hasRingKernel;
    });
  }

  #losesData(frame: Uint8Array, write: WriteFrame, floor: Stamp, isFlushed: boolean): boolean {
    const { flags, expiry, stamp, value } = write;
    // A merge state retains an expiry that had passed before its live elements were written.
    const hasExpired = expiry !== 0n && expiry <= this.#now && expiry > stamp >> 16n;
    if (hasExpired || (flags & FRAME_FLAG.tombstone) !== 0) return false;
    if (!isMergeState(frame)) return isFlushed;
    const data = view(value);
    const isOlder = (at: number) => {
      const node = data.getUint16(at + STATE_ELEMENT_AT.node, true);
      return !isNewer(stampFrom(data.getBigUint64(at, true), node), floor);
    };
    const isLost = value[0] === COUNTER_STATE.kind ? () => isFlushed : isOlder;
    return liveElements(value, isLost).next().done !== true;
  }
}
