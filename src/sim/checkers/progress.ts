/**
 * Checks that a healthy quorum keeps serving while the rest of the cluster is degraded. Once the
 * cluster has had time to adapt, every healthy member acknowledges writes, none fails a request, and
 * the median latencies of writes and reads are at most twice those before the first fault.
 */
import type { Operation } from "../history.ts";
import type { Problem } from "./problem.ts";

const CHECKER = "progress";
/** The time that a cluster has to move work away from a degraded member, in ms. */
const ADAPT_MS = 5000;
/** Allows for the noise in the median of a few dozen requests, in ms. */
const NOISE_MS = 5;

/** A period in which the `healthy` members form a quorum. Each of them must have a client. */
export interface DegradedPeriod {
  readonly fromMs: number;
  readonly toMs: number;
  readonly healthy: readonly string[];
}

/** `periods` must be in order, and must not overlap. */
export function checkProgress(
  operations: readonly Operation[],
  periods: readonly DegradedPeriod[],
): Problem[] {
  const problems: Problem[] = [];
  for (const { fromMs, toMs, healthy } of periods) {
    const adaptedMs = fromMs + ADAPT_MS;
    if (adaptedMs >= toMs) continue;
    const report = (text: string, shown: readonly Operation[]) =>
      problems.push({
        checker: CHECKER,
        text: `from ${adaptedMs.toFixed(0)} to ${toMs.toFixed(0)} ms, with ${healthy.join(", ")} healthy, ${text}`,
        operations: shown.map(({ id }) => id),
      });
    const own = operations.filter(({ node }) => healthy.includes(node));
    const before = own.filter(({ invokedMs }) => invokedMs < periods[0]!.fromMs);
    const during = own.filter(({ invokedMs }) => invokedMs >= adaptedMs && invokedMs < toMs);

    const failed = during.filter(({ outcome }) => outcome !== "ok");
    if (failed.length > 0) report(`${failed.length} of ${during.length} requests failed`, failed);

    const written = during.filter((one) => isWrite(one) && one.outcome === "ok");
    const stuck = healthy.filter((host) => !written.some(({ node }) => node === host));
    if (stuck.length > 0) report(`${stuck.join(", ")} acknowledged no write`, []);

    for (const [name, isOfKind] of Object.entries({ write: isWrite, read: isRead })) {
      const measured = during.filter(isOfKind);
      const [ms, healthyMs] = [medianMs(measured), medianMs(before.filter(isOfKind))];
      if (ms > 2 * healthyMs + NOISE_MS) {
        report(
          `the median ${name} took ${ms.toFixed(1)} ms, up from ${healthyMs.toFixed(1)}`,
          measured,
        );
      }
    }
  }
  return problems;
}

const isRead = ({ command }: Operation): boolean => command[0]!.endsWith("GET");
const isWrite = (operation: Operation): boolean => !isRead(operation);

/** Returns the median latency, or NaN without operations. */
function medianMs(operations: readonly Operation[]): number {
  const latencies = operations.map(
    ({ invokedMs, endedMs = Number.POSITIVE_INFINITY }) => endedMs - invokedMs,
  );
  return latencies.sort((a, b) => a - b)[latencies.length >> 1] ?? Number.NaN;
}
