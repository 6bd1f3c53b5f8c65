/**
 * Settings for ring members: consistency levels, requests to other members, hinted handoff and
 * repair.
 */
import { KIB, MIB, MOST, type Setting } from "./setting.ts";

/**
 * The consistency levels, in lower case as in Dynomite. They are defined in
 * src/cluster/quorum/levels.ts.
 */
export const CONSISTENCY_LEVELS = [
  "dc_one",
  "dc_quorum",
  "dc_safe_quorum",
  "dc_each_safe_quorum",
] as const;

export const RING_SETTINGS = {
  readConsistency: {
    type: "choice",
    default: "dc_one",
    choices: CONSISTENCY_LEVELS,
    flag: "read-consistency",
    atRunTime: true,
    description:
      "Default consistency level for reads on new connections. It is dc_quorum in a cluster from --peers, --discover or --dyn-seeds, unless the seeds come from a YAML file.",
  },
  writeConsistency: {
    type: "choice",
    default: "dc_one",
    choices: CONSISTENCY_LEVELS,
    flag: "write-consistency",
    atRunTime: true,
    description:
      "Default consistency level for writes on new connections. It has the same default as --read-consistency.",
  },
  requestTimeoutMs: {
    type: "integer",
    unit: "ms",
    default: 5000,
    min: 10,
    max: 3_600_000,
    flag: "request-timeout-ms",
    atRunTime: true,
    description:
      "How long a command waits for other members or for the backend before it fails with an error.",
  },
  speculativeRetryMs: {
    type: "integer",
    unit: "ms",
    default: 0,
    min: 0,
    max: 3_600_000,
    flag: "speculative-retry-ms",
    atRunTime: true,
    description:
      "How long a read waits for one replica before the node also sends it to the next replica. 0 selects one sixteenth of --request-timeout-ms.",
  },
  blockedRetryMs: {
    type: "integer",
    unit: "ms",
    default: 100,
    min: 1,
    max: 60_000,
    flag: "blocked-retry-ms",
    atRunTime: true,
    description:
      "Polling interval for blocking commands, such as BLPOP and XREAD BLOCK, in a ring with Redis backends.",
  },
  pipelineOrder: {
    type: "choice",
    default: "all",
    choices: ["all", "key"],
    flag: "pipeline-order",
    atRunTime: true,
    description:
      "Order in which a ring runs the pipelined commands of new connections. With all, they take effect in the order sent. With key, that holds only for each key and hash tag, as in Redis Cluster, and commands with different owners run in parallel.",
  },
  splitTransactions: {
    type: "boolean",
    default: false,
    flag: "split-transactions",
    atRunTime: true,
    isClusterWide: true,
    description:
      "Accept a transaction without WATCH whose commands have different owners, and run it as one transaction per set of owners. Each part is atomic, but the whole is not. Use it for libraries that send MULTI only to batch their writes, such as LangChain.",
  },
  requireHashTags: {
    type: "boolean",
    default: false,
    flag: "require-hash-tags",
    atRunTime: true,
    isClusterWide: true,
    description:
      "Refuse transactions, scripts and multi-key writes such as RENAME and LMOVE whose keys do not share a hash tag, even if the keys have the same owners. Use it to test that an application keeps working when the ring grows. It does not affect strict databases.",
  },
  rememberedWrites: {
    type: "integer",
    unit: "",
    default: 65_536,
    min: 16,
    max: 16_777_216,
    flag: "remembered-writes",
    atRunTime: true,
    description:
      "Number of write requests from other members whose replies the node caches. A request is one command, one transaction or one batch of commands. If it is retried, the node returns the cached replies instead of running it again. Replies expire a minute after the timeout of their request.",
  },
  maxStampAheadMs: {
    type: "integer",
    unit: "ms",
    default: 10_000,
    min: 1,
    max: 3_600_000,
    flag: "max-stamp-ahead-ms",
    atRunTime: false,
    description:
      "Maximum clock skew between members. The node rejects members whose clock differs by more, and writes with a timestamp further in the future. Must be the same on all members.",
  },
  maxPendingRequests: {
    type: "integer",
    unit: "",
    default: 1_048_576,
    min: 16,
    max: 16_777_216,
    flag: "max-pending-requests",
    atRunTime: false,
    description:
      "Maximum number of commands that are waiting for other members. Further commands fail with an error.",
  },
  copyPageBytes: {
    type: "bytes",
    default: 256 * KIB,
    min: 4 * KIB,
    max: 16 * MIB,
    flag: "copy-page",
    atRunTime: true,
    description: "Size of each batch of records that is sent to a member that is catching up.",
  },
  copyParallel: {
    type: "integer",
    unit: "",
    default: 1,
    min: 1,
    max: 128,
    flag: "copy-parallel",
    atRunTime: true,
    description:
      "Number of members from which a member copies concurrently while it catches up. The limit applies separately to its own datacenter and to other datacenters. A second source usually holds the same data as the first.",
  },
  moveBytesPerSecond: {
    type: "bytes",
    default: 256 * MIB,
    min: 4 * KIB,
    max: MOST,
    flag: "move-bytes-per-second",
    atRunTime: true,
    description:
      "Rate limit, in bytes per second, at which a member copies records when it takes over keys from other members. It copies at half speed while clients are waiting for other members.",
  },
  leaveOnStop: {
    type: "boolean",
    default: false,
    flag: "leave-on-stop",
    atRunTime: true,
    description:
      "Leave the cluster on shutdown, after handing this member's data over to the others. Use it with autoscaling groups, not for restarts.",
  },
  leaveTimeoutMs: {
    type: "integer",
    unit: "ms",
    default: 600_000,
    min: 100,
    max: 86_400_000,
    flag: "leave-timeout-ms",
    atRunTime: true,
    description:
      "Timeout for leaving the cluster with --leave-on-stop. When it expires, the member takes up to 5 s more to deliver its last writes, and stops. The other members then copy the remaining data from each other. With --bucket, the timeout for the last upload instead (by default 25 s for a home, and 10 s for a backup).",
  },
  formatUpgrade: {
    type: "choice",
    default: "auto",
    choices: ["auto", "postpone", "force"],
    flag: "format-upgrade",
    atRunTime: true,
    description:
      "When a ring switches from format 1, which has only strings and hashes, to the format with all data types. The switch is permanent. auto: when no member is a Dynomite node. postpone: not while any member has this value, so that Dynomite nodes can return. force: like auto, but without waiting for members that this node has not seen.",
  },
  hintWindowMs: {
    type: "integer",
    unit: "ms",
    default: 10_800_000,
    min: 1,
    max: 518_400_000,
    flag: "hint-window-ms",
    atRunTime: true,
    description:
      "How long the node queues writes (hints) for an unreachable member. A member that is away for longer copies the data that it missed.",
  },
  hintBytes: {
    type: "bytes",
    default: 256 * MIB,
    min: 0,
    max: MOST,
    flag: "hint-bytes",
    atRunTime: true,
    description:
      "Maximum total size of the writes (hints) queued for unreachable members. Those members must copy any writes that do not fit. 0 disables hints until the next restart.",
  },
  hintBytesPerMember: {
    type: "bytes",
    default: 64 * MIB,
    min: 0,
    max: MOST,
    flag: "hint-bytes-per-member",
    atRunTime: true,
    description: "Maximum share of --hint-bytes for a single member.",
  },
  hintBytesPerSecond: {
    type: "bytes",
    default: 64 * MIB,
    min: KIB,
    max: MOST,
    flag: "hint-bytes-per-second",
    atRunTime: true,
    description:
      "Rate limit, in bytes per second, for delivering hints to a member that has returned. Only a fraction of this rate is used while clients are waiting for other members.",
  },
  repairIntervalMs: {
    type: "integer",
    unit: "ms",
    default: 10_000,
    min: 0,
    max: 86_400_000,
    flag: "repair-interval-ms",
    atRunTime: true,
    description:
      "Interval between anti-entropy repairs, in which replicas compare their data and exchange the keys and elements that differ. With 0, repairs run only on `ringlet repair`, and the tombstones of keys and elements are retained until then.",
  },
  repairBytesPerSecond: {
    type: "bytes",
    default: 32 * MIB,
    min: 4 * KIB,
    max: MOST,
    flag: "repair-bytes-per-second",
    atRunTime: true,
    description:
      "Rate limit, in bytes per second, for comparing and repairing data with one other replica, in both directions.",
  },
  repairParallel: {
    type: "integer",
    unit: "",
    default: 2,
    min: 1,
    max: 128,
    flag: "repair-parallel",
    atRunTime: true,
    description: "Number of replicas with which a member compares its data concurrently.",
  },
  repairSettleMs: {
    type: "integer",
    unit: "ms",
    default: 60_000,
    min: 100,
    max: 86_400_000,
    flag: "repair-settle-ms",
    atRunTime: false,
    description:
      "Minimum time for which the tombstone of a deleted key or a removed element is retained. It is purged once all replicas are known to have it. A cache that is short of memory does not wait for this time. Must be at least four times --max-stamp-ahead-ms. If members have different values, tombstones are not purged.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
