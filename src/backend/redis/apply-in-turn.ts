// Applies a batch of writes to a backend that is out of memory. Memory that some writes of the
// batch free can be used by the others.

import type { WriteFrame } from "../../link/frame.ts";
import { isRefusedForMemory } from "./stamped-runs.ts";

export interface FullServer<Outcome> {
  /**
   * Applies a write if its size is at most that of the value it replaces plus `freed`. Otherwise
   * rejects with an error that isRefusedForMemory() recognizes.
   */
  apply(write: WriteFrame, freed: number): Promise<Outcome>;
  /** Returns the approximate size of a key's value, in bytes. */
  weigh(key: Uint8Array): Promise<number>;
}

/**
 * Applies the writes and returns the outcome of each. Rejects if a write needs more memory than the
 * others free. In that case, the other writes remain applied.
 */
export async function applyInTurn<Outcome>(
  writes: readonly WriteFrame[],
  server: FullServer<Outcome>,
): Promise<readonly Outcome[]> {
  const outcomes = new Map<WriteFrame, Outcome>();
  let freed = 0;
  for (let left = writes; left.length !== 0;) {
    const refused: WriteFrame[] = [];
    let refusal: unknown;
    for (const write of left) {
      const before = await server.weigh(write.key);
      try {
        outcomes.set(write, await server.apply(write, freed));
        freed += before - (await server.weigh(write.key));
      } catch (error) {
        if (!isRefusedForMemory(error)) throw error;
        refused.push(write);
        refusal = error;
      }
    }
    if (refused.length === left.length) throw refusal;
    left = refused;
  }
  return writes.map((write) => outcomes.get(write)!);
}
