/**
 * Applies records from other replicas by stamp. Stores that have applied the same records are
 * equal, regardless of order and duplicates.
 */

import { RingletError } from "../../base/errors.ts";
import {
  decodeFloor,
  decodeWrite,
  FRAME,
  FRAME_FLAG,
  frameHead,
  type WriteFrame,
} from "../../link/frame.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { DATABASES, MAX_DATABASES } from "../kernel/kernel.ts";
import { APPLIED } from "../kernel/kernel-ring.ts";
import { floorOf } from "../records.ts";
import { applyElements, hasElements, hashFrame } from "./element-frames.ts";
import { decodeHashState } from "./hash-state.ts";
import { malformedState, ObjectStateError } from "./object-state-error.ts";
import { isNewer, stampFrom } from "./stamp.ts";

/**
 * The result of applying a frame:
 *
 * - "applied": the table has changed.
 * - "equal": the table already held it.
 * - "stale": the frame's newest write has lost against a newer one. The rest has been merged.
 * - "refused": its stamp is too far ahead of the clock. Nothing has changed.
 * - "noMemory": it was not applied, or only in part.
 */
export type Applied = "applied" | "equal" | "stale" | "refused" | "noMemory";

/**
 * Applies a whole WRITE, NEWER or FLOOR frame (not a view of linear memory). Throws RingletError,
 * with nothing changed: BAD_FRAME or MALFORMED_OBJECT.
 */
export function applyFrame(store: EmbeddedStore, frame: Uint8Array): Applied {
  const { type, database } = frameHead(frame);
  // The kernel does not check the number.
  if (database >= (store.hasRingKernel ? DATABASES : MAX_DATABASES)) {
    throw new RingletError(
      "BAD_FRAME",
      `a frame has the database ${database}; nothing of it was applied`,
    );
  }
  if (type === FRAME.floor) return applyFloor(store, frame);
  if (hasElements(frame)) {
    if (!store.hasRingKernel) return applyElements(store, frame);
    throw new ObjectStateError(
      "MALFORMED_OBJECT",
      "the record is a collection without a merge state, which a ring accepts only in a snapshot; nothing of it was applied",
    );
  }
  const write = decodeWrite(frame);
  const isState = (write.flags & FRAME_FLAG.object) !== 0;
  return isState && !store.hasRingKernel ? applyHash(store, write) : applyRecord(store, write);
}

function applyFloor(store: EmbeddedStore, frame: Uint8Array): Applied {
  const { database, stamp, node } = decodeFloor(frame);
  if (store.kernel.isTooFarAhead(stamp) !== 0) return "refused";
  if (!isNewer(stampFrom(stamp, node), floorOf(store, database))) return "equal";
  store.setFloor(database, stamp, node);
  return "applied";
}

function applyRecord(store: EmbeddedStore, write: WriteFrame): Applied {
  const { database, stamp, node, expiry, key, value } = write;
  const pointer = store.reserveScratch(key.length + value.length);
  store.memory.bytes.set(key, pointer);
  store.memory.bytes.set(value, pointer + key.length);
  const outcome = store.kernel.hostApply(
    database,
    pointer,
    key.length,
    pointer + key.length,
    value.length,
    stamp,
    (expiry << 16n) | BigInt(node),
    write.flags & (FRAME_FLAG.tombstone | FRAME_FLAG.tagged | FRAME_FLAG.object),
  );
  switch (outcome) {
    case APPLIED.applied:
      return "applied";
    case APPLIED.equal:
      return "equal";
    case APPLIED.stale:
      return "stale";
    case APPLIED.tooFarAhead:
      return "refused";
    case APPLIED.object:
      throw malformedState("the kernel cannot read it");
    default:
      return "noMemory";
  }
}

/** Applies a hash on a standalone node. The hash has one stamp there, so a newer one replaces it. */
function applyHash(store: EmbeddedStore, write: WriteFrame): Applied {
  const { database, key, value } = write;
  const stamp = stampFrom(write.stamp, write.node);
  const state = decodeHashState(value, stamp, Number(write.expiry));
  if (store.kernel.hostObserve(write.stamp) === 0) return "refused";
  if (!isNewer(stamp, floorOf(store, database))) return "stale";
  if (!store.makeRoom(key.length + value.length)) return "noMemory";
  const frame = hashFrame(store, write, state);
  if (frame !== undefined) return applyElements(store, frame);
  return applyRecord(store, { ...write, flags: FRAME_FLAG.tombstone, expiry: 0n, value: NOTHING });
}

const NOTHING = new Uint8Array(0);
