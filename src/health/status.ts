// Summarizes the health of a cluster in the one sentence with which `ringlet status` and the
// console begin. The metrics and node.health() report the same verdict.

import type { Tolerances } from "../cluster/report/tolerance.ts";
import type { DescribedBackup } from "../group/status/described-group.ts";
import { despiteAbsences, healthy, listed } from "./clauses.ts";
import { type ClusterFacts, nameOf, reporting, standaloneFacts } from "./cluster-facts.ts";
import { type Status, VERDICTS } from "./rule.ts";
import { CLUSTER_RULES, NODE_RULES } from "./rules.ts";

/** The result of node.health(). */
export interface ClusterHealth extends Tolerances {
  readonly status: (typeof VERDICTS)[Status];
  /** The sentence with which `ringlet status` begins. The wording may change in any release. */
  readonly summary: string;
  /** The backup of a strict cluster. Omitted without a bucket. */
  readonly backup?: DescribedBackup | undefined;
}

/** A verdict, and the rest of the sentence. */
export type Health = readonly [verdict: Status, explanation: string];

export function summarized(
  [verdict, explanation]: Health,
  { availability, data }: Tolerances,
): ClusterHealth {
  return { status: VERDICTS[verdict], summary: `${verdict}: ${explanation}.`, availability, data };
}

/** Replaces the verdict of `health` if `finding` is worse. */
export function withFinding(health: ClusterHealth, finding: Health): ClusterHealth {
  const order = Object.values(VERDICTS);
  const isWorse = order.indexOf(VERDICTS[finding[0]]) > order.indexOf(health.status);
  return isWorse ? { ...health, ...summarized(finding, health) } : health;
}

/** Returns the most serious finding about the cluster, as the queried node sees it. */
export function clusterHealth(ring: ClusterFacts): Health {
  if (ring.founding) return ["Unavailable", "the cluster has not formed yet"];
  const found = [
    ...CLUSTER_RULES.filter(({ status, role }) =>
      ring.regions ? status === "Unavailable" || (role && role !== "fallback") : role !== "regions",
    ).map((rule) => ({
      ...rule,
      clauses: [rule.report(ring, rule.status)].flat().filter(Boolean),
    })),
    ...publishedRules(ring),
  ].filter(({ clauses }) => clauses.length > 0);
  for (const status of (Object.keys(VERDICTS) as Status[]).reverse()) {
    const rules = found
      .filter((rule) => rule.status === status && !(ring.regions && rule.role === "cause"))
      .filter(({ role }, index) => index === 0 || (role !== "fallback" && !ring.standalone));
    if (rules.length === 0) continue;
    const hasCauses = status === "Unavailable" && !ring.standalone;
    const named = found.filter((one) => rules.includes(one) || (hasCauses && one.role === "cause"));
    const text = listed(named.flatMap(({ clauses }) => clauses));
    const isOnlyAbsent = named.every(({ code }) => code === "absent");
    return [status, isOnlyAbsent ? text + despiteAbsences(ring) : text];
  }
  return ["Healthy", healthy(ring)];
}

export const standaloneHealth = (report: Parameters<typeof standaloneFacts>[0]): Health =>
  clusterHealth(standaloneFacts(report));

/** Returns the rules that members have found to apply to them. A newer release may have more rules. */
const publishedRules = (ring: ClusterFacts) =>
  (ring.regions ? [] : reporting(ring)).flatMap((member) => {
    // Release 0.9.0 publishes two of the rules, in fields of their own.
    const older = [member.wrongClock && "wrong clock", member.steppedAside && "stepped aside"];
    const all = member.findings ?? older.filter(Boolean);
    // A member with a failed disk also steps aside. The summary names only the disk, as the cause.
    const codes = all.filter((code) => !(member.diskFailed && code === "stepped aside"));
    return codes.map((code) => {
      const rule = NODE_RULES.find((one) => one.code === code);
      const { status = "Degraded", clause, unready } = rule ?? {};
      const predicate = clause ?? `${unready ? "is not ready" : "reports a problem"} (${code})`;
      // The rules about the cluster explain better why a member is not ready.
      const role = unready && clause === undefined ? "fallback" : undefined;
      return { code, status, role, clauses: [`${nameOf(member)} ${predicate}`] };
    });
  });
