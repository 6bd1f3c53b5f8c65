// Counts the answers of replicas that come as promises.

import type { QuorumOutcome } from "../ring-api.ts";

/**
 * What a replica says: it holds what it was asked or told about, holds something newer, or has not
 * said that it has done it.
 */
export type Said = "held" | "stale" | "failed";

/**
 * Resolves when `need` replicas hold it, or cannot any more. `holds`: one that holds something
 * newer counts. The answers must not reject.
 */
export function quorumOf(
  answers: readonly Promise<Said>[],
  need: number,
  holds = false,
): Promise<QuorumOutcome> {
  return new Promise((resolve) => {
    let got = 0;
    let left = answers.length;
    let failed = 0;
    let stale = false;
    const decide = () => {
      if (got < need && got + left >= need) return;
      const ok = got >= need;
      resolve({ ok, got, need, stale, mayBeHeld: !ok && got + left + failed >= need });
    };
    for (const answer of answers) {
      void answer.then((said) => {
        left--;
        if (said === "stale") stale = true;
        if (said === "failed") failed++;
        if (said === "held" || (said === "stale" && holds)) got++;
        decide();
      });
    }
    decide();
  });
}
