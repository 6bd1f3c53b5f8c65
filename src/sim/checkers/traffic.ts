/**
 * Checks that repair traffic is bounded by what was missed. A SET may travel to each other
 * datacenter once, or twice if an outage kept it from arriving at once. The bound is computed from
 * the clients' commands, and the traffic is counted by the network.
 */
import type { Operation } from "../history.ts";
import type { Problem } from "./problem.ts";

const CHECKER = "traffic";
/** The allowance for the header and the acknowledgements of one write. */
const FRAMING_BYTES = 150;
/**
 * The allowance for heartbeats, gossip and digests between a pair of members, for each member of the
 * cluster, because a heartbeat lists all members. A healthy cluster uses about 140.
 */
const IDLE_BYTES_PER_SECOND = 200;
const CROSSINGS = { live: 1.1, missed: 2 };
/** Writes this close to an outage count as missed: they are in flight, or links are still down. */
const MARGIN_MS = 1000;

/** A period in which writes to and from some datacenters may not arrive. */
export interface Outage {
  readonly fromMs: number;
  readonly toMs: number;
  readonly datacenters: readonly string[];
}

export interface TrafficFacts {
  /** The datacenter of each member. */
  readonly members: readonly string[];
  readonly outages: readonly Outage[];
  /** The bytes delivered between datacenters, and the time in which they were counted. */
  readonly bytes: number;
  readonly durationMs: number;
}

export function checkTraffic(operations: readonly Operation[], facts: TrafficFacts): Problem[] {
  const { members, outages, bytes, durationMs } = facts;
  const written = { live: 0, missed: 0 };
  for (const { command, datacenter: from, invokedMs, outcome } of operations) {
    if (command[0] !== "SET" || outcome === "fail") continue;
    const cutOff = outages
      .filter(({ fromMs, toMs }) => invokedMs > fromMs - MARGIN_MS && invokedMs < toMs + MARGIN_MS)
      .flatMap(({ datacenters }) => datacenters);
    for (const to of new Set(members)) {
      if (to === from) continue;
      const how = cutOff.includes(from) || cutOff.includes(to) ? "missed" : "live";
      written[how] += command.join("").length + FRAMING_BYTES;
    }
  }
  const pairs = members.flatMap((from) => members.filter((to) => to !== from)).length;
  const idle = (pairs * members.length * IDLE_BYTES_PER_SECOND * durationMs) / 1000;
  const limit = Math.round(
    written.live * CROSSINGS.live + written.missed * CROSSINGS.missed + idle,
  );
  if (bytes <= limit) return [];
  const text = `${bytes} bytes crossed between datacenters, but ${written.missed} bytes of missed writes and ${written.live} bytes of other writes allow only ${limit}`;
  return [{ checker: CHECKER, text, operations: [] }];
}
