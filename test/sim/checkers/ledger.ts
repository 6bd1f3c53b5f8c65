/**
 * Checks values that one client writes in sequence. A read returns the last write that was
 * acknowledged before the read began, or a later write. So no write is lost, nothing that was
 * deleted returns, and no value arrives from another cluster.
 */

import type { Problem } from "../../../src/sim/checkers/problem.ts";
import type { Reply } from "../../../src/sim/client/replies.ts";

export interface LedgerWrite {
  /** Null for a deletion. */
  readonly value: string | null;
  /** Undefined if the write has failed or is pending. It may take effect at any time, or never. */
  acknowledgedMs?: number;
}

export interface LedgerRead {
  /** The command, and the member that answered it. */
  readonly text: string;
  readonly beginMs: number;
  readonly reply: Reply;
  /** The writes to the value, oldest first. Before them, the value does not exist. */
  readonly writes: readonly LedgerWrite[];
}

export function checkLedger(reads: readonly LedgerRead[]): Problem[] {
  return reads.flatMap(({ text, beginMs, reply, writes }) => {
    const last = writes.findLastIndex(
      ({ acknowledgedMs }) => acknowledgedMs !== undefined && acknowledgedMs < beginMs,
    );
    const allowed = [null, ...writes.map(({ value }) => value)].slice(last + 1);
    if (allowed.some((value) => value === reply)) return [];
    const expected = allowed.map((value) => JSON.stringify(value)).join(" or ");
    const since =
      last < 0 ? "" : `, acknowledged at ${writes[last]!.acknowledgedMs!.toFixed(0)} ms`;
    const found = `at ${beginMs.toFixed(0)} ms, ${text} returned ${JSON.stringify(reply)}`;
    return { checker: "ledger", text: `${found} instead of ${expected}${since}`, operations: [] };
  });
}
