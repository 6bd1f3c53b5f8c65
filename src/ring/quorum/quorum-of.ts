// Counts answers of replicas that arrive as promises.

import type { QuorumOutcome } from "../../cluster/ring-api.ts";

/** A replica's answer: it holds the data, it holds newer data, or it has not confirmed anything. */
export type Said = "held" | "stale" | "failed";

/**
 * Resolves when `need` replicas hold the data, or when that has become impossible. If `holds` is
 * set, a replica with newer data counts. The answers must not reject.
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
