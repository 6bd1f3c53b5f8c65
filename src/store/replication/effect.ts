// Effects: what a command has done to a key or a database, in the form in which other replicas
// receive it. An effect is a whole string, a tombstone, the changed part of a collection, or a
// floor. apply.ts applies them.

import {
  decodeFloor,
  decodeWrite,
  encodeFloor,
  encodeWrite,
  FRAME,
  FRAME_FLAG,
  frameHead,
} from "../../link/frame.ts";

export interface Effect {
  readonly kind: "value" | "tagged" | "tombstone" | "object" | "floor";
  readonly database: number;
  /** Empty for a floor. */
  readonly key: Uint8Array;
  readonly stamp: bigint;
  /** The node that generated the stamp. */
  readonly node: number;
  /** In ms since the epoch, or 0 for never. */
  readonly expiry: number;
  /**
   * The string, followed by its tag if it is tagged. For the kind "object", the value of a state
   * frame.
   */
  readonly bytes: Uint8Array;
}

const FLAGS = {
  value: 0,
  tagged: FRAME_FLAG.tagged,
  tombstone: FRAME_FLAG.tombstone,
  object: FRAME_FLAG.object,
} as const;

/**
 * Encodes an effect as a WRITE or FLOOR frame. With `spread`, the receiver forwards a WRITE to the
 * other racks of its datacenter.
 */
export function effectFrame(effect: Effect, spread = false): Uint8Array {
  const { kind, database, stamp, node, key, expiry, bytes } = effect;
  if (kind === "floor") return encodeFloor({ database, stamp, node });
  const flags = FLAGS[kind] | (spread ? FRAME_FLAG.spread : 0);
  return encodeWrite({ database, flags, stamp, node, expiry: BigInt(expiry), key, value: bytes });
}

/** Decodes a WRITE or FLOOR frame. The key and the bytes are views of the frame. */
export function effectOf(frame: Uint8Array): Effect {
  if (frameHead(frame).type === FRAME.floor) {
    const { database, stamp, node } = decodeFloor(frame);
    return { kind: "floor", database, key: NOTHING, stamp, node, expiry: 0, bytes: NOTHING };
  }
  const { database, flags, key, stamp, node, expiry, value } = decodeWrite(frame);
  const kind = FLAGGED_KINDS.find((name) => (flags & FLAGS[name]) !== 0) ?? "value";
  return { kind, database, key, stamp, node, expiry: Number(expiry), bytes: value };
}

const FLAGGED_KINDS = ["object", "tombstone", "tagged"] as const;
const NOTHING = new Uint8Array(0);
