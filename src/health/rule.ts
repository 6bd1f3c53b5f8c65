/** The columns of the table of health rules. */
import type { ClusterFacts } from "./cluster-facts.ts";
import type { HealthFacts } from "./facts.ts";

/** The first words of `ringlet status`, from best to worst, and their names in the API and metrics. */
export const VERDICTS = {
  Healthy: "healthy",
  "At risk": "at-risk",
  Unknown: "unknown",
  "Catching up": "catching-up",
  Degraded: "degraded",
  Unavailable: "unavailable",
} as const;

export type Status = keyof typeof VERDICTS;
export type Databases = "ring" | "strict";

export interface NodeRule {
  /** The rule's stable name, with which the reason of /readyz begins. */
  readonly code: string;
  /** The description in the manual, and the reason of /readyz unless the test returns one. */
  readonly text: string;
  /** Holds if it returns true or a reason. `applying` has the rules that have applied until now. */
  test(facts: HealthFacts, applying: readonly NodeRule[]): string | boolean | undefined;
  /** The rule applies once its test has held for this long. */
  readonly delayMs?: number;
  /** Returns true if `unready` and `closes` concern a kind of databases. By default, both. */
  affects?(facts: HealthFacts, databases: Databases): boolean;
  /** Fails /readyz. Names what the node waits for, because /readyz/ordered awaits no later member. */
  readonly unready?: "node" | "members" | "datacenters";
  /** Closes the clients that need a majority. "stalled" includes DC_ONE, if that is the default. */
  readonly closes?: "majority" | "stalled";
  /** The best status that any member reports meanwhile. With `unready`, the default is Degraded. */
  readonly status?: Status;
  /** Follows the member's name in the status, at once. By default, it "is not ready" after a while. */
  readonly clause?: string;
}

export const strictOnly: NodeRule["affects"] & {} = (_, databases) => databases === "strict";

export const nodeRules = (rows: Record<string, Omit<NodeRule, "code">>): NodeRule[] =>
  Object.entries(rows).map(([code, row]) => ({
    code,
    ...(row.unready && { status: "Degraded" }),
    ...row,
  }));

/** The clauses of the status. A rule without any does not apply. */
export type Clauses = string | false | undefined | readonly (string | false | undefined)[];
export type Report = (ring: ClusterFacts, status: Status) => Clauses;

/**
 * A "cause" is also named if the cluster is unavailable. A "fallback" is omitted after another rule
 * of its status. Regions have only the rules of outages, and those with the role "regions".
 */
export type Role = "cause" | "fallback" | "regions";

export const clusterRules = (rows: Record<string, [Status, Report, text: string, role?: Role]>) =>
  Object.entries(rows).map(([code, [status, report, text, role]]) => ({
    code,
    status,
    report,
    text,
    role,
  }));
