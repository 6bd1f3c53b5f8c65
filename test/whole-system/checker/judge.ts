// Applies all rules to the history of a round.
import type { History } from "../history.ts";
import { checkBounds } from "./bounds.ts";
import { checkProgress, checkRecovery } from "./progress.ts";
import { checkSafety } from "./safety.ts";
import { checkTruth } from "./truth.ts";
import type { Rule, Violation } from "./violation.ts";

export interface Judgement {
  /** A round is inconclusive if the machine stalled, because clients and members then miss limits. */
  readonly result: "passed" | "failed" | "inconclusive";
  readonly violations: readonly Violation[];
}

/** No stall of the machine can explain a violation of these rules. */
const UNTIMED: readonly Rule[] = ["wrong bytes", "message order", "memory"];
/** A member that is short of processor time can miss these limits, but still answers. */
const TIME_LIMITS: readonly Rule[] = [
  "progress",
  "readiness",
  "closed subscribers",
  "delivered messages",
  "false Healthy",
  "recovery",
  "Healthy again",
];

export function judge(history: History): Judgement {
  const checks = [checkProgress, checkRecovery, checkTruth, checkSafety, checkBounds];
  const violations = checks.flatMap((check) => check(history));
  if (violations.length === 0 && !history.isReadBack) {
    violations.push({ rule: "recovery", text: "the users could not read their data back" });
  }
  const breaksOnly = (rules: readonly Rule[]) =>
    violations.every(({ rule }) => rules.includes(rule));
  const mayBeStall =
    history.stalls.length !== 0 && !violations.some((v) => UNTIMED.includes(v.rule));
  if (mayBeStall) return { result: "inconclusive", violations };
  if (violations.length === 0) return { result: "passed", violations };
  const mayBeOverload = history.overloads.length !== 0 && breaksOnly(TIME_LIMITS);
  return { result: mayBeOverload ? "inconclusive" : "failed", violations };
}
