/** Settings for Raft groups. */
import { KIB, MIB, type Setting } from "./setting.ts";

export const GROUP_SETTINGS = {
  groupVoters: {
    type: "integer",
    unit: "",
    default: 3,
    min: 1,
    max: 7,
    flag: "group-voters",
    atRunTime: false,
    description:
      "Members that vote in a new group, from different racks if possible. All others get its log. The same on all members.",
  },
  groupReaders: {
    type: "text",
    default: "",
    secret: false,
    flag: "group-readers",
    atRunTime: false,
    description:
      "Members that only read: they get the logs of groups, and never vote or lead. Datacenters (dc2), racks (dc1/rack3) or members (dc1/rack1/0), separated by commas. The same on all members.",
  },
  groupTicketFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "group-ticket",
    atRunTime: false,
    description:
      "File with the ticket that this node shows to enter groups with tickets. A fresh one in the file is used at once.",
  },
  groupTicketKeysFile: {
    type: "text",
    default: "",
    secret: false,
    flag: "group-ticket-keys",
    atRunTime: false,
    description:
      "File with the keys that the tickets of members are signed with, in the form of --ticket-keys. SIGHUP reads it again.",
  },
  groupHeartbeatMs: {
    type: "integer",
    unit: "ms",
    default: 50,
    min: 5,
    max: 60_000,
    flag: "group-heartbeat",
    atRunTime: false,
    description: "How often the leader of a group sends a sign of life.",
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
      "How long a voter waits without a sign of life before it stands for election. Each wait is random, up to twice this time.",
  },
  groupTimeoutMs: {
    type: "integer",
    unit: "ms",
    default: 5000,
    min: 10,
    max: 3_600_000,
    flag: "group-timeout",
    atRunTime: true,
    description:
      "How long a change of a collection, or a linearizable read, may wait for a majority.",
  },
  groupMaxCommandBytes: {
    type: "bytes",
    default: MIB,
    min: KIB,
    max: 64 * MIB,
    flag: "group-max-command",
    atRunTime: false,
    description: "Longest change of a collection. A longer one is refused.",
  },
  groupMaxWaitingBytes: {
    type: "bytes",
    default: 64 * MIB,
    min: MIB,
    max: 1024 * MIB,
    flag: "group-max-waiting",
    atRunTime: false,
    description:
      "Bytes of changes of this node that may wait for a group. Further ones are refused.",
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
      "Most collections of a group. This node makes no more, neither for its program nor for clients. A group keeps each for good.",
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
      "Entries of a group's log after which a snapshot replaces them. The same on all members.",
  },
  groupSyncBatchBytes: {
    type: "bytes",
    default: MIB,
    min: 256 * KIB,
    max: 64 * MIB,
    flag: "group-sync-batch",
    atRunTime: true,
    description:
      "Bytes of a group's state that a member which lacks it asks of each other member at a time. Parts have 256 KiB.",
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
      "How long a member may take to send a part of a state, before another one is asked.",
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
      "How long no part of a state may come, before the member asks the leader for a newer state.",
  },
  groupSyncKeepMs: {
    type: "integer",
    unit: "ms",
    default: 30_000,
    min: 100,
    max: 3_600_000,
    flag: "group-sync-keep",
    atRunTime: true,
    description: "How long a member keeps a state for others that nobody asks for.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
