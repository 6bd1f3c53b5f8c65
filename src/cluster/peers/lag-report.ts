/** The replication lag between datacenters, as members report it to each other and to operators. */

/**
 * The states of replication with another datacenter, from the best to the worst:
 * - "live": writes are sent as they happen.
 * - "catching-up": hints or copies are on their way.
 * - "too-slow": the datacenters are connected, but the backlog keeps growing.
 * - "unreachable": for some keys, no replica in the other datacenter is connected.
 */
export const LAG_STATES = ["live", "catching-up", "too-slow", "unreachable"] as const;

export interface DatacenterLag {
  /** The other datacenter. */
  readonly datacenter: string;
  /** The age of the oldest write, in either direction, that is not known to have arrived. */
  readonly lagSeconds: number;
  readonly state: (typeof LAG_STATES)[number];
}

/** A member's own measurement, as it is sent to the other members. */
export interface ReportedLag extends DatacenterLag {
  /** The age of the oldest write that the member has stored for the other datacenter. */
  readonly storedSeconds: number;
}

/** From this lag on, a cluster is not reported as healthy. */
export const LARGE_LAG_SECONDS = 5;

export const SLOW_LINK_REMEDY =
  "Add bandwidth between the datacenters, or write fewer or smaller values";

/** Parses the lags in a peer's state. Skips the entries that this release does not understand. */
export function readLags(json: unknown): ReportedLag[] | undefined {
  if (!Array.isArray(json)) return undefined;
  return json.filter(
    (one) =>
      typeof one?.datacenter === "string" &&
      Number.isFinite(one.lagSeconds) &&
      Number.isFinite(one.storedSeconds) &&
      LAG_STATES.includes(one.state),
  );
}
