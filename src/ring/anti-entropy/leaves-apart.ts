/**
 * Finds the leaves in which two members differ. A member that has copied a range from one replica
 * needs only those leaves from the next replica.
 */
import { RingletError } from "../../base/errors.ts";
import { type LeafSet, leafSet } from "../../cluster/placement/leaf-set.ts";
import { MIN_LEAF_BITS, type Range } from "../../cluster/placement/ranges.ts";
import { Comparison } from "./comparison.ts";
import { NEVER, type ReplicaRecords } from "./replica-records.ts";

/** `ask` sends a request to the other member. Returns undefined if that member cannot compare. */
export async function leavesApart(
  records: ReplicaRecords,
  ranges: readonly Range[],
  ask: (request: Uint8Array) => Promise<Uint8Array>,
): Promise<LeafSet | undefined> {
  // The other member may have more ranges, and therefore fewer leaves in each.
  for (const bits of [records.leafBits, MIN_LEAF_BITS]) {
    const comparison = new Comparison({ records, bits, ask, settledBefore: NEVER });
    try {
      const leaves = new Set<number>();
      for (const range of ranges) {
        for (const leaf of await comparison.differing(range)) leaves.add(leaf);
      }
      return leafSet(bits, [...leaves]);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
    }
  }
  return undefined;
}
