/**
 * Settings for ring members: consistency levels, requests to other members, hinted handoff and
 * repair.
 */
import { KIB, MIB, MOST, type Setting } from "./setting.ts";

/**
 * The consistency levels, in lower case as in Dynomite. They are defined in
 * src/ring/quorum/levels.ts.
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
    description: "Level at which new connections read.",
  },
  writeConsistency: {
    type: "choice",
    default: "dc_one",
    choices: CONSISTENCY_LEVELS,
    flag: "write-consistency",
    atRunTime: true,
    description: "Level at which new connections write.",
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
      "How long a command may wait for other members, or for the server behind the node. Then it ends with an error.",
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
      "How long a read waits for one replica before the node asks the next one, too. 0: a sixteenth of --request-timeout-ms.",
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
      "In a ring of Redis servers: how often the node looks for what waiting clients (BLPOP, XREAD with BLOCK …) wait for.",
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
      "Replies that the node keeps of writes that it has run for other members. If one of these is sent again, the node answers it without running it again.",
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
      "How far clocks of members may differ. The node refuses members whose clock is further off, and writes from further in the future. The same on all members.",
  },
  maxPendingRequests: {
    type: "integer",
    unit: "",
    default: 1_048_576,
    min: 16,
    max: 16_777_216,
    flag: "max-pending-requests",
    atRunTime: false,
    description: "Commands that may wait for other members at a time. Further ones get an error.",
  },
  copyPageBytes: {
    type: "bytes",
    default: 256 * KIB,
    min: 4 * KIB,
    max: 16 * MIB,
    flag: "copy-page",
    atRunTime: true,
    description: "Bytes of records that are sent at a time to a member that catches up.",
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
      "From how many members of its own datacenter, and from how many others, a member copies at the same time when it catches up. The second mostly holds the same as the first.",
  },
  moveBytesPerSecond: {
    type: "bytes",
    default: 256 * MIB,
    min: 4 * KIB,
    max: MOST,
    flag: "move-bytes-per-second",
    atRunTime: true,
    description:
      "Bytes of records that a member copies each second when it takes over keys of others. It copies at half its speed while clients wait for other members.",
  },
  leaveOnStop: {
    type: "boolean",
    default: false,
    flag: "leave-on-stop",
    atRunTime: true,
    description:
      "Have the member leave the cluster when it is told to stop, so that it hands over its data first. For groups that scale by themselves; not for restarts.",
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
      "How long leaving may take with --leave-on-stop. The member stops then, and the others copy the rest from each other.",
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
      "How long the node keeps writes for a member that is away. A member that is away for longer copies what it missed.",
  },
  hintBytes: {
    type: "bytes",
    default: 256 * MIB,
    min: 0,
    max: MOST,
    flag: "hint-bytes",
    atRunTime: true,
    description:
      "Bytes of writes that the node keeps for members that are away. They must copy what goes beyond. 0: the node keeps none, until a restart.",
  },
  hintBytesPerMember: {
    type: "bytes",
    default: 64 * MIB,
    min: 0,
    max: MOST,
    flag: "hint-bytes-per-member",
    atRunTime: true,
    description: "How many of --hint-bytes one member may take.",
  },
  hintBytesPerSecond: {
    type: "bytes",
    default: 64 * MIB,
    min: KIB,
    max: MOST,
    flag: "hint-bytes-per-second",
    atRunTime: true,
    description:
      "Bytes of kept writes that a member gets each second when it is back. It gets a fraction while clients wait for other members.",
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
      "How often replicas compare their data, and exchange what one of them lacks. 0: only when `ringlet repair` asks for it; tombstones then stay until that.",
  },
  repairBytesPerSecond: {
    type: "bytes",
    default: 32 * MIB,
    min: 4 * KIB,
    max: MOST,
    flag: "repair-bytes-per-second",
    atRunTime: true,
    description:
      "Bytes that comparison and repair with one other replica may take each second, in both directions.",
  },
  repairParallel: {
    type: "integer",
    unit: "",
    default: 2,
    min: 1,
    max: 128,
    flag: "repair-parallel",
    atRunTime: true,
    description: "Replicas with which a member compares its data at the same time.",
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
      "How long a tombstone stays after a deletion at least. It goes when all replicas are known to hold it. At least four times --max-stamp-ahead-ms. If members differ in it, tombstones stay.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
