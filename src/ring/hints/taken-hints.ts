/**
 * Applies the hints that another member has stored for this node. Hints arrive as a sequence of
 * WRITE and BATCH frames. As with copied records, the write with the highest stamp wins.
 */
import { RingletError } from "../../base/errors.ts";
import { concat } from "../../codec/concat.ts";
import {
  decodeBatch,
  decodeWrite,
  FRAME,
  FRAME_BYTES,
  FRAME_FLAG,
  frameHead,
} from "../../link/frame.ts";
import { type EmbeddedStore, OutOfMemory } from "../../store/embedded-store.ts";
import { RecordFeed } from "../../store/replication/record-feed.ts";
import { applyRemovals } from "../../store/replication/removals.ts";
import { splitFrames } from "../../store/replication/state-frames.ts";

const APPLIED = new Uint8Array(0);

export interface TakenHintsParts {
  readonly store: EmbeddedStore;
  /** Forwards a frame from another datacenter to the other replicas in this datacenter. */
  passOn(frame: Uint8Array): void;
  /** Reports that a write was refused because of its stamp, so this node may be missing it. */
  refused(stamp: bigint): void;
  /**
   * Set in a cache, which skips hints that do not fit. Waiting hints would retain the tombstones that
   * take their memory.
   */
  readonly overflow?: HintOverflow | undefined;
}

export interface HintOverflow {
  holds(key: Uint8Array): boolean;
  /** Reports that the writes from this stamp on must be copied. */
  skipped(oldest: bigint): void;
}

export class TakenHints {
  readonly #parts: TakenHintsParts;
  readonly #feed: RecordFeed;

  constructor(parts: TakenHintsParts) {
    this.#parts = parts;
    this.#feed = new RecordFeed(parts.store, parts.refused);
  }

  /**
   * Applies a sequence of whole frames and returns the response for the sender. Afterwards, this
   * node holds each record of its own ranges or a newer one, or has reported the record through
   * refused() or skipped().
   *
   * Throws BAD_HINTS or BAD_FRAME if the frames are malformed, and OutOfMemory if memory is full.
   * The frames before the error remain applied.
   */
  apply(frames: Uint8Array): Uint8Array {
    const { writes, spread } = sortOut(frames);
    if (!this.#store(writes)) {
      throw new RingletError("BAD_HINTS", "the hints of another node are malformed");
    }
    for (const frame of spread) this.#parts.passOn(frame);
    return APPLIED;
  }

  #store(writes: Uint8Array): boolean {
    const { store, overflow } = this.#parts;
    try {
      return this.#feed.applyOwn(writes);
    } catch (error) {
      if (!(error instanceof OutOfMemory) || error.code !== "OOM" || !overflow) throw error;
      const own = splitFrames(writes).filter((frame) => overflow.holds(decodeWrite(frame).key));
      if (!applyRemovals(store, own)) throw error;
      let oldest = store.newestStamp;
      for (const { stamp } of own.map(decodeWrite)) if (stamp < oldest) oldest = stamp;
      overflow.skipped(oldest);
      return true;
    }
  }
}

/**
 * Prepares hint frames for the kernel, which can apply only WRITE frames without a link. In
 * `writes`, each BATCH is replaced by its writes. Malformed input is returned unchanged. `spread`
 * lists the frames that must be forwarded to other replicas.
 */
function sortOut(frames: Uint8Array): {
  readonly writes: Uint8Array;
  readonly spread: readonly Uint8Array[];
} {
  const parts: Uint8Array[] = [];
  const spread: Uint8Array[] = [];
  let kept = 0;
  for (let at = 0; at + FRAME_BYTES.header <= frames.length;) {
    const { length, type, flags } = frameHead(frames, at);
    if (length < FRAME_BYTES.header || at + length > frames.length) {
      return { writes: frames, spread };
    }
    const frame = frames.subarray(at, at + length);
    if ((flags & FRAME_FLAG.spread) !== 0) spread.push(frame);
    if (type === FRAME.batch) {
      parts.push(frames.subarray(kept, at), ...decodeBatch(frame).writes);
      kept = at + length;
    }
    at += length;
  }
  return { writes: kept === 0 ? frames : concat([...parts, frames.subarray(kept)]), spread };
}
