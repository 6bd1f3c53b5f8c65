/**
 * Converts the snapshot of a ring for receivers without merge states: standalone nodes, strict
 * databases and backends. In a ring, every element of a collection has its own stamp. A plain record
 * has only the live elements, and the newest stamp. merge-states.ts converts the other way.
 */

import { RingletError } from "../base/errors.ts";
import { TAG } from "../base/layouts/records.ts";
import type { Runtime } from "../base/runtime.ts";
import { sameBytes } from "../base/same-bytes.ts";
import { decodeWrite, encodeWrite, FRAME, FRAME_FLAG, frameHead } from "../link/frame.ts";
import { EmbeddedStore } from "../store/embedded-store.ts";
import type { KernelExports } from "../store/kernel/kernel.ts";
import { applyFrame } from "../store/replication/apply.ts";
import { hasElements } from "../store/replication/element-frames.ts";
import {
  continuesFilter,
  filterFrames,
  isLargeFilter,
} from "../store/replication/filter-frames.ts";
import { elementFrame, recordStamp } from "../store/replication/record-frames.ts";
import type { StreamBytes, StreamSink, TakenStream } from "./snapshot.ts";
import { BODY_HEAD, badRecord, hasMergeStates, readFrames } from "./snapshot-body.ts";
import { StagedBytes, type Staging } from "./staged-bytes.ts";
import { nextTurn } from "./turns.ts";

export interface PlainRecordsParts {
  readonly runtime: Pick<Runtime, "now" | "randomBytes" | "after">;
  /** Creates an instance of kernel.wasm. */
  readonly loadRingKernel: () => KernelExports;
}

/** The size at which the private table is emptied. */
const FULL_BYTES = 16 * 1024 * 1024;
const MAX_VALUE_BYTES = 2 ** 30;
const NOTHING = new Uint8Array(0);

/**
 * Turns a ring's records into plain records. The state frames of a key are merged in a private
 * table, so they must be consecutive.
 */
export class PlainRecords {
  readonly #parts: PlainRecordsParts;
  #kernel: KernelExports | undefined;
  #store: EmbeddedStore | undefined;
  /** The key whose frames are being merged. */
  #open: { readonly database: number; readonly key: Uint8Array } | undefined;

  constructor(parts: PlainRecordsParts) {
    this.#parts = parts;
  }

  /** Yields the plain frames that are complete after this frame. Throws RingletError. */
  *push(frame: Uint8Array): Generator<Uint8Array, void, void> {
    const write = frameHead(frame).type === FRAME.write ? decodeWrite(frame) : undefined;
    if (write === undefined || (write.flags & FRAME_FLAG.object) === 0 || hasElements(frame)) {
      yield* this.end();
      yield frame;
      return;
    }
    const { database, key, stamp } = write;
    const isSameKey = this.#open?.database === database && sameBytes(this.#open.key, key);
    if (!isSameKey) yield* this.end();
    this.#open ??= { database, key: key.slice() };
    this.#store ??= this.#emptyStore();
    // The receiver of the plain record decides whether its stamp is too far ahead.
    this.#store.kernel.observeStamp(stamp);
    if (applyFrame(this.#store, frame) === "noMemory") throw this.#store.outOfMemory();
    this.#store.afterCommand();
  }

  /** Yields the frames of the last key, if they have not been yielded yet. */
  *end(): Generator<Uint8Array, void, void> {
    const [store, open] = [this.#store, this.#open];
    if (store === undefined || open === undefined) return;
    this.#open = undefined;
    yield* plainFrames(store, open.database, open.key);
    if (store.counter("usedBytes") > FULL_BYTES) this.#store = undefined;
  }

  #emptyStore(): EmbeddedStore {
    const { runtime, loadRingKernel } = this.#parts;
    this.#kernel ??= loadRingKernel();
    const options = { tombstones: true, maxBulkBytes: MAX_VALUE_BYTES };
    const store = new EmbeddedStore(this.#kernel, runtime.randomBytes(16), options);
    store.useRingFormat();
    store.setNow(runtime.now());
    return store;
  }
}

/** Encodes what a client would see at a key of a ring. An empty collection becomes a tombstone. */
function plainFrames(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
): Iterable<Uint8Array> {
  const held = recordStamp(store, database, key);
  if (held === undefined) return [];
  if (isLargeFilter(store, database, key)) return filterFrames(store, database, key);
  const table = store.databases[database]!;
  const entry = table.peek(store.place(key));
  if (entry !== 0 && table.isObject(entry)) return [elementFrame(store, entry)];
  const content =
    entry === 0
      ? { flags: FRAME_FLAG.tombstone, expiry: 0n, value: NOTHING }
      : { expiry: BigInt(table.expiry(entry)), ...withTag(table.value(entry), table.tag(entry)) };
  return [encodeWrite({ database, key, stamp: held.stamp, node: held.node, ...content })];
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
    if (!(await hasMergeStates(stream))) return sink.take(stream, from);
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

/** Converts batches of a ring's frames. A large Bloom filter is divided among many batches. */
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
        if (continuesFilter(plain)) yield batch.splice(0);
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
    if (!(error instanceof RingletError)) throw error;
    throw badRecord(error.message, error);
  }
}
