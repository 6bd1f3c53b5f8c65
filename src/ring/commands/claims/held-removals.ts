// A replica's side of a long removal. The executor sends a copy of all slices before any is merged, so
// that the replica can complete the removal alone. An incomplete copy is dropped. The COPY of a large
// Bloom filter is sent in the same way.
//
//   request   u64 the stamp in the header of the removal's BATCH frames   bytes: a key list
//             u32 number of slices sent before   u8 1 if the copy is complete   list of slices
//   response  empty
//
// An empty request, which goes to all members, reports that the sender is still running a removal.

import { areEqualBytes } from "../../../base/compare-bytes.ts";
import { FieldReader, FieldWriter } from "../../../base/fields.ts";
import { FRAME_AT } from "../../../base/layouts/frames.ts";
import type { Runtime, Timer } from "../../../base/runtime.ts";
import type { Member } from "../../../cluster/placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../../../cluster/ring-api.ts";
import { FRAME_BYTES, view } from "../../../link/frame.ts";
import type { SliceWriter } from "../../../store/disk/slice-writer.ts";
import type { EmbeddedStore } from "../../../store/embedded-store.ts";
import { SLICE, sliceOf } from "../../quorum/executed-frames.ts";
import type { PlacedKey } from "../requests/own-copy.ts";
import { notHere } from "../ring-error.ts";
import { keyAt, keyListOf } from "./key-lists.ts";
import type { KeyLock, KeyLocks } from "./key-locks.ts";

/** A replica stops waiting for an executor that has sent nothing for this many ms. */
const LEASE_MS = 3000;

interface Removal {
  readonly lock: KeyLock;
  /** The slices of the copy that have not been merged. */
  readonly slices: Uint8Array[];
  state: "copying" | "complete" | "finishing";
  /** Stores the copy. Undefined without a disk or without a copy. */
  writer?: SliceWriter | undefined;
  timer?: Timer;
}

export interface HeldRemovalsParts {
  readonly ring: RingPort;
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  /** Applies a WRITE frame of another member, and reports a failure to the repair mechanisms. */
  apply(frame: Uint8Array): void;
}

export interface RemovalId {
  readonly since: bigint;
  readonly key: PlacedKey;
}

/** Encodes a request with the slices from index `first` on. */
export function encodeCopy(
  { since, key }: RemovalId,
  slices: readonly Uint8Array[],
  first: number,
  isComplete: boolean,
): Uint8Array {
  return new FieldWriter()
    .u64(since)
    .bytes(keyListOf([key]))
    .u32(first)
    .u8(isComplete ? 1 : 0)
    .list(slices.slice(first))
    .done();
}

export class HeldRemovals {
  readonly #parts: HeldRemovalsParts;
  readonly #locks: KeyLocks;
  /** By the executor's index and the stamp. */
  readonly #removals = new Map<string, Removal>();
  /** The Runtime.monotonic() time of the last report of progress, by the executor's index. */
  readonly #progressAt = new Map<number, number>();

  constructor(parts: HeldRemovalsParts, locks: KeyLocks) {
    this.#parts = parts;
    this.#locks = locks;
    parts.ring.onRequest(REQUEST_KIND.removal, ({ link, body }) => {
      if (body.length === 0) this.#progressAt.set(link, parts.runtime.monotonic());
      else this.#hold(link, body);
      return new Uint8Array(0);
    });
  }

  /** Returns true if a member has reported a running removal after a Runtime.monotonic() time. */
  hasProgressedSince({ index }: Member, time: number): boolean {
    return (this.#progressAt.get(index) ?? time) > time;
  }

  /** Records a BATCH with a slice, which the caller merges in the same step. */
  noteSlice(batch: Uint8Array): void {
    const id = `${view(batch).getUint16(FRAME_AT.node, true)} ${view(batch).getBigUint64(FRAME_AT.stamp, true)}`;
    const writes = batch.subarray(FRAME_BYTES.batch);
    const removal = this.#removals.get(id) ?? this.#open(id, keyAt(writes, 0));
    if (removal.state === "finishing") return;
    const { lock, slices } = removal;
    lock.isMerging = true;
    if (slices[0] !== undefined && areEqualBytes(slices[0], writes)) slices.shift();
    if (sliceOf(batch) === SLICE.last) this.#finish(id, removal);
    else this.#renew(id, removal);
  }

  stop(): void {
    for (const { timer } of this.#removals.values()) timer?.cancel();
  }

  #hold(link: number, body: Uint8Array): void {
    const reader = new FieldReader(body);
    const since = reader.u64();
    const id = `${link} ${since}`;
    const key = keyAt(reader.bytes(), 0);
    const [first, isComplete, slices] = [reader.u32(), reader.u8() === 1, reader.list()];
    const removal = this.#removals.get(id) ?? (first === 0 ? this.#open(id, key) : undefined);
    if (removal?.state !== "copying" || removal.slices.length !== first) {
      throw notHere("the target node lacks the earlier slices of the removal");
    }
    this.#renew(id, removal);
    removal.writer ??= this.#parts.store.sliceLog?.begin(since, link);
    removal.writer?.addSlices(slices, isComplete);
    for (const slice of slices) removal.slices.push(slice);
    if (isComplete) {
      removal.state = "complete";
      removal.lock.isMerging = true;
    }
  }

  #open(id: string, key: PlacedKey): Removal {
    const removal: Removal = { lock: this.#locks.lock(key), slices: [], state: "copying" };
    this.#removals.set(id, removal);
    return removal;
  }

  #renew(id: string, removal: Removal): void {
    removal.timer?.cancel();
    removal.timer = this.#parts.runtime.after(LEASE_MS, () => this.#finish(id, removal));
  }

  /** Merges the rest of a complete copy, one slice in each turn, and then unlocks the key. */
  #finish(id: string, removal: Removal): void {
    const { ring, runtime, store, apply } = this.#parts;
    removal.timer?.cancel();
    if (removal.state === "copying" || removal.slices.length === 0) {
      this.#removals.delete(id);
      removal.writer?.end();
      removal.lock.release();
      return;
    }
    removal.state = "finishing";
    removal.timer = runtime.after(0, () => {
      store.setNow(runtime.now());
      apply(removal.slices.shift()!);
      store.afterCommand();
      ring.claims?.noteLateWrites();
      this.#finish(id, removal);
    });
  }
}
