/**
 * Checks that every request gets a reply or an error by its deadline. A request's time starts when
 * the previous request on its connection is answered, because the host runs the commands of a
 * connection one at a time.
 */
import type { Operation } from "../history.ts";
import { CloseWaits, type Isolation } from "./close-waits.ts";
import type { Problem } from "./problem.ts";

const CHECKER = "deadlines";

/**
 * An interval in which a node was not running or could not reach its clients, in ms of simulated
 * time.
 */
export interface Pause {
  readonly node: string;
  readonly fromMs: number;
  readonly toMs: number;
}

/** An interval in which each sync that a node started took `byMs` longer. */
export interface SlowDisk extends Pause {
  readonly byMs: number;
}

export interface DeadlineFacts {
  /** The configured request timeout. */
  readonly requestTimeoutMs: number;
  /** Extra time allowed for the periodic deadline check and for latency to the client. */
  readonly slackMs: number;
  readonly pauses: readonly Pause[];
  /** The intervals in which a node that had just started waited for the others. */
  readonly startWaits?: readonly Pause[] | undefined;
  readonly slowDisks?: readonly SlowDisk[] | undefined;
  readonly isolations?: readonly Isolation[] | undefined;
  /** The time at which the run ended. */
  readonly endMs: number;
}

export function checkDeadlines(operations: readonly Operation[], facts: DeadlineFacts): Problem[] {
  const problems: Problem[] = [];
  const answered = new Map<string, number>();
  const closeWaits = new Map<string, CloseWaits>();
  for (const operation of operations) {
    const connection = `${operation.client} ${operation.connection}`;
    const startMs = Math.max(operation.invokedMs, answered.get(connection) ?? 0);
    const endMs = operation.endedMs ?? facts.endMs;
    answered.set(connection, endMs);
    // A lost connection ends the operation, but says nothing about how long the reply would have
    // taken.
    if (operation.givenUp === "lost") continue;
    const usualMs =
      facts.requestTimeoutMs +
      facts.slackMs +
      pausedMs(facts.pauses, operation, startMs, endMs) +
      Math.min(
        facts.requestTimeoutMs,
        pausedMs(facts.startWaits ?? [], operation, startMs, endMs),
      ) +
      syncMs(facts.slowDisks ?? [], operation, startMs + facts.requestTimeoutMs);
    const waits =
      closeWaits.get(connection) ?? new CloseWaits(facts.isolations ?? [], facts.slackMs);
    closeWaits.set(connection, waits);
    const allowedMs = usualMs + waits.take(operation, startMs, endMs, endMs - startMs - usualMs);
    if (endMs - startMs <= allowedMs) continue;
    const took = (endMs - startMs).toFixed(1);
    const what = operation.endedMs === undefined ? "has had no answer for" : "took";
    problems.push({
      checker: CHECKER,
      text: `${operation.command.join(" ")} by ${operation.client} at ${operation.node}, begun at ${startMs.toFixed(1)} ms, ${what} ${took} ms and may take ${allowedMs.toFixed(1)} ms`,
      operations: [operation.id],
    });
  }
  return problems;
}

/** A reply that is ready at the deadline must wait for its own node's running sync, and for the next. */
function syncMs(slowDisks: readonly SlowDisk[], { node }: Operation, deadlineMs: number): number {
  const slow = slowDisks.find(
    (disk) =>
      disk.node === node && disk.fromMs <= deadlineMs && deadlineMs <= disk.toMs + disk.byMs,
  );
  return 2 * (slow?.byMs ?? 0);
}

/** Returns how long the operation's node was paused while the operation was waiting. */
function pausedMs(
  pauses: readonly Pause[],
  { node }: Operation,
  startMs: number,
  endMs: number,
): number {
  let total = 0;
  for (const pause of pauses) {
    if (pause.node !== node) continue;
    total += Math.max(0, Math.min(pause.toMs, endMs) - Math.max(pause.fromMs, startMs));
  }
  return total;
}
