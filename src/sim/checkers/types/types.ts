/**
 * Checks a run of the workload on all types. Each key exercises one merge rule, and its problems are
 * reported under the name of its role.
 */
import { keysOf, parseKey, type Role } from "../../workload/typed-keys.ts";
import type { Problem } from "../problem.ts";
import { checkMoves, checkPipelineOrder, checkTransactions } from "./across-keys.ts";
import type { Contents, KeyContents } from "./contents.ts";
import { CounterHistory, checkCount } from "./counters.ts";
import { ElementHistory } from "./elements.ts";
import { checkFilter } from "./filters.ts";
import { KeyWrites, type Violation } from "./last-write.ts";
import { checkDelivery, checkListOrder, type Drained } from "./sequences.ts";
import { type Step, Timing, type TimingFacts } from "./steps.ts";
import { checkWinners } from "./winners.ts";

export interface TypeFacts extends TimingFacts {
  /** The final contents of the keys. Empty if they could not be read. */
  readonly contents: Contents;
  /** For each stream, the pending and undelivered entries of its group at the end. */
  readonly drained: ReadonlyMap<string, Drained>;
}

/** The roles on whose keys two commands can race for something that exists only once. */
const RACED: readonly Role[] = ["elements", "lists", "groups", "winners"];

export function checkTypes(steps: readonly Step[], facts: TypeFacts): Problem[] {
  const timing = new Timing(facts);
  const { contents } = facts;
  const problems: Problem[] = [];
  const report = (checker: Role, key: string, violation: Violation | undefined) => {
    if (violation === undefined) return;
    const operations = violation.steps.flatMap((step) => (step ? Math.floor(step.id) : []));
    problems.push({ checker, text: `${key}: ${violation.text}`, operations });
  };
  for (const [key, own] of stepsByKey(steps)) {
    const { role, variant } = parseKey(key);
    const final = contents.get(key);
    if (role === "others" || role === "order") continue;
    report(role, key, checkElements(key, own, final, timing));
    if (RACED.includes(role)) report("winners", key, checkWinners(own, role === "winners"));
    if (final === undefined) continue;
    const drained = facts.drained.get(key);
    if (drained !== undefined) report(role, key, checkDelivery(own, final, drained, timing));
    // Both sides of a partition can move the same value to the destination.
    if (final.type === "list" && !key.endsWith("#done"))
      report(role, key, checkListOrder(own, final, timing));
    if (variant === "moved" && !key.endsWith("#done"))
      report(role, key, checkMoves(key, own, contents, timing));
  }
  const ofRole = (role: Role) =>
    steps.filter(({ command }) => parseKey(keysOf(command)[0]!).role === role);
  report("order", "two keys", checkPipelineOrder(ofRole("order")));
  report("transactions", "two keys", checkTransactions(ofRole("transactions"), contents, timing));
  return problems;
}

function stepsByKey(steps: readonly Step[]): Map<string, Step[]> {
  const byKey = new Map<string, Step[]>();
  for (const step of steps) {
    for (const key of new Set(keysOf(step.command))) {
      if (!byKey.has(key)) byKey.set(key, []);
      byKey.get(key)!.push(step);
    }
  }
  return byKey;
}

function checkElements(
  key: string,
  steps: readonly Step[],
  final: KeyContents | undefined,
  timing: Timing,
): Violation | undefined {
  const { role, variant } = parseKey(key);
  if (role === "filters") return checkFilter(steps, final, timing);
  const isCounted = role === "hyperloglogs" || variant === "sequence";
  const history =
    isCounted || role === "counters" || role === "resets"
      ? new CounterHistory(steps)
      : new ElementHistory(key, steps, timing);
  const writes = new KeyWrites(history.writes, timing);
  if (isCounted) return final && checkCount(writes, Number(final.value));
  for (const observation of [...(final ? [history.final(final)] : []), ...history.observations]) {
    const violation = writes.check(observation);
    if (violation === undefined) continue;
    if (observation.step !== undefined) return violation;
    return { ...violation, text: `${violation.text}: ${JSON.stringify(final).slice(0, 500)}` };
  }
  return undefined;
}
