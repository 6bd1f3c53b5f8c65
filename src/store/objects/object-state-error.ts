import { RingletError } from "../../base/errors.ts";
import type { Stamp } from "../replication/stamp.ts";

/**
 * What another node tells of an object cannot be taken in, and nothing of it was: MALFORMED_OBJECT
 * (its bytes are no object's), STAMP_CONFLICT, OBJECT_TOO_LARGE.
 */
export class ObjectStateError extends RingletError {}

/** Two replicas tell different things under one stamp. */
export function stampConflict({ ms, tail }: Stamp): ObjectStateError {
  return new ObjectStateError(
    "STAMP_CONFLICT",
    `two writes with the stamp ${ms}.${tail} differ; nothing was merged: two nodes have the same place in the ring, or one has lost its clock`,
  );
}
