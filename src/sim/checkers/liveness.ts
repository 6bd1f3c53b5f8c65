/**
 * Checks that every request succeeds once all faults have healed. There are two exceptions:
 *
 * - At DC_EACH_SAFE_QUORUM, a request may fail if it races with another request on the same key. A
 *   write that is superseded in one datacenter and stored in another is not restamped, and reports
 *   an unknown outcome. The other request may already have been answered, in a datacenter whose
 *   clock is ahead, while it is still being replicated.
 * - A node that has reached its limit of pending requests rejects new ones. A request stays pending
 *   until its last replica has replied.
 */

import { isError } from "../client/replies.ts";
import type { Operation } from "../history.ts";
import { withoutPadding } from "../workload/padding.ts";
import type { Problem } from "./problem.ts";

const CHECKER = "liveness";
/** Part of the error that a node returns at its limit of pending requests. */
const TOO_MANY = "too many requests wait";

/**
 * Maximum replication delay to other datacenters in a healthy cluster, in ms. It is more than twice
 * the highest latency.
 */
const ON_ITS_WAY_MS = 100;

/**
 * Every request sent after `healedMs` must succeed. `mostPending` is a node's limit of pending
 * requests.
 */
export function checkLiveness(
  operations: readonly Operation[],
  facts: { readonly healedMs: number; readonly mostPending?: number },
): Problem[] {
  const { healedMs, mostPending = Number.POSITIVE_INFINITY } = facts;
  const failed = operations
    .filter(
      ({ invokedMs, outcome, reply, givenUp }) =>
        invokedMs >= healedMs && givenUp !== "lost" && (outcome !== "ok" || isError(reply)),
    )
    .filter((operation) => !isContended(operation, operations))
    .filter((operation) => !isCrowdedOut(operation, operations, mostPending));
  const [first] = failed;
  if (first === undefined) return [];
  const { command, client, node, reply } = first;
  const answer = reply === undefined ? "not answered" : `answered with ${JSON.stringify(reply)}`;
  return [
    {
      checker: CHECKER,
      text: `${failed.length} requests failed although the cluster had healed: the first, ${withoutPadding(command.join(" ")).slice(0, 200)} by ${client} at ${node}, was ${answer}`,
      operations: failed.map(({ id }) => id),
    },
  ];
}

/**
 * Returns true if a request at DC_EACH_SAFE_QUORUM may have raced with another client's request on
 * one of its keys, in any datacenter. FLUSHALL counts as touching every key.
 */
function isContended(operation: Operation, operations: readonly Operation[]): boolean {
  const { read, write, command, invokedMs, endedMs = Number.POSITIVE_INFINITY } = operation;
  if (read !== "DC_EACH_SAFE_QUORUM" && write !== "DC_EACH_SAFE_QUORUM") return false;
  const words = new Set(command.slice(1));
  return operations.some((other) => {
    const onItsWayMs = other.datacenter === operation.datacenter ? 0 : ON_ITS_WAY_MS;
    return (
      other.client !== operation.client &&
      other.invokedMs < endedMs &&
      (other.endedMs ?? Number.POSITIVE_INFINITY) + onItsWayMs > invokedMs &&
      (other.command[0] === "FLUSHALL" || other.command.slice(1).some((word) => words.has(word)))
    );
  });
}

/**
 * Returns true if a request was rejected for too many pending requests and the limit could really
 * have been reached. Each key of a concurrent command counts as one request.
 */
function isCrowdedOut(
  { reply, invokedMs, endedMs = Number.POSITIVE_INFINITY }: Operation,
  operations: readonly Operation[],
  mostPending: number,
): boolean {
  if (!isError(reply) || !reply.error.includes(TOO_MANY)) return false;
  const waiting = operations
    .filter((other) => other.invokedMs <= endedMs)
    .filter((other) => (other.endedMs ?? Number.POSITIVE_INFINITY) + ON_ITS_WAY_MS > invokedMs);
  return waiting.reduce((sum, { command }) => sum + mostKeysOf(command), 0) > mostPending;
}

function mostKeysOf([name, ...words]: readonly string[]): number {
  return name === "FLUSHALL" ? Number.POSITIVE_INFINITY : words.length;
}
