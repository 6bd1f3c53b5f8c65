/** Implements /readyz, which reports whether the node can serve clients and, if not, why. */

import type { NodeRule } from "../../health/rule.ts";
import type { StatsSource } from "./page.ts";
import { text } from "./responses.ts";

/** Responds with 200, or with 503 and the reason. */
export async function reportReadiness(source: StatsSource): Promise<Response> {
  return responseFor(source, await whyNotReady(source));
}

/**
 * Readiness of the ring databases alone. They keep working in a datacenter that is cut off from the
 * majority of the Raft groups.
 */
export async function reportRingReadiness(source: StatsSource): Promise<Response> {
  if (source.settings.get("strictDatabases") === "all") {
    return text(503, "no ring databases: all databases are strict, so use /readyz\n");
  }
  const isOfRing = (rule: NodeRule) => source.health.affects(rule, "ring");
  return responseFor(source, await whyNotReady(source, isOfRing));
}

function responseFor({ health }: StatsSource, reason: string | undefined): Response {
  if (reason !== undefined) return text(503, `${reason}\n`);
  const trouble = health.facts?.trouble;
  return text(200, trouble === undefined ? "ready\n" : `ready\nrefusing: ${trouble.text}\n`);
}

/**
 * Readiness for members that are started in order, each after the previous one is ready. It does
 * not wait for members that start later, because they would then never be started.
 */
export async function reportOrderedReadiness(source: StatsSource): Promise<Response> {
  const { health } = source;
  const reason = await whyNotReady(source, ({ unready }) => unready === "node");
  if (reason !== undefined || !health.facts!.readiness?.awaitsLater) {
    // The members of other datacenters may be waiting for this one.
    const isNear = ({ unready }: NodeRule) => unready !== "datacenters";
    return responseFor(source, health.whyNotReady(isNear));
  }
  const until = health.whyNotReady() ?? "some keys have no quorum";
  return text(200, `ready for the next member: until it is there, ${until}\n`);
}

/** Like HealthMonitor.whyNotReady(), after it has checked the backend and the first command. */
export async function whyNotReady(source: StatsSource, counts?: (rule: NodeRule) => boolean) {
  await source.checkBackend?.();
  await source.state.verdict?.testFirstCommand();
  return source.health.whyNotReady(counts);
}
