// How writes that count together come into a full server: what some of them free others may take.

import type { WriteFrame } from "../../link/frame.ts";
import { isRefusedForMemory } from "./stamped-runs.ts";

export interface FullServer<Outcome> {
  /**
   * Applies a write that weighs no more than what it replaces and `freed`. Rejects with what
   * isRefusedForMemory() knows.
   */
  apply(write: WriteFrame, freed: number): Promise<Outcome>;
  /** About what a key takes. */
  weigh(key: Uint8Array): Promise<number>;
}

/**
 * What became of each. Rejects where one needs more than the others free; they are applied then.
 */
export async function applyInTurn<Outcome>(
  writes: readonly WriteFrame[],
  server: FullServer<Outcome>,
): Promise<readonly Outcome[]> {
  const outcomes = new Map<WriteFrame, Outcome>();
  let freed = 0;
  for (let left = writes; left.length !== 0; ) {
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
