// Counts the keys that the tombstones and expired records of a snapshot delete.

import { FRAME_AT } from "../base/layouts/frames.ts";
import { u32At } from "../base/little-endian.ts";
import type { Runtime } from "../base/runtime.ts";
import { decodeFloor, decodeWrite, type FloorFrame, FRAME, FRAME_FLAG } from "../link/frame.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { isFlushed } from "../store/flushed-keys.ts";
import type { Entry } from "../store/table.ts";
import { isSameKey, type KeyInDatabase } from "./collection-slices.ts";

/** The records of a ring's collection can delete all of its elements. */
const MAY_DELETE = FRAME_FLAG.tombstone | FRAME_FLAG.object;

export class DeletedKeys {
  readonly #store: EmbeddedStore;
  readonly #runtime: Pick<Runtime, "now">;
  /** The keys that existed before their records were applied. */
  #watched: KeyInDatabase[] = [];
  #count = 0;

  constructor(store: EmbeddedStore, runtime: Pick<Runtime, "now">) {
    this.#store = store;
    this.#runtime = runtime;
  }

  /** Must be called with each batch of valid frames, directly before it is applied. */
  watch(frames: readonly Uint8Array[]): void {
    const floors: FloorFrame[] = [];
    for (const frame of frames) {
      if (frame[FRAME_AT.type] === FRAME.floor) floors.push(decodeFloor(frame));
      else if (mayDelete(frame)) this.#watch(decodeWrite(frame), floors);
    }
  }

  /** Must be called when the batch has been applied. Its last key may continue in the next batch. */
  applied(frames: readonly Uint8Array[]): void {
    const last = frames.at(-1);
    if (last === undefined || this.#watched.length === 0) return;
    const isOpen =
      last[FRAME_AT.type] === FRAME.write && isSameKey(this.#watched.at(-1), decodeWrite(last));
    const open = isOpen ? this.#watched.splice(-1) : [];
    this.end();
    this.#watched = open;
  }

  /** Returns the number of deleted keys. */
  end(): number {
    this.#count += this.#watched.splice(0).filter((key) => this.#find(key) === 0).length;
    return this.#count;
  }

  #watch(write: KeyInDatabase, floors: readonly FloorFrame[]): void {
    const entry = this.#find(write);
    if (entry === 0 || isSameKey(this.#watched.at(-1), write)) return;
    // The keys below a floor are counted in advance (flush-question.ts).
    const floor = floors.findLast(({ database }) => database === write.database);
    if (floor === undefined || !isFlushed(this.#store, entry, floor)) this.#watched.push(write);
  }

  #find({ database, key }: KeyInDatabase): Entry {
    const table = this.#store.databases[database]!;
    const entry = table.peek(this.#store.place(key));
    // The table's own time lags while the node is idle.
    const expiry = entry === 0 ? 0 : table.expiry(entry);
    return expiry !== 0 && expiry <= this.#runtime.now() ? 0 : entry;
  }
}

/** A record with an expiry, whose upper 32 bits are then not zero, may have expired. */
const mayDelete = (frame: Uint8Array): boolean =>
  (frame[FRAME_AT.flags]! & MAY_DELETE) !== 0 || u32At(frame, FRAME_AT.expiry + 2) !== 0;
