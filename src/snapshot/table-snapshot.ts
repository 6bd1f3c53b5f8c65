// The snapshot source and sink for a node's own table. Records are sent unchanged, with their
// stamp, expiry and tag, and include tombstones and floors. They are applied by stamp, so newer
// local data wins and applying a stream is idempotent.

import { RingletError } from "../base/errors.ts";
import { FRAME_AT } from "../base/layouts/frames.ts";
import type { Runtime } from "../base/runtime.ts";
import { decodeWrite, FRAME, frameHead } from "../link/frame.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { ANY_LINK, LATEST_STAMP } from "../store/kernel/kernel-ring.ts";
import { continuesFilter } from "../store/replication/filter-frames.ts";
import { splitFrames } from "../store/replication/state-frames.ts";
import { type PagePlace, TablePages } from "../store/replication/table-pages.ts";
import { isSameKey, writeOf } from "./collection-slices.ts";
import { EntropyError } from "./entropy-error.ts";
import { inStreams, type Unit } from "./in-streams.ts";
import { applyRecord } from "./merge-states.ts";
import { requireTypeOf } from "./needed-formats.ts";
import type { StreamBytes, StreamSink, StreamSource, TakenStream } from "./snapshot.ts";
import {
  BODY_HEAD,
  checkRecord,
  hasMergeStates,
  MERGE_STATES_HEAD,
  readFrames,
} from "./snapshot-body.ts";
import type { Staging } from "./staged-bytes.ts";
import { nextTurn, TURN_BYTES } from "./turns.ts";

export interface TableSnapshotParts {
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  /** Buffers outgoing streams until they reach their full size. */
  readonly staging: Staging;
  /** The node's ring. Undefined for a standalone node. */
  readonly ring?: SnapshotRing | undefined;
  /** Returns true if the table holds a database. By default, it holds all databases. */
  readonly covers?: ((database: number) => boolean) | undefined;
  /** True if the table is one shard. Its floors are not sent, or they would delete the others' keys. */
  readonly isShard?: boolean | undefined;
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

export class TableSnapshot implements StreamSource, StreamSink {
  readonly #parts: TableSnapshotParts;

  constructor(parts: TableSnapshotParts) {
    this.#parts = parts;
  }

  streams(maxBytes: number): AsyncIterable<StreamBytes> {
    const { store, staging } = this.#parts;
    const hasStates = store.hasRingKernel && store.hasAllTypes;
    const head = hasStates ? MERGE_STATES_HEAD : BODY_HEAD;
    return inStreams(this.#units(maxBytes, head), maxBytes, staging, head);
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

  /** The frames of a key stay in one stream, because a receiver outside a ring needs them all at once. */
  async *#units(maxBytes: number, start: Uint8Array): AsyncGenerator<Unit> {
    let last: Uint8Array | undefined;
    for await (const bytes of readTable(this.#parts, maxBytes)) {
      if (bytes.length === 0) continue;
      // A floor is always a part of its own.
      if (this.#parts.isShard && frameHead(bytes).type === FRAME.floor) continue;
      const frames = splitFrames(bytes);
      const continues = continuesFilter(bytes) || isSameKey(writeOf(last), writeOf(frames[0]));
      yield { bytes, start, continues };
      last = frames.at(-1);
    }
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

/**
 * Yields all records of a store as chunks of complete frames, and yields to the event loop between
 * pages.
 */
export async function* readTable(
  { store, runtime }: Pick<TableSnapshotParts, "store" | "runtime">,
  maxBytes: number,
): AsyncGenerator<Uint8Array> {
  const pages = new TablePages(store, TURN_BYTES);
  const pageBytes = Math.min(TURN_BYTES, maxBytes);
  const pageOptions = { since: 0n, until: LATEST_STAMP, link: ANY_LINK, pageBytes };
  const { foreign } = store;
  try {
    for (let place: PagePlace = { database: 0, cursor: 0 }; place.database < DATABASES; ) {
      if (store.foreign !== foreign) {
        throw new EntropyError(
          "ENTROPY_SOURCE",
          "the shard was split while it was exported, so the snapshot is incomplete. Export it again",
        );
      }
      const { parts, next } = pages.read(place, pageOptions);
      yield* foreign === undefined ? parts : parts.map((part) => foreign.ownFrames(part));
      place = next;
      await nextTurn(runtime);
    }
  } finally {
    pages.release();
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
