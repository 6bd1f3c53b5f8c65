// The snapshot sink for a node's own table. Records are applied by stamp, so newer local data wins
// and applying a stream is idempotent.

import { RingletError } from "../base/errors.ts";
import { FRAME_AT } from "../base/layouts/frames.ts";
import type { Runtime } from "../base/runtime.ts";
import { decodeFloor, decodeWrite, FRAME, FRAME_FLAG, frameHead, frameKey } from "../link/frame.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DeletedKeys } from "./deleted-keys.ts";
import { EntropyError } from "./entropy-error.ts";
import { FlushedRecords } from "./flushed-records.ts";
import { continuesValue } from "./marks.ts";
import { applyRecord } from "./merge-states.ts";
import { requireDatabaseOf, requireTypeOf } from "./needed-formats.ts";
import type { RemovalWatches } from "./removal-watches.ts";
import { type StreamBytes, type StreamSink, someCounts, type TakenStream } from "./snapshot.ts";
import { checkRecord, hasMergeStates, readFrames } from "./snapshot-body.ts";
import { nextTurn, TURN_BYTES } from "./turns.ts";
import {
  asRecords,
  type FrameBatch,
  hasStampOf,
  inValueBatches,
  keyText,
  ValueWatch,
} from "./value-parts.ts";

export interface TableSinkParts {
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  /** The node's ring. Undefined for a standalone node. */
  readonly ring?: SnapshotRing | undefined;
  /** Returns true if the table holds a database. By default, it holds all databases. */
  readonly covers?: ((database: number) => boolean) | undefined;
  /** The watches of the verification, which need not see the records of the snapshot. */
  readonly removals?: Pick<RemovalWatches, "suspend"> | undefined;
}

/** The parts of a ring that a snapshot uses. */
export interface SnapshotRing {
  /** Returns true if this node is a replica of the key. */
  holds(key: Uint8Array): boolean;
  /** Begins the replication of a stream. Returns undefined if there is no other member. */
  replicas(): SnapshotReplicas | undefined;
}

/** The other replicas of this node's keys. Both methods fail with EntropyError ENTROPY_NO_QUORUM. */
export interface SnapshotReplicas {
  /** Checks that enough of them are up. */
  requireQuorums(): void;
  /**
   * Resolves when enough replicas for the write level have stored the frames, or newer records. The
   * result is true if those are a majority.
   */
  store(frames: readonly Uint8Array[]): Promise<boolean>;
}

/** The size up to which a standalone node stores a value in a single step. */
const WHOLE_VALUE_BYTES = 64 * 1024 * 1024;
/** The number of batches that may be waiting for their quorums. */
const MAX_UNCONFIRMED = 8;

export class TableSink implements StreamSink {
  readonly #parts: TableSinkParts;

  constructor(parts: TableSinkParts) {
    this.#parts = parts;
  }

  async take(stream: StreamBytes): Promise<TakenStream> {
    const { store, runtime, covers } = this.#parts;
    const anyState = await hasMergeStates(stream);
    let records = 0;
    for await (const frames of readFrames(stream)) {
      for (const frame of frames) {
        checkRecord(frame, anyState);
        requireDatabaseOf(frame, store.databases.length);
        if (covers?.(frameHead(frame).database) === false) continue;
        requireTypeOf(store, frame, anyState);
        if (!continuesValue(frame)) records++;
      }
      await nextTurn(runtime);
    }
    return new Application(this.#parts, records).run(stream);
  }
}

/** Applies one valid stream. */
class Application {
  readonly #parts: TableSinkParts;
  readonly #taken: { -readonly [K in keyof TakenStream]: TakenStream[K] };
  readonly #replicas: SnapshotReplicas | undefined;
  readonly #deleted: DeletedKeys;
  readonly #flushed: FlushedRecords;
  readonly #values = new ValueWatch();
  readonly #unconfirmed: Promise<void>[] = [];
  #inMinority = 0;

  constructor(parts: TableSinkParts, records: number) {
    this.#parts = parts;
    this.#taken = { records, applied: 0, refused: 0, elsewhere: 0 };
    this.#replicas = records === 0 ? undefined : parts.ring?.replicas();
    this.#deleted = new DeletedKeys(parts.store, parts.runtime);
    this.#flushed = new FlushedRecords(parts.store, parts.runtime.now());
  }

  async run(stream: StreamBytes): Promise<TakenStream> {
    const { store, runtime } = this.#parts;
    const taken = this.#taken;
    this.#replicas?.requireQuorums();
    // The parts of a ring's collection merge with the writes of clients.
    const maxBytes = store.hasRingKernel ? TURN_BYTES : WHOLE_VALUE_BYTES;
    try {
      for await (const batch of inValueBatches(readFrames(stream), maxBytes)) {
        this.#apply(batch);
        if (this.#unconfirmed.length > MAX_UNCONFIRMED) await this.#unconfirmed.shift();
        await nextTurn(runtime);
      }
    } catch (error) {
      if (!(error instanceof RingletError) || error instanceof EntropyError) throw error;
      throw new EntropyError(
        "ENTROPY_NOT_APPLIED",
        `applying the stream was aborted with ${taken.applied} new records of ${taken.records}: ${error.message} The applied records are valid; send the snapshot again when the cause is fixed`,
        { cause: error },
      );
    }
    await Promise.all(this.#unconfirmed);
    return {
      ...taken,
      ...someCounts({
        deleted: this.#deleted.end(),
        inMinority: this.#inMinority,
        hidden: this.#flushed.count,
      }),
    };
  }

  #apply(batch: FrameBatch): void {
    const { store, ring, covers } = this.#parts;
    const taken = this.#taken;
    const covered = batch.frames.filter((frame) => covers?.(frameHead(frame).database) !== false);
    const held = ring === undefined ? covered : covered.filter((frame) => isHeld(ring, frame));
    const frames = this.#flushed.filter(held);
    taken.elsewhere += asRecords(batch, covered.length - held.length);
    const isNewValue =
      this.#values.hasBegun(batch) ||
      (batch.value !== undefined && !hasStampOf(store, batch.value));
    const stored: Uint8Array[] = [];
    const collect = this.#replicas && ((frame: Uint8Array) => void stored.push(frame));
    let [applied, refused] = [0, 0];
    this.#deleted.watch(frames);
    // An import must restore its records, however long ago their keys were deleted.
    store.kernel.trustRecords(1);
    const resume = this.#parts.removals?.suspend(store);
    try {
      for (const frame of frames) {
        if (isSkippedFloor(frame)) continue;
        const outcome = applyRecord(store, frame, collect);
        if (outcome === "noMemory") throw this.#outOfMemory(frame, isNewValue);
        if (outcome === "refused") refused++;
        if (outcome === "applied") applied++;
      }
    } finally {
      store.kernel.trustRecords(0);
      resume?.();
      store.afterCommand();
      taken.applied += asRecords(batch, applied);
      taken.refused += asRecords(batch, refused);
      if (stored.length > 0) this.#replicate(stored);
    }
    this.#deleted.applied(frames);
    if (!store.hasRingKernel && frames.length > 0) this.#values.applied(store, batch, applied);
  }

  /** Records that were not new are sent too, because an earlier import may have failed halfway. */
  #replicate(frames: readonly Uint8Array[]): void {
    const confirmed = this.#replicas!.store(frames).then((isMajority) => {
      if (!isMajority) this.#inMinority += frames.length;
    });
    // The failure is reported when the promise is awaited, unless another one comes first.
    confirmed.catch(() => {});
    this.#unconfirmed.push(confirmed);
  }

  /** Returns the error for a frame that does not fit, and removes a value that is left incomplete. */
  #outOfMemory(frame: Uint8Array, isNewValue: boolean): RingletError {
    const { store } = this.#parts;
    const error = store.outOfMemory();
    if ((frame[FRAME_AT.flags]! & FRAME_FLAG.object) === 0) return error;
    const write = decodeWrite(frame);
    if (!hasStampOf(store, write)) return error;
    if (store.hasRingKernel || !isNewValue) {
      return new RingletError(error.code, `${keyText(write)} may be incomplete: ${error.message}`);
    }
    store.databases[write.database]!.remove(store.place(write.key));
    return error;
  }
}

/** Returns true if this member should apply a frame. Floors apply to every member. */
const isHeld = (ring: SnapshotRing, frame: Uint8Array): boolean =>
  frame[FRAME_AT.type] !== FRAME.write || ring.holds(frameKey(frame));

/** An import skips a flush by setting its stamp to 0. */
const isSkippedFloor = (frame: Uint8Array): boolean =>
  frame[FRAME_AT.type] === FRAME.floor && decodeFloor(frame).stamp === 0n;
