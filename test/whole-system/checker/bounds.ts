// Checks the memory of the members against "Size of a process" in docs/operations/sizing.md.
import type { History } from "../history.ts";
import type { Violation } from "./violation.ts";

/** The default of --hint-bytes-per-member. */
const HINTS_PER_MEMBER_MIB = 64;

export function checkBounds(history: History): Violation[] {
  const budget = budgetMiB(history);
  return history.members.flatMap(({ peakMemoryMiB }, index) => {
    if (peakMemoryMiB <= budget) return [];
    const text = `member ${index + 1} took ${peakMemoryMiB.toFixed()} MiB, and the budget is ${budget.toFixed()} MiB`;
    return [{ rule: "memory", text }];
  });
}

function budgetMiB({ mode, limits: { maxMemoryMiB: data, inFlightBudgetMiB } }: History): number {
  const raftLog = Math.min(512, Math.max(48, 1.5 * data));
  const ofMode = mode === "strict" ? 208 + raftLog + data : 352 + 2 * HINTS_PER_MEMBER_MIB;
  const changingSizes = 0.15 * data;
  const largeValues = 3 * inFlightBudgetMiB;
  const slowClients = inFlightBudgetMiB;
  return 1.1 * data + ofMode + changingSizes + largeValues + slowClients;
}
