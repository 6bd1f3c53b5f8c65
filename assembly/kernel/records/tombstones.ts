// What removals leave in the table: tombstones where it is replicated, nothing on a node that is
// alone.

import { RING } from "../features";

let isKept: bool = false;

/** Whether removals leave tombstones. */
// @ts-ignore: decorator
@inline
export function keepsTombstones(): bool {
  return RING && isKept;
}

export function tombstonesInit(kept: bool): void {
  isKept = kept;
}
