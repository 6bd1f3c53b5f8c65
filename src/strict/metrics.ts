/**
 * The metrics of strict databases. Their `group` label is the number of the Raft group, always 0.
 */
import type { MetricRegistry, Sample } from "../base/metrics.ts";
import type { DescribedGroup, DescribedGroupMember } from "../group/described-group.ts";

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
  leads: { help: "Whether this member leads.", of: ({ leader, self }) => leader === self },
  has_leader: { help: "Whether anybody is known to lead.", of: ({ leader }) => leader !== null },
  term: { help: "Number of the last election.", of: ({ term }) => term },
  voters_missing: {
    help: "Voters that this member does not reach.",
    of: ({ voters, votersPresent }) => voters - votersPresent,
  },
  committed_index: { help: "Last entry that a majority has.", of: ({ committed }) => committed },
  applied_index: { help: "Last entry that this member has run.", of: ({ applied }) => applied },
  log_entries: { help: "Entries in the log of this member.", of: ({ logEntries }) => logEntries },
  log_bytes: { help: "Their bytes.", of: ({ logBytes }) => logBytes },
  snapshot_timestamp_seconds: {
    help: "When the state of this member last took the place of the beginning of its log; 0: never.",
    of: ({ snapshotAt }) => (snapshotAt ?? 0) / 1000,
  },
  copied_states: {
    help: "Whole states that this member has copied from others.",
    of: ({ copiedStates }) => copiedStates,
  },
  differences: {
    type: "counter",
    help: "Times that the data of this member was found to differ from that of the others.",
    of: ({ differences }) => differences,
  },
  matched_slices: {
    type: "counter",
    help: "Slices of this member's data that were found equal to the majority's.",
    of: ({ matchedSlices }) => matchedSlices,
  },
  full_scan_seconds: {
    help: "Duration of the last full comparison of the members' data; 0 except at the leader.",
    of: ({ fullScanMs }) => (fullScanMs ?? 0) / 1000,
  },
  read_age_seconds: {
    help: "How old reads may be that this member answers by itself (READONLY).",
    of: ({ staleMs }) => (staleMs ?? Number.POSITIVE_INFINITY) / 1000,
  },
};

const OF_MEMBERS: Readonly<Record<string, Metric<DescribedGroupMember, number | null>>> = {
  member_lag_entries: {
    help: "Entries that a member lacks, as the leader knows.",
    of: ({ lacks }) => lacks,
  },
  member_lag_seconds: {
    help: "For how long a member has lacked any, as the leader knows.",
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
