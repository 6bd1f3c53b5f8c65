/**
 * Converts the snapshot of a ring for receivers without merge states: standalone nodes, strict
 * databases and backends. In a ring, every element of a collection has its own stamp. A plain record
 * has only the live elements, and the newest stamp. merge-states.ts converts the other way.
 */

import { TAG } from "../base/layouts/records.ts";
import type { Runtime } from "../base/runtime.ts";
import { encodeWrite, FRAME_FLAG, type WriteFrame } from "../link/frame.ts";
import { EmbeddedStore } from "../store/embedded-store.ts";
import type { KernelExports } from "../store/kernel/kernel.ts";
import { applyFrame } from "../store/replication/apply.ts";
import { FrozenParts, needsParts } from "../store/replication/frozen-parts.ts";
import { elementFrame, recordStamp } from "../store/replication/record-frames.ts";
import {
  isMergeState,
  isSameKey,
  type KeyInDatabase,
  sliceOf,
  writeOf,
} from "./collection-slices.ts";
import { continuesValue } from "./marks.ts";
import { hasChangingHash } from "./old-files/changing-hashes.ts";
import type { StreamBytes, StreamSink, TakenStream } from "./snapshot.ts";
import { asBadRecord, BODY_HEAD, hasMergeStates, readFrames } from "./snapshot-body.ts";
import { StagedBytes, type Staging } from "./staged-bytes.ts";
import { nextTurn } from "./turns.ts";

export interface PlainRecordsParts {
  readonly runtime: Pick<Runtime, "now" | "randomBytes" | "after">;
  /** Creates an instance of kernel.wasm. */
  readonly loadRingKernel: () => KernelExports;
}

/** The size at which the private table is emptied. */
const FULL_BYTES = 16 * 1024 * 1024;
/** An upper bound on the bytes of counters that a sender puts between two slices of a collection. */
const MAX_BYTES_BETWEEN = 4 * 1024 * 1024;
const MAX_VALUE_BYTES = 2 ** 30;
const NOTHING = new Uint8Array(0);

/**
 * Turns a ring's records into plain records. The slices of a collection are merged in a private
 * table. Releases up to 0.6.0 send strings and counters between them, but no other collection.
 */
export class PlainRecords {
  readonly #parts: PlainRecordsParts;
  #kernel: KernelExports | undefined;
  #store: EmbeddedStore | undefined;
  /** The collection whose slices are being merged. */
  #open: KeyInDatabase | undefined;
  /** The size of the counters that have been merged since the last call of end(). */
  #counterBytes = 0;

  constructor(parts: PlainRecordsParts) {
    this.#parts = parts;
  }

  /** Yields the plain frames that are complete after this frame. Throws RingletError. */
  *push(frame: Uint8Array): Generator<Uint8Array, void, void> {
    const slice = sliceOf(frame);
    if (slice !== undefined) {
      if (!isSameKey(this.#open, slice)) yield* this.end();
      this.#open ??= { database: slice.database, key: slice.key.slice() };
      this.#merge(frame, slice);
      return;
    }
    const write = writeOf(frame);
    if (write === undefined || isSameKey(this.#open, write)) yield* this.end();
    if (write === undefined || !isMergeState(frame)) {
      yield frame;
      return;
    }
    yield* plainFrames(this.#merge(frame, write), write.database, write.key);
    this.#counterBytes += frame.length;
    if (this.#counterBytes > MAX_BYTES_BETWEEN) yield* this.end();
  }

  /** Yields the frames of the last collection, if they have not been yielded yet. */
  *end(): Generator<Uint8Array, void, void> {
    const [store, open] = [this.#store, this.#open];
    if (store === undefined) return;
    this.#open = undefined;
    this.#counterBytes = 0;
    if (open !== undefined) yield* plainFrames(store, open.database, open.key);
    if (store.counter("usedBytes") > FULL_BYTES) this.#store = undefined;
  }

  /** Applies a merge state to the private table, and returns the table. */
  #merge(frame: Uint8Array, { stamp }: WriteFrame): EmbeddedStore {
    this.#store ??= this.#emptyStore();
    // The receiver of the plain record decides whether its stamp is too far ahead.
    this.#store.kernel.observeStamp(stamp);
    if (applyFrame(this.#store, frame) === "noMemory") throw this.#store.outOfMemory();
    this.#store.afterCommand();
    return this.#store;
  }

  #emptyStore(): EmbeddedStore {
    const { runtime, loadRingKernel } = this.#parts;
    this.#kernel ??= loadRingKernel();
    return privateTable(this.#kernel, runtime);
  }
}

/** Creates an empty table for merge states in an instance of kernel.wasm. */
export function privateTable(
  kernel: KernelExports,
  runtime: Pick<Runtime, "now" | "randomBytes">,
): EmbeddedStore {
  const options = { tombstones: true, maxBulkBytes: MAX_VALUE_BYTES };
  const store = new EmbeddedStore(kernel, runtime.randomBytes(16), options);
  store.useRingFormat();
  store.setNow(runtime.now());
  return store;
}

/**
 * Encodes what a client would see at a key of a ring, which must not change between two frames. An
 * empty collection becomes a tombstone. Throws OutOfMemory.
 */
export function* plainFrames(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
): Generator<Uint8Array, void, void> {
  const held = recordStamp(store, database, key);
  if (held === undefined) return;
  const frozen =
    needsParts(store, database, key) && FrozenParts.freeze(store, database, key, false);
  if (frozen) {
    try {
      yield* frozen.parts();
      if (frozen.isLost) throw store.outOfMemory();
    } finally {
      frozen.release();
    }
    return;
  }
  const table = store.databases[database]!;
  const entry = table.peek(store.place(key));
  if (entry !== 0 && table.isObject(entry)) return yield elementFrame(store, entry);
  const content =
    entry === 0
      ? { flags: FRAME_FLAG.tombstone, expiry: 0n, value: NOTHING }
      : { expiry: BigInt(table.expiry(entry)), ...withTag(table.value(entry), table.tag(entry)) };
  yield encodeWrite({ database, key, stamp: held.stamp, node: held.node, ...content });
}

/** Returns the flags and the value of a string's frame. `tag` has its memcached flags. */
function withTag(string: Uint8Array, tag: number): { flags: number; value: Uint8Array } {
  if (tag === 0) return { flags: 0, value: string };
  const value = new Uint8Array(string.length + TAG.bytes);
  value.set(string);
  new DataView(value.buffer).setUint32(string.length, tag, true);
  return { flags: FRAME_FLAG.tagged, value };
}

/** Wraps a sink that has no merge states, so that it accepts the snapshots of a ring. */
export const plainSink = (
  sink: StreamSink,
  parts: PlainRecordsParts & { readonly staging: Staging },
): StreamSink => ({
  async take(stream: StreamBytes, from: string): Promise<TakenStream> {
    const needsMerge =
      (await hasMergeStates(stream)) || (await hasChangingHash(stream, parts.runtime));
    if (!needsMerge) return sink.take(stream, from);
    const plain = new StagedBytes(parts.staging);
    try {
      plain.add(BODY_HEAD);
      for await (const frames of inPlainBatches(readFrames(stream), parts, convert)) {
        for (const frame of frames) plain.add(frame.slice());
        if (plain.isFull) await plain.settled();
        await nextTurn(parts.runtime);
      }
      await plain.settled();
      return await sink.take(plain, from);
    } finally {
      plain.release();
    }
  },
});

/** Converts batches of a ring's frames. A large value is divided among many batches. */
export async function* inPlainBatches(
  batches: AsyncIterable<readonly Uint8Array[]>,
  parts: PlainRecordsParts,
  push = (records: PlainRecords, frame: Uint8Array) => records.push(frame),
): AsyncGenerator<Uint8Array[]> {
  const records = new PlainRecords(parts);
  const batch: Uint8Array[] = [];
  for await (const frames of batches) {
    for (const frame of frames) {
      for (const plain of push(records, frame)) {
        batch.push(plain);
        if (continuesValue(plain)) yield batch.splice(0);
      }
    }
    yield batch.splice(0);
  }
  for (const plain of records.end()) yield [plain];
}

function* convert(records: PlainRecords, frame: Uint8Array): Generator<Uint8Array, void, void> {
  try {
    yield* records.push(frame);
  } catch (error) {
    throw asBadRecord(error);
  }
}
