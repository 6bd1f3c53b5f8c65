// Finds the oldest of several optional stamps.

/** Returns the smallest stamp that is defined, or undefined if none is. */
export function oldestOf(...stamps: readonly (bigint | undefined)[]): bigint | undefined {
  let oldest: bigint | undefined;
  for (const stamp of stamps) {
    if (stamp !== undefined && (oldest === undefined || stamp < oldest)) oldest = stamp;
  }
  return oldest;
}
