/** Settings for Raft groups. */
import { KIB, MIB, type Setting } from "./setting.ts";

export const GROUP_SETTINGS = {
  strictClock: {
    type: "choice",
    default: "slew",
    choices: ["slew", "step"],
    flag: "strict-clock",
    atRunTime: true,
    isClusterWide: true,
    description:
      "How the time of strict databases follows the system clock. With slew, it runs up to 5% faster or slower, so that a clock step does not release locks. With step, it jumps if a majority of the voters agrees that it is wrong by 10 seconds or more.",
  },
  groupVoters: {
    type: "integer",
    unit: "",
    default: 3,
    min: 1,
    max: 7,
    flag: "group-voters",
    atRunTime: false,
    description:
      "Number of voters in a new Raft group. They are chosen from different racks if possible. All other members receive the log without voting. Must be the same on all members.",
  },
  groupReaders: {
    type: "text",
    default: "",
    secret: false,
    flag: "group-readers",
    atRunTime: false,
    description:
      "Read-only members, which receive the Raft logs but never vote or become leader. A comma-separated list of datacenters (dc2), racks (dc1/rack3) or members (dc1/rack1/0). Must be the same on all members.",
  },
  groupTicketFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "group-ticket",
    atRunTime: false,
    description:
      "File with the ticket (JWT) that this node presents to join groups that require tickets. A new ticket in the file takes effect immediately.",
  },
  groupTicketKeysFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "group-ticket-keys",
    atRunTime: false,
    description:
      "File with the keys that verify the tickets of members, in the same format as --ticket-keys. SIGHUP reloads the file.",
  },
  groupHeartbeatMs: {
    type: "integer",
    unit: "ms",
    default: 50,
    min: 5,
    max: 60_000,
    flag: "group-heartbeat",
    atRunTime: false,
    description: "Interval between the heartbeats of a Raft leader.",
  },
  groupElectionMs: {
    type: "integer",
    unit: "ms",
    default: 300,
    min: 20,
    max: 600_000,
    flag: "group-election",
    atRunTime: false,
    description:
      "Raft election timeout: how long a voter waits for a heartbeat before it starts an election. Each wait is randomized, up to twice this value.",
  },
  groupTimeoutMs: {
    type: "integer",
    unit: "ms",
    default: 5000,
    min: 10,
    max: 3_600_000,
    flag: "group-timeout",
    atRunTime: true,
    description: "How long a write to a collection, or a linearizable read, waits for a quorum.",
  },
  groupMaxCommandBytes: {
    type: "bytes",
    default: MIB,
    min: KIB,
    max: 64 * MIB,
    flag: "group-max-command",
    atRunTime: false,
    description: "Maximum size of one write to a collection. Larger writes are rejected.",
  },
  groupMaxWaitingBytes: {
    type: "bytes",
    default: 64 * MIB,
    min: MIB,
    max: 1024 * MIB,
    flag: "group-max-waiting",
    atRunTime: false,
    description:
      "Maximum total size of this node's pending writes to a Raft group. Further writes are rejected.",
  },
  groupMaxCollections: {
    type: "integer",
    unit: "",
    default: 10_000,
    min: 1,
    max: 10_000_000,
    flag: "group-max-collections",
    atRunTime: true,
    description:
      "Maximum number of collections in a group. At the limit, this node creates no further collections for its application or its clients. A group never deletes a collection.",
  },
  groupSnapshotEntries: {
    type: "integer",
    unit: "",
    default: 20_000,
    min: 100,
    max: 100_000_000,
    flag: "group-snapshot-entries",
    atRunTime: false,
    description:
      "Number of Raft log entries after which the log of a group of collections is compacted into a snapshot. Must be the same on all members. For strict databases, see --rewrite-min.",
  },
  groupSyncBatchBytes: {
    type: "bytes",
    default: MIB,
    min: 256 * KIB,
    max: 64 * MIB,
    flag: "group-sync-batch",
    atRunTime: true,
    description:
      "Amount of a group's snapshot that a member requests from each other member at a time while it catches up. Snapshots are sent in parts of 256 KiB.",
  },
  groupSyncRetryMs: {
    type: "integer",
    unit: "ms",
    default: 1000,
    min: 10,
    max: 600_000,
    flag: "group-sync-retry",
    atRunTime: true,
    description:
      "How long to wait for a part of a group's snapshot before requesting it from another member.",
  },
  groupSyncTimeoutMs: {
    type: "integer",
    unit: "ms",
    default: 15_000,
    min: 100,
    max: 3_600_000,
    flag: "group-sync-timeout",
    atRunTime: true,
    description:
      "How long a snapshot transfer can make no progress before the member asks the leader for a newer snapshot.",
  },
  groupSyncKeepMs: {
    type: "integer",
    unit: "ms",
    default: 30_000,
    min: 100,
    max: 3_600_000,
    flag: "group-sync-keep",
    atRunTime: true,
    description:
      "How long a member retains a snapshot for other members after the last request for it.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
