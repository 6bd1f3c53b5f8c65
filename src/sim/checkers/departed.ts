/**
 * Checks that a member that was removed while still running stops serving requests once it has had
 * time to learn of its removal.
 */

import { isError } from "../client/replies.ts";
import type { Operation } from "../history.ts";
import { withoutPadding } from "../workload/padding.ts";
import type { Problem } from "./problem.ts";

const CHECKER = "departed";
/**
 * Time allowed for a member to learn of its removal, in ms. A dial that failed during a partition
 * is retried after one second.
 */
export const HEARING_MS = 2000;
/** Commands that do not access keys. */
const WITHOUT_KEYS: readonly string[] = ["PING", "ECHO"];

/**
 * `departed` maps each removed node to the simulated time at which it became reachable again, in
 * ms.
 */
export function checkDeparted(
  operations: readonly Operation[],
  departed: ReadonlyMap<string, number>,
): Problem[] {
  const answered = operations.filter(({ node, invokedMs, outcome, reply, command }) => {
    const since = departed.get(node) ?? Number.POSITIVE_INFINITY;
    const isAnswer = outcome === "ok" && !isError(reply) && !WITHOUT_KEYS.includes(command[0]!);
    return invokedMs > since + HEARING_MS && isAnswer;
  });
  const [first] = answered;
  if (first === undefined) return [];
  const text = `${answered.length} requests were answered by nodes that had left the cluster: the first, ${withoutPadding(first.command.join(" ")).slice(0, 200)} by ${first.client}, at ${first.node}`;
  return [{ checker: CHECKER, text, operations: answered.map(({ id }) => id) }];
}
