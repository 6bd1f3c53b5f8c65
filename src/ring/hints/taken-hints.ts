/**
 * Applies the hints that another member has kept for this one: rows of WRITE and BATCH frames, by
 * stamp, as the kernel applies copies.
 */
import { RingletError } from "../../base/errors.ts";
import { concat } from "../../codec/concat.ts";
import { decodeBatch, FRAME, FRAME_BYTES, FRAME_FLAG, frameHead } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { RecordFeed } from "../../store/replication/record-feed.ts";

const APPLIED = new Uint8Array(0);

export interface TakenHintsParts {
  readonly store: EmbeddedStore;
  /** Sends a frame that has come from another datacenter on to the other replicas of this one. */
  passOn(frame: Uint8Array): void;
  /** This node may lack what it refused for its stamp. */
  refused(stamp: bigint): void;
}

export class TakenHints {
  readonly #parts: TakenHintsParts;
  readonly #feed: RecordFeed;

  constructor(parts: TakenHintsParts) {
    this.#parts = parts;
    this.#feed = new RecordFeed(parts.store, parts.refused);
  }

  /**
   * Applies whole frames: afterwards this node holds each record, or a newer one, or has noted that
   * it refused it for its stamp. Throws RingletError BAD_HINTS for what is no row of frames,
   * OutOfMemory where there is no room: what comes before is applied then. The answer to who sent
   * them.
   */
  apply(frames: Uint8Array): Uint8Array {
    const { writes, spread } = sortOut(frames);
    if (!this.#feed.apply(writes)) {
      throw new RingletError("BAD_HINTS", "the hints of another node are malformed");
    }
    for (const frame of spread) this.#parts.passOn(frame);
    return APPLIED;
  }
}

/**
 * `writes`: the frames with the writes of each BATCH in its place, since the kernel applies no
 * others without a link; what is no row of frames stays as it is. `spread`: those that are to be
 * sent on.
 */
function sortOut(frames: Uint8Array): {
  readonly writes: Uint8Array;
  readonly spread: readonly Uint8Array[];
} {
  const parts: Uint8Array[] = [];
  const spread: Uint8Array[] = [];
  let kept = 0;
  for (let at = 0; at + FRAME_BYTES.header <= frames.length; ) {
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
