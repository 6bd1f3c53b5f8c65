// The result of a benchmark: tables, explanatory notes, and goals.

import type { Published } from "./published.ts";
import type { BenchTable } from "./table.ts";

export interface BenchSection {
  readonly tables: readonly BenchTable[];
  /** Full sentences that describe the method and the limits of the results. */
  readonly notes: readonly string[];
  readonly goals: readonly Goal[];
  /** The text that `--publish` writes to the documentation. The default is the tables. */
  readonly published?: Published;
}

/** A performance target of the project, and the measured result. */
export interface Goal {
  readonly what: string;
  /** The measured value with its unit, and the limit that it must meet. */
  readonly value: string;
  readonly limit: string;
  readonly met: boolean;
}

export const goalAtMost = (
  what: string,
  value: number,
  limit: number,
  unit: string,
  digits = 1,
): Goal => ({
  what,
  value: `${value.toFixed(digits)}${unit}`,
  limit: `≤ ${limit}${unit}`,
  met: value <= limit,
});

/** Formats the limit of a goal as a table cell, and marks it if it was missed. */
export function goalCell(goal: Goal | undefined): string {
  if (goal === undefined) return "-";
  return goal.met ? goal.limit : `${goal.limit} missed`;
}
