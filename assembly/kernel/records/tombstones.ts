// Says whether removals leave tombstones. A replicated table needs them, and a standalone node does
// not.

import { RING } from "../features";

let isKept: bool = false;

/** Returns true if removals leave tombstones. */
// @ts-ignore: decorator
@inline
export function keepsTombstones(): bool {
  return RING && isKept;
}

export function tombstonesInit(kept: bool): void {
  isKept = kept;
}
