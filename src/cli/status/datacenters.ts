// Describes the replication between datacenters, for `ringlet status` and the console.

import { type DatacenterLag, SLOW_LINK_REMEDY } from "../../cluster/peers/lag-report.ts";
import { isLagging } from "../../cluster/report/lag-texts.ts";
import type { RingDescription } from "../../cluster/report/view.ts";

export const LAG_LEGEND =
  "the age of the oldest write, in either direction, that is not known to have arrived.";

/** Returns how many members of a datacenter are connected, as in "2 of 3". */
export function membersUp({ members }: RingDescription, { datacenter }: DatacenterLag): string {
  const all = members.filter((member) => member.datacenter === datacenter);
  return `${all.filter(({ state }) => state !== "down").length} of ${all.length}`;
}

/** Explains the effect of each large lag, and what to do. */
export function lagNotes(lags: readonly DatacenterLag[]): string[] {
  return lags.filter(isLagging).map(({ datacenter, state }) => `${datacenter}: ${NOTES[state]}`);
}

const STALE = "Each side may read old values of the keys that the other side writes.";

const NOTES = {
  live: `The link or a member is slow to respond. ${STALE} Check the network, and the load of the members.`,
  "catching-up": `Missed writes are being transferred. ${STALE} If this does not end, check the bandwidth of the link.`,
  "too-slow": `Writes arrive faster than the link carries them, so the lag keeps growing. ${STALE} ${SLOW_LINK_REMEDY}.`,
  unreachable:
    "At least one member cannot reach the other datacenter, and its requests at DC_EACH_SAFE_QUORUM fail. Missed writes are exchanged automatically when the link returns. Check the network and the members there.",
} as const satisfies Record<DatacenterLag["state"], string>;
