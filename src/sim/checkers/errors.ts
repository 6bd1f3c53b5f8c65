/**
 * Checks that there were no internal failures: no process threw an exception, no node logged an
 * error, and no reply reported an internal error.
 */

import { isError } from "../client/replies.ts";
import type { LogLine } from "../cluster.ts";
import type { Operation } from "../history.ts";
import { withoutPadding } from "../workload/padding.ts";
import type { ProcessFailure } from "../world.ts";
import type { Problem } from "./problem.ts";

const CHECKER = "errors";

export interface ErrorFacts {
  readonly failures: readonly ProcessFailure[];
  readonly log: readonly LogLine[];
  /** True if the run lost data on purpose. Nodes must log that as an error. */
  readonly lossExpected: boolean;
  /** True if the run set clocks wrong on purpose. Nodes must log that as an error. */
  readonly clocksAreOff: boolean;
}

export function checkErrors(operations: readonly Operation[], facts: ErrorFacts): Problem[] {
  const problems: Problem[] = [];
  const report = (text: string, ids: readonly number[] = []) =>
    problems.push({ checker: CHECKER, text, operations: ids });
  for (const { process, error } of facts.failures) report(`${process} threw ${detail(error)}`);
  for (const line of facts.log) {
    if (line.level !== "error") continue;
    if (facts.lossExpected && line.message.startsWith("All replicas of a range")) continue;
    if (facts.clocksAreOff && line.message.includes("coordinates no requests")) continue;
    report(`${line.node} logged at ${line.atMs.toFixed(1)} ms: ${line.message}`);
  }
  for (const { id, reply, command, node } of operations) {
    if (!isError(reply) || !reply.error.includes("internal error")) continue;
    report(
      `${withoutPadding(command.join(" ")).slice(0, 200)} at ${node} was answered with ${reply.error}`,
      [id],
    );
  }
  return problems;
}

function detail(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
