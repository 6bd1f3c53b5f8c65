// Metrics of Raft groups and their collections.

import type { CounterFamily, MetricRegistry, Sample } from "../../base/metrics.ts";
import { frontOf } from "../../collections/front.ts";
import type { Group } from "../../group/group.ts";
import type { Groups } from "../../group/groups.ts";
import type { Machine, MachineIdentity } from "../../group/state/machine.ts";
import type { TransferCounts } from "../../group/storage/transfer.ts";

export function addGroupMetrics(metrics: MetricRegistry, groups: GroupsByName): void {
  for (const [name, { help, of }] of Object.entries(GROUP_GAUGES)) {
    metrics.add({
      name: `ringlet_group_${name}`,
      type: "gauge",
      help,
      read: () =>
        [...groups.all].map(([group, held]) => ({ labels: { group }, value: Number(of(held)) })),
    });
  }
  for (const family of SNAPSHOT_COUNTERS) {
    const { of, ...facts } = family;
    metrics.add({
      ...facts,
      type: "counter",
      read: () => inAll(groups, ({ transferCounts }) => of(transferCounts)),
    });
  }
  for (const [name, { help, of }] of Object.entries(COLLECTION_GAUGES)) {
    metrics.add({
      name: `ringlet_collection_${name}`,
      type: "gauge",
      help,
      read: () => inAll(groups, (held) => sizesOf(held, of)),
    });
  }
  metrics.add({
    name: "ringlet_collection_commands",
    type: "counter",
    help: "Operations on a collection, by whether they changed it.",
    read: () => inAll(groups, commandsOf),
  });
}

type GroupsByName = Pick<Groups, "all">;

interface Gauge<T> {
  readonly help: string;
  readonly of: (of: T) => number | boolean;
}

const GROUP_GAUGES: Readonly<Record<string, Gauge<Group>>> = {
  online: {
    help: "Is 1 if the group has a leader and this node has its state.",
    of: ({ isOnline }) => isOnline,
  },
  leads: {
    help: "Is 1 if this node is the group's leader.",
    of: ({ status }) => status !== undefined && status.leader === status.self,
  },
  term: { help: "Current Raft term.", of: ({ status }) => status?.term ?? 0 },
  committed_index: {
    help: "Raft commit index known to this node.",
    of: ({ status }) => status?.committed ?? 0,
  },
  applied_index: {
    help: "Index of the last log entry applied on this node.",
    of: ({ version }) => version,
  },
  lag_entries: {
    help: "Committed log entries that this node has not applied yet.",
    of: ({ status, version }) => Math.max(0, (status?.committed ?? 0) - version),
  },
};

interface SnapshotCounter extends Pick<CounterFamily, "name" | "help" | "unit"> {
  readonly of: (counts: TransferCounts) => readonly Sample[];
}

const SNAPSHOT_COUNTERS: readonly SnapshotCounter[] = [
  {
    name: "ringlet_group_snapshot_offers",
    help: "Snapshots that this leader offered to lagging members.",
    of: ({ offers }) => [{ value: offers }],
  },
  {
    name: "ringlet_group_snapshot_bytes",
    unit: "bytes",
    help: "Bytes of Raft snapshots sent or received by this node.",
    of: ({ sentBytes, receivedBytes }) => [
      { labels: { direction: "sent" }, value: sentBytes },
      { labels: { direction: "received" }, value: receivedBytes },
    ],
  },
  {
    name: "ringlet_group_snapshots_taken_over",
    help: "Raft snapshots received by this node.",
    of: ({ taken }) => [{ value: taken }],
  },
  {
    name: "ringlet_group_snapshot_duration_seconds",
    unit: "seconds",
    help: "Total time spent receiving Raft snapshots.",
    of: ({ takenMs }) => [{ value: takenMs / 1000 }],
  },
  {
    name: "ringlet_group_snapshot_damaged_parts",
    help: "Damaged snapshot parts. Above 0, a member has faulty memory or a faulty disk.",
    of: ({ damagedParts }) => [{ value: damagedParts }],
  },
];

const COLLECTION_GAUGES: Readonly<Record<string, Gauge<Machine>>> = {
  size: { help: "Number of values in a collection.", of: ({ size }) => size },
  changed_index: {
    help: "Index of the log entry that last changed a collection. Nodes with the same index hold the same values.",
    of: ({ changedAt }) => changedAt,
  },
};

function inAll(groups: GroupsByName, read: (group: Group) => readonly Sample[]): readonly Sample[] {
  return [...groups.all].flatMap(([group, held]) =>
    read(held).map(({ labels, value }) => ({ labels: { group, ...labels }, value })),
  );
}

function sizesOf({ state }: Group, of: Gauge<Machine>["of"]): readonly Sample[] {
  return state.machines.map(({ identity, machine }) => ({
    labels: labelsOf(identity),
    value: Number(of(machine)),
  }));
}

function commandsOf({ state }: Group): readonly Sample[] {
  return state.machines.flatMap(({ identity }) =>
    [...state.counts.of(identity.name)].flatMap(([op, counts]) =>
      Object.entries(counts).map(([result, value]) => ({
        labels: { ...labelsOf(identity), op, result },
        value,
      })),
    ),
  );
}

const labelsOf = (identity: MachineIdentity) => ({
  collection: identity.name,
  kind: frontOf(identity),
});
