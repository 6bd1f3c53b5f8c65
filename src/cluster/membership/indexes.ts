/**
 * Assigns indexes to joining members. A stamp has space for MAX_MEMBERS indexes, and a counter has a
 * share for every index that has incremented it, so the indexes of former members are reused.
 *
 * To stamps and counters, the next holder of an index is the former holder after a restart without
 * data. Its clock passes the newest stamps of the other members when its links open, and it copies
 * a counter, with the share that it continues, before it increments that counter. Everything that
 * must distinguish the two holders uses the member's id or place, which are never reused.
 */
import { MAX_MEMBERS } from "../placement/topology.ts";
import type { TopologyDocument } from "./document.ts";
import { refused } from "./edits.ts";

/**
 * The number of topology versions for which a free index is not reused. That is eight complete
 * changes, each of which starts with all members connected. The former holder's last writes spread
 * to all replicas meanwhile.
 */
export const RESTING_VERSIONS = 48;

/** Returns the index for a member that joins a datacenter. Throws RING_REFUSED if none is left. */
export function indexFor(
  document: TopologyDocument,
  datacenter: string,
  mayReuse: boolean,
): number {
  const { next, version, members, gone, free = [] } = document;
  const resting = free.filter((one) => version - one.version < RESTING_VERSIONS);
  // Only the former holder's own datacenter certainly has its acknowledged increments.
  const rested = free.find((one) => one.datacenter === datacenter && !resting.includes(one));
  if (mayReuse && rested !== undefined) return rested.index;
  if (next < MAX_MEMBERS) return next;
  if (!mayReuse) {
    throw refused(
      `the cluster has had ${next} members, which is the limit of its ring format: upgrade all members, and let the cluster switch to the newest format`,
    );
  }
  // Earlier releases did not record free indexes, and a removed datacenter never reuses its own.
  const taken = new Set([...members, ...resting].map(({ index }) => index));
  for (let index = MAX_MEMBERS - 1; index >= 0; index--) {
    const isRecent = gone.some(({ place }) => place.endsWith(`/member${index}`));
    if (!taken.has(index) && !isRecent) return index;
  }
  throw refused(
    `a cluster can have at most ${MAX_MEMBERS} members, including those that have left recently`,
  );
}
