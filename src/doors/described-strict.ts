/** What operators see of strict databases: who leads, how far the others are, and the log of this member. */
import { formatHostPort } from "../base/host-port.ts";
import type { DescribedGroup } from "../group/described-group.ts";
import type { DescribingHost, StrictDoor } from "../server/strict-door.ts";
import { DATABASES } from "../store/kernel/kernel.ts";

/** Undefined: they have not begun. */
export function describeStrict(
  strict: Pick<StrictDoor, "group" | "staleMs" | "covers">,
  { clustering, runtime }: DescribingHost,
): DescribedGroup | undefined {
  const { status } = strict.group;
  if (status === undefined) return undefined;
  const { group, staleMs } = strict;
  const { log } = group;
  const numbers = Array.from({ length: DATABASES }, (_, index) => index).filter((index) =>
    strict.covers(index),
  );
  const addresses = new Map(
    clustering.serving.peers().map(({ place, address }) => [place, formatHostPort(address)]),
  );
  const { all, present, needed } = status.votes;
  return {
    group: 0,
    databases: numbers.length === DATABASES ? "all" : numbers.join(","),
    leader: group.leader ?? null,
    self: status.self,
    term: status.term,
    waits: group.unavailableReason ?? "",
    members: status.members.map(({ node, role, matches }) => ({
      place: node,
      address: addresses.get(node) ?? null,
      role,
      lacks: matches === undefined ? null : Math.max(0, status.committed - matches),
      lagSeconds: group.leads ? clustering.replication!.lagOf(node) : null,
    })),
    voters: all,
    votersPresent: present,
    votersNeeded: needed,
    committed: status.committed,
    applied: status.applied,
    logEntries: log?.entries ?? 0,
    logBytes: log?.bytes ?? 0,
    snapshotAt: log?.shortenedMs === undefined ? null : runtime.now() - log.shortenedMs,
    copiedStates: group.takenStates,
    differences: group.checks?.differences ?? 0,
    matchedSlices: group.checks?.matches ?? 0,
    fullScanMs: group.checks?.fullScanMs ?? null,
    staleMs: staleMs ?? null,
  };
}
