/**
 * The metrics of strict databases. Their `group` label is the number of the shard, or 0.
 */
import type { MetricRegistry, Sample } from "../base/metrics.ts";
import type { DescribedGroup, DescribedGroupMember } from "../group/status/described-group.ts";

export function addStrictMetrics(
  metrics: MetricRegistry,
  view: () => DescribedGroup | undefined,
): void {
  for (const [name, { help, of, type = "gauge" }] of Object.entries(OF_GROUP)) {
    metrics.add({
      name: `ringlet_strict_${name}`,
      type,
      help,
      ...unitOf(name),
      read: () => samplesOf(view(), (group) => [{ value: Number(of(group)) }]),
    });
  }
  for (const [name, { help, of }] of Object.entries(OF_MEMBERS)) {
    metrics.add({
      name: `ringlet_strict_${name}`,
      type: "gauge",
      help,
      ...unitOf(name),
      read: () =>
        samplesOf(view(), ({ members }) =>
          members.flatMap((member) => {
            const value = of(member);
            return value === null ? [] : [{ labels: { member: member.place }, value }];
          }),
        ),
    });
  }
}

interface Metric<T, V> {
  /** Defaults to a gauge. */
  readonly type?: "counter";
  readonly help: string;
  readonly of: (of: T) => V;
}

const OF_GROUP: Readonly<Record<string, Metric<DescribedGroup, number | boolean>>> = {
  leads: {
    help: "Is 1 if this member is the Raft leader.",
    of: ({ leader, self }) => leader === self,
  },
  has_leader: {
    help: "Is 1 if this member knows of a leader.",
    of: ({ leader }) => leader !== null,
  },
  term: { help: "The current Raft term.", of: ({ term }) => term },
  voters_missing: {
    help: "Voters that this member cannot reach.",
    of: ({ voters, votersPresent }) => voters - votersPresent,
  },
  committed_index: {
    help: "Index of the last committed log entry.",
    of: ({ committed }) => committed,
  },
  applied_index: {
    help: "Index of the last log entry applied on this member.",
    of: ({ applied }) => applied,
  },
  log_entries: {
    help: "Entries in this member's Raft log.",
    of: ({ logEntries }) => logEntries,
  },
  log_bytes: { help: "Size of this member's Raft log.", of: ({ logBytes }) => logBytes },
  snapshot_timestamp_seconds: {
    help: "Unix time of this member's last snapshot and log compaction, or 0 if there was none.",
    of: ({ snapshotAt }) => (snapshotAt ?? 0) / 1000,
  },
  copied_states: {
    help: "Snapshots that this member has copied from other members.",
    of: ({ copiedStates }) => copiedStates,
  },
  differences: {
    type: "counter",
    help: "Times that this member's data differed from that of the other members.",
    of: ({ differences }) => differences,
  },
  matched_slices: {
    type: "counter",
    help: "Parts of this member's data that a background check found equal to the majority's.",
    of: ({ matchedSlices }) => matchedSlices,
  },
  full_scan_seconds: {
    help: "Duration of the last full comparison of the members' data. Always 0 on followers.",
    of: ({ fullScanMs }) => (fullScanMs ?? 0) / 1000,
  },
  log_version: {
    help: "The log version that the strict databases use.",
    of: ({ logVersion }) => logVersion?.current ?? 0,
  },
  time_offset_seconds: {
    help: "How far the time of the strict databases is ahead of the voters' clocks. Negative if it is behind.",
    of: ({ timeOffset }) => (timeOffset?.ms ?? 0) / 1000,
  },
  read_age_seconds: {
    help: "Maximum staleness of the reads that this member serves locally (READONLY).",
    of: ({ staleMs }) => (staleMs ?? Number.POSITIVE_INFINITY) / 1000,
  },
};

const OF_MEMBERS: Readonly<Record<string, Metric<DescribedGroupMember, number | null>>> = {
  member_lag_entries: {
    help: "Committed entries by which a member lags, as seen by the leader.",
    of: ({ lacks }) => lacks,
  },
  member_lag_seconds: {
    help: "How long a member has been lagging, as seen by the leader.",
    of: ({ lagSeconds }) => lagSeconds,
  },
};

function unitOf(name: string): { readonly unit?: "seconds" | "bytes" } {
  if (name.endsWith("_seconds")) return { unit: "seconds" };
  return name.endsWith("_bytes") ? { unit: "bytes" } : {};
}

function samplesOf(
  group: DescribedGroup | undefined,
  read: (group: DescribedGroup) => readonly Sample[],
): readonly Sample[] {
  if (group === undefined) return [];
  return read(group).map(({ labels, value }) => ({
    labels: { group: String(group.group), ...labels },
    value,
  }));
}
