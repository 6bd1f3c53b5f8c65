/**
 * Builds the status report of the strict databases: the leader, each member's lag, and this
 * member's log.
 */

import type { HostPort } from "../base/host-port.ts";
import { formatHostPort } from "../base/host-port.ts";
import type { Runtime } from "../base/runtime.ts";
import type { AgreedDatabases } from "../engine/group-view.ts";
import type { DescribedGroup } from "../group/status/described-group.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import type { BackupReports } from "./backup-reports.ts";
import type { Shards } from "./shards/shards.ts";

/** The parts of the server that a description needs. */
export interface DescribingHost {
  readonly runtime: Pick<Runtime, "now">;
  readonly clustering: {
    readonly serving: {
      peers(): readonly { readonly place: string; readonly address: HostPort }[];
    };
    readonly replication: { lagOf(place: string): number } | undefined;
  };
}

/** Returns undefined until the group has started. */
export function describeStrict(
  strict: AgreedDatabases & {
    readonly staleMs: number | undefined;
    readonly shards?: Shards | undefined;
    readonly backups?: BackupReports | undefined;
  },
  { clustering, runtime }: DescribingHost,
): DescribedGroup | undefined {
  const { status } = strict.group;
  if (status === undefined) return undefined;
  const { group, staleMs } = strict;
  const { log, restartedEmptyAt } = group;
  const numbers = Array.from({ length: DATABASES }, (_, index) => index).filter((index) =>
    strict.covers(index),
  );
  const addresses = new Map(
    clustering.serving.peers().map(({ place, address }) => [place, formatHostPort(address)]),
  );
  const { all, present, needed } = status.votes;
  const backup = strict.backups?.describe();
  return {
    group: strict.shards?.map.followed?.number ?? 0,
    databases: numbers.length === DATABASES ? "all" : numbers.join(","),
    leader: group.leader ?? null,
    self: status.self,
    term: status.term,
    waits: group.unavailableReason ?? "",
    ...(group.hasFailed && { hasLeft: true }),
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
    timeOffset: group.timeOffset,
    logVersion: group.logVersion,
    ...(restartedEmptyAt !== undefined && !backup && { restartedEmptyAt }),
    ...(backup && { backup }),
  };
}
