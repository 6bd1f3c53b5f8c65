// The snapshot sink for a node's own table. Records are applied by stamp, so newer local data wins
// and applying a stream is idempotent.

import { RingletError } from "../base/errors.ts";
import { FRAME_AT } from "../base/layouts/frames.ts";
import type { Runtime } from "../base/runtime.ts";
import { decodeWrite, FRAME, frameHead } from "../link/frame.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { EntropyError } from "./entropy-error.ts";
import { applyRecord } from "./merge-states.ts";
import { requireTypeOf } from "./needed-formats.ts";
import type { StreamBytes, StreamSink, TakenStream } from "./snapshot.ts";
import { checkRecord, hasMergeStates, readFrames } from "./snapshot-body.ts";
import { nextTurn } from "./turns.ts";

export interface TableSinkParts {
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  /** The node's ring. Undefined for a standalone node. */
  readonly ring?: SnapshotRing | undefined;
  /** Returns true if the table holds a database. By default, it holds all databases. */
  readonly covers?: ((database: number) => boolean) | undefined;
}

/** The parts of a ring that a snapshot uses. */
export interface SnapshotRing {
  /** Returns true if this node is a replica of the key. */
  holds(key: Uint8Array): boolean;
  /**
   * Reports that records with stamps from `oldest` on were new here, so other members of the
   * datacenter may be missing them.
   */
  brought(oldest: bigint): void;
}

export class TableSink implements StreamSink {
  readonly #parts: TableSinkParts;

  constructor(parts: TableSinkParts) {
    this.#parts = parts;
  }

  async take(stream: StreamBytes): Promise<TakenStream> {
    const { runtime } = this.#parts;
    const taken = { records: 0, applied: 0, refused: 0, elsewhere: 0 };
    const anyState = await hasMergeStates(stream);
    for await (const frames of readFrames(stream)) {
      for (const frame of frames) this.#check(frame, anyState);
      taken.records += frames.filter((frame) => this.#covers(frame)).length;
      await nextTurn(runtime);
    }
    try {
      for await (const frames of readFrames(stream)) {
        this.#apply(frames, taken);
        await nextTurn(runtime);
      }
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      throw new EntropyError(
        "ENTROPY_NOT_APPLIED",
        `applying the stream was aborted with ${taken.applied} new records of ${taken.records}: ${error.message} The applied records are valid; send the snapshot again when the cause is fixed`,
        { cause: error },
      );
    }
    return taken;
  }

  #check(frame: Uint8Array, anyState: boolean): void {
    checkRecord(frame, anyState);
    if (this.#covers(frame)) requireTypeOf(this.#parts.store, frame, anyState);
  }

  #covers(frame: Uint8Array): boolean {
    const { covers } = this.#parts;
    return covers === undefined || covers(frameHead(frame).database);
  }

  #apply(frames: readonly Uint8Array[], taken: { -readonly [K in keyof TakenStream]: number }) {
    const { store, ring } = this.#parts;
    let oldest: bigint | undefined;
    // An import must restore its records, however long ago their keys were deleted.
    store.kernel.trustRecords(1);
    try {
      for (const frame of frames) {
        if (!this.#covers(frame)) continue;
        if (ring !== undefined && !isHeld(ring, frame)) {
          taken.elsewhere++;
          continue;
        }
        const outcome = applyRecord(store, frame);
        if (outcome === "noMemory") throw store.outOfMemory();
        if (outcome === "refused") taken.refused++;
        if (outcome !== "applied") continue;
        taken.applied++;
        const stamp = stampOf(frame);
        if (oldest === undefined || stamp < oldest) oldest = stamp;
      }
    } finally {
      store.kernel.trustRecords(0);
      store.afterCommand();
      if (oldest !== undefined) ring?.brought(oldest);
    }
  }
}

/** Returns true if this member should apply a frame. Floors apply to every member. */
function isHeld(ring: SnapshotRing, frame: Uint8Array): boolean {
  return frameHead(frame).type !== FRAME.write || ring.holds(decodeWrite(frame).key);
}

function stampOf(frame: Uint8Array): bigint {
  return new DataView(frame.buffer, frame.byteOffset, frame.length).getBigUint64(
    FRAME_AT.stamp,
    true,
  );
}
