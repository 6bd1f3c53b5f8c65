import { REQUEST_KIND } from "../cluster/ring-api.ts";
import type { Ring } from "../ring/ring.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import {
  acknowledgeStale,
  countNextOwners,
  countReachable,
  dropTombstones,
  forgetReads,
  mintTwice,
  stampHints,
  writeToPresentOwners,
} from "./broken-kernels.ts";
import {
  dropFieldExpiry,
  dropKeyExpiry,
  keepFirstStrings,
  losePendingEntries,
  loseShares,
  replaceWholeValues,
  stampOnArrival,
} from "./broken-merges.ts";
import type { NodeSabotage } from "./cluster.ts";
import { drawBlackouts, drawLapses, drawRivals, drawSilences } from "./faults/draw.ts";
import type { Focus } from "./plan.ts";
import type { Role } from "./workload/typed-keys.ts";
import { keepOwnClock, loseClockTies } from "./wrong-clocks.ts";

/** A deliberately broken rule, with a scenario that exposes it quickly. */
export interface Sabotage extends NodeSabotage {
  readonly focus: Focus;
  /** The checker that must detect the sabotage. Defaults to "registers". */
  readonly checker?: string;
}

/** Clients that often contend for a few keys. */
const BUSY = {
  level: "DC_QUORUM",
  durationMs: 4000,
  clients: { count: 6, thinkMs: 8 },
} as const satisfies Focus;
/** In ring format 1, the kernel of the client's member stamps and counts a SET at a quorum. */
const FORMAT_1 = { formatUpgrade: "postpone" } as const;
const FEW_KEYS = { registers: 2, valueBytes: 100 };
/** Repeated partitions that last long enough to be detected, followed by quick reconnects. */
const APART = {
  faults: ["partition", "cut"],
  intensity: 2,
  shape: { east: 3 },
  settings: {
    pingIntervalMs: 50,
    linkTimeoutMs: 200,
    reconnectMinMs: 10,
    reconnectMaxMs: 100,
    requestTimeoutMs: 1000,
  },
} as const satisfies Focus;

/**
 * Members join and leave the racks. Repair is off, so only the change itself copies data to new
 * replicas.
 */
const CHANGING = {
  ...BUSY,
  faults: [],
  skewMs: 0,
  shape: { east: 3 },
  changes: "plain",
  disks: false,
  settings: {
    repairIntervalMs: 0,
    pingIntervalMs: 100,
    linkTimeoutMs: 1500,
    reconnectMinMs: 10,
    reconnectMaxMs: 100,
  },
  // Use enough keys that most are written before a change and read after it.
  workload: { registers: 1000, valueBytes: 50 },
  commands: ["set", "get"],
} as const satisfies Focus;

/** A cluster for the workload on all types, in which only the sabotage can explain a problem. */
const THREE_RACKS = {
  shape: { east: 3 },
  sharedRacks: false,
  changes: false,
  skewMs: 0,
  settings: { repairIntervalMs: 0, hintBytes: 1024 * 1024 },
} as const satisfies Focus;

/** Returns a sabotage of a merge rule, in runs where both sides of partitions write keys of one role. */
function mergeRule(role: Role, kernel: NonNullable<NodeSabotage["kernel"]>): Sabotage {
  const focus: Focus = {
    ...THREE_RACKS,
    roles: [role],
    level: "DC_ONE",
    faults: ["partition"],
  };
  return { kernel, focus, checker: role };
}

/** Clients that race for the same keys and elements at a quorum, over slow links. */
const RACING = {
  ...THREE_RACKS,
  roles: ["winners"],
  level: "DC_QUORUM",
  path: { latencyMs: 3, jitterMs: 2 },
  clients: { count: 6, thinkMs: 4 },
} as const satisfies Focus;

/** All sabotages, by name. */
export const SABOTAGES = {
  /** Computes the quorum from the replicas that are up, rather than from all replicas. */
  "quorum counted over the reachable": {
    kernel: countReachable,
    focus: {
      ...BUSY,
      faults: ["partition"],
      intensity: 2,
      settings: { pingIntervalMs: 50, linkTimeoutMs: 200, reconnectMaxMs: 200 },
      workload: FEW_KEYS,
      commands: ["set", "get", "delete"],
    },
  },
  /** Lets two nodes issue the same stamp. */
  "stamp minted twice": {
    kernel: mintTwice,
    focus: {
      ...BUSY,
      settings: FORMAT_1,
      faults: [],
      skewMs: 0,
      workload: FEW_KEYS,
      commands: ["set", "get"],
    },
  },
  /** Acknowledges a write that the replica rejected as stale. */
  "stale taken for an acknowledgement": {
    kernel: acknowledgeStale,
    ring: keepOwnClock,
    focus: {
      ...BUSY,
      settings: FORMAT_1,
      faults: ["stall"],
      intensity: 3,
      skewMs: 4000,
      shape: { east: 3 },
      workload: FEW_KEYS,
      commands: ["set", "get"],
    },
  },
  /** Lets a node that has lost its data answer reads and count towards read quorums. */
  "amnesiac replica answering reads": {
    ring: neverFenced,
    focus: {
      ...BUSY,
      drawFaults: drawLapses,
      durationMs: 5200,
      // Use exact clocks, so that only the missing fence can explain a lost write.
      skewMs: 0,
      shape: { east: 3 },
      settings: {
        pingIntervalMs: 1000,
        linkTimeoutMs: 3000,
        reconnectMinMs: 10,
        reconnectMaxMs: 100,
        requestTimeoutMs: 1000,
        copyPageBytes: 4096,
      },
      // Make copying slow, so that many reads happen during it.
      path: { latencyMs: 5, jitterMs: 0.5, tailChance: 0, bandwidth: 300, windowBytes: 65_536 },
      clients: { count: 9, thinkMs: 4 },
      workload: { registers: 60, valueBytes: 5000 },
      commands: ["set", "get"],
    },
  },
  /** Drops tombstones before all replicas have them. */
  "tombstone dropped early": {
    kernel: dropTombstones,
    focus: {
      ...BUSY,
      faults: ["stall", "partition"],
      durationMs: 8000,
      // Tombstones are also dropped without the sabotage, once all replicas have them. Leave keys
      // deleted for long enough that this happens.
      clients: { count: 6, thinkMs: 40 },
      workload: { registers: 60, valueBytes: 100 },
      skewMs: 20,
      settings: { repairIntervalMs: 50, maxStampAheadMs: 100, repairSettleMs: 400 },
      commands: ["set", "get", "delete"],
    },
  },
  /** Gives a hinted write a new stamp when it is delivered. */
  "hint replayed over a newer write": {
    kernel: stampHints,
    focus: { ...BUSY, ...APART, workload: FEW_KEYS, commands: ["set", "get", "delete"] },
  },
  /**
   * Forgets a client's pending reads when the client writes. Only writes at DC_ONE depend on this
   * rule, because a quorum write always starts after the connection's earlier commands.
   */
  "write ahead of an earlier read": {
    kernel: forgetReads,
    checker: "pipelines",
    focus: {
      ...BUSY,
      level: "DC_ONE",
      faults: [],
      skewMs: 0,
      shape: { east: 3 },
      sharedRacks: true,
      durationMs: 2000,
      // A slow read goes to a second replica, which may already have the later write.
      settings: { speculativeRetryMs: 10 },
      pipeline: 1,
      path: { latencyMs: 0.3, jitterMs: 5, tailChance: 0.3, tailMs: 60 },
      clients: { count: 12, thinkMs: 1 },
      workload: { registers: 2, valueBytes: 20 },
      commands: ["set", "get"],
    },
  },
  /**
   * Flushes without asking other members for their newest stamps, so the floor may be below
   * acknowledged writes.
   */
  "flush by its own clock": {
    ring(ring) {
      keepOwnClock(ring);
      askNobody(ring);
    },
    focus: {
      ...BUSY,
      faults: [],
      skewMs: 4000,
      shape: { east: 3 },
      sharedRacks: true,
      // With frequent status messages, the node would learn those stamps anyway.
      settings: { pingIntervalMs: 3000 },
      workload: { registers: 20, valueBytes: 100 },
      commands: ["set", "get", "flush"],
    },
  },
  /** Acknowledges writes before they are synced to disk. */
  "unsynced record acknowledged": {
    kept: settleUnsynced,
    focus: {
      ...BUSY,
      drawFaults: drawBlackouts,
      disks: true,
      skewMs: 0,
      shape: { east: 3 },
      settings: { fsync: "always", pingIntervalMs: 100, reconnectMinMs: 10, reconnectMaxMs: 100 },
      workload: { registers: 20, valueBytes: 100 },
      commands: ["set", "get"],
    },
  },
  /**
   * A member that restarts or is declared dead does not raise its version above the version that
   * the others know.
   */
  "incarnation going backwards": {
    ring: neverOutlive,
    checker: "members",
    focus: { ...BUSY, faults: ["crash"], intensity: 3, shape: { east: 3 } },
  },
  /** Ignores both a member's traffic and its own records as signs of life. */
  "living member held for dead": {
    ring: hearNobody,
    checker: "members",
    focus: { ...BUSY, faults: [], shape: { east: 3 } },
  },
  /** Reads from a new member before it has copied its ranges. */
  "next owners read too early": {
    ring: readyAtOnce,
    checker: "replicas",
    focus: CHANGING,
  },
  /** While a range moves, writes only to the owners that currently serve reads. */
  "next owners not written to": {
    kernel: writeToPresentOwners,
    checker: "replicas",
    // In the latest format, a new owner verifies its copy and fetches the keys that it has missed.
    focus: { ...CHANGING, settings: { ...CHANGING.settings, ...FORMAT_1 } },
  },
  /**
   * While a range moves, acknowledges a write once a quorum of the future owners has it, although
   * reads still go to the current owners.
   */
  "quorum of the next owners alone": {
    kernel: countNextOwners,
    focus: {
      ...CHANGING,
      settings: { ...CHANGING.settings, ...FORMAT_1 },
      drawFaults: drawSilences,
      durationMs: 8000,
      clients: { count: 12, thinkMs: 8 },
      pipeline: 1,
      workload: { registers: 30, valueBytes: 50 },
    },
  },
  /** A removed member keeps serving after it learns of its removal. */
  "removed member that goes on answering": {
    ring: neverOut,
    checker: "departed",
    focus: { ...CHANGING, changes: "removed", sharedRacks: true, level: "DC_ONE" },
  },
  "elements replaced as a whole": mergeRule("elements", replaceWholeValues),
  "list replaced as a whole": mergeRule("lists", replaceWholeValues),
  "stream replaced as a whole": mergeRule("streams", replaceWholeValues),
  "pending entries not replicated": mergeRule("groups", losePendingEntries),
  "shares of a counter lost": mergeRule("counters", loseShares),
  "reset of a counter lost": mergeRule("resets", loseShares),
  "shares of a HyperLogLog lost": mergeRule("hyperloglogs", loseShares),
  "late add wins against a removal": mergeRule("elements", stampOnArrival),
  "late add wins against DEL": mergeRule("floors", stampOnArrival),
  "late add wins against another type": mergeRule("types", stampOnArrival),
  "older document wins": mergeRule("documents", stampOnArrival),
  "newer Bloom filter replaces the older": mergeRule("filters", replaceWholeValues),
  "older string kept": mergeRule("strings", keepFirstStrings),
  "expiry of a key not replicated": mergeRule("expiry", dropKeyExpiry),
  "expiry of a field not replicated": mergeRule("fields", dropFieldExpiry),
  "replicas differ in what reads return": {
    ...mergeRule("fields", dropFieldExpiry),
    checker: "contents",
  },
  /** Lets an executor run commands without comparing its keys with a quorum. */
  "executor without a look": {
    kernel: (kernel) => ({ ...kernel, compareVersions: () => 0 }),
    checker: "floors",
    focus: { ...RACING, roles: ["floors"], drawFaults: drawRivals, durationMs: 3000 },
  },
  /** Lets replicas acknowledge the writes of any executor. */
  "executors without claims": {
    ring: claimFreely,
    checker: "winners",
    focus: { ...RACING, drawFaults: drawRivals },
  },
  /** Leaves the leadership with a slow voter. */
  "slow leaders stay": {
    strict: ({ own }) => Object.defineProperty(own.delays, "isSlow", { value: () => false }),
    checker: "progress",
    focus: { scenarios: ["strict-slow-network"] },
  },
  /** Leaves executors and reads with a slow member. */
  "slow members keep their work": {
    ring: (ring) => Object.defineProperty(ring, "isSlow", { value: () => false }),
    checker: "progress",
    focus: { scenarios: ["slow-network"] },
  },
  /** Stops the members with correct clocks as well, when half of the clocks jump. */
  "a tie of clocks stops all": {
    ring: loseClockTies,
    checker: "progress",
    focus: { scenarios: ["wrong-clocks"] },
  },
  /** Copies from every member of another datacenter, without comparing first. */
  "catch-up copies everything": {
    ring: ({ missedWrites }) =>
      Object.defineProperty(missedWrites.comparisons, "isOn", { value: false }),
    checker: "traffic",
    focus: { scenarios: ["datacenter-cut"] },
  },
} as const satisfies Readonly<Record<string, Sabotage>>;

export type SabotageName = keyof typeof SABOTAGES;

/**
 * Makes a node claim from startup that it has all its data, while it is still copying in the
 * background.
 */
function neverFenced(ring: Ring): void {
  Object.defineProperty(ring, "isFenced", { value: false });
}

function askNobody(ring: Ring): void {
  const request = ring.request.bind(ring);
  const value: Ring["request"] = (member, kind, ...rest) =>
    kind === REQUEST_KIND.newestStamp
      ? Promise.resolve(new Uint8Array(STAMP_BYTES))
      : request(member, kind, ...rest);
  Object.defineProperty(ring, "request", { value });
}

const STAMP_BYTES = 8;

/** Sends replies as soon as the data is written, whether or not it has been synced. */
function settleUnsynced(kept: PersistedTable): void {
  Object.defineProperty(kept, "isSettled", { get: () => kept.flush() });
}

function neverOutlive(ring: Ring): void {
  const { table } = ring.members.membership;
  Object.defineProperty(table, "outlive", { value: () => table.self });
}

function hearNobody(ring: Ring): void {
  const { detector } = ring.members.membership;
  const recorded = detector.recorded.bind(detector);
  const value: typeof recorded = (record, now) => {
    if (detector.find(record.id, now) === undefined) recorded(record, now);
  };
  const nothing = { value: () => {} };
  Object.defineProperties(detector, { heard: nothing, ack: nothing, recorded: { value } });
}

function readyAtOnce({ keeper }: Ring): void {
  Object.defineProperty(keeper.copies, "hasNewRanges", { value: true });
}

function claimFreely(ring: Ring): void {
  const always = { value: () => true };
  Object.defineProperties(ring.claims!.promises, { promise: always, covers: always });
  // Answer every request for the claim with "there is no executor".
  ring.onRequest(REQUEST_KIND.claim, () => new Uint8Array(CLAIM_ANSWER_BYTES));
}

const CLAIM_ANSWER_BYTES = 11;

function neverOut({ keeper }: Ring): void {
  Object.defineProperty(keeper, "isOut", { value: false });
}
