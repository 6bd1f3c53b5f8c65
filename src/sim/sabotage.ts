/**
 * Breaks one rule of the engine on purpose, at the border between host and kernel or in what the ring says of itself: the simulator
 * must notice each of them, or it proves nothing. Used by tests alone.
 */
import type { Ring } from "../ring/ring.ts";
import { REQUEST_KIND } from "../ring/ring-api.ts";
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
import type { NodeSabotage } from "./cluster.ts";
import { drawBlackouts, drawLapses, drawSilences } from "./faults/draw.ts";
import type { Focus } from "./plan.ts";

/** A broken rule, and what runs dwell on so that it shows soon. */
export interface Sabotage extends NodeSabotage {
  readonly focus: Focus;
  /** The checker that must notice it; "registers" by default. */
  readonly checker?: string;
}

/** Clients that meet each other at few keys, often. */
const BUSY = {
  level: "DC_QUORUM",
  durationMs: 4000,
  clients: { count: 6, thinkMs: 8 },
} as const satisfies Focus;
const FEW_KEYS = { registers: 2, valueBytes: 100 };
/** Members that are apart again and again, each time for long enough to be noticed, and find each other soon. */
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

/** Members join each rack and leave, and nothing but the change itself brings replicas what they lack. */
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
  // So many that most are written before a change, and read after it.
  workload: { registers: 1000, valueBytes: 50 },
  commands: ["set", "get"],
} as const satisfies Focus;

/** Every sabotage by what it does. */
export const SABOTAGES = {
  /** N is the number of replicas that are up. */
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
  /** Two nodes mint the same stamps. */
  "stamp minted twice": {
    kernel: mintTwice,
    focus: { ...BUSY, faults: [], skewMs: 0, workload: FEW_KEYS, commands: ["set", "get"] },
  },
  /** What a replica refuses as older is acknowledged. */
  "stale taken for an acknowledgement": {
    kernel: acknowledgeStale,
    focus: {
      ...BUSY,
      faults: ["stall"],
      intensity: 3,
      skewMs: 4000,
      shape: { east: 3 },
      workload: FEW_KEYS,
      commands: ["set", "get"],
    },
  },
  /** A node without its state answers reads, and counts where others read a quorum. */
  "amnesiac replica answering reads": {
    ring: neverFenced,
    focus: {
      ...BUSY,
      drawFaults: drawLapses,
      durationMs: 5200,
      // Right clocks: what is lost is lost for nothing but the missing fence.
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
      // Copying takes so long that much is read meanwhile.
      path: { latencyMs: 5, jitterMs: 0.5, tailChance: 0, bandwidth: 300, windowBytes: 65_536 },
      clients: { count: 9, thinkMs: 4 },
      workload: { registers: 60, valueBytes: 5000 },
      commands: ["set", "get"],
    },
  },
  /** Tombstones go before every replica has them. */
  "tombstone dropped early": {
    kernel: dropTombstones,
    focus: {
      ...BUSY,
      faults: ["stall", "partition"],
      durationMs: 8000,
      // Without the sabotage they go too, when every replica has them: keys stay deleted for long enough.
      clients: { count: 6, thinkMs: 40 },
      workload: { registers: 60, valueBytes: 100 },
      skewMs: 20,
      settings: { repairIntervalMs: 50, maxStampAheadMs: 100, repairSettleMs: 400 },
      commands: ["set", "get", "delete"],
    },
  },
  /** What was kept for a member gets a new stamp when it comes there. */
  "hint replayed over a newer write": {
    kernel: stampHints,
    focus: { ...BUSY, ...APART, workload: FEW_KEYS, commands: ["set", "get", "delete"] },
  },
  /** Nobody knows which reads of a client still wait when it writes. */
  "write ahead of an earlier read": {
    kernel: forgetReads,
    checker: "pipelines",
    focus: {
      ...BUSY,
      faults: [],
      skewMs: 0,
      shape: { east: 3 },
      sharedRacks: true,
      durationMs: 8000,
      path: { latencyMs: 0.3, jitterMs: 5, tailChance: 0.3, tailMs: 60 },
      clients: { count: 12, thinkMs: 1 },
      workload: { registers: 2, valueBytes: 20 },
      commands: ["set", "get"],
    },
  },
  /** Who flushes does not ask what others have acknowledged, so that its floor may be below that. */
  "flush by its own clock": {
    ring: askNobody,
    focus: {
      ...BUSY,
      faults: [],
      skewMs: 4000,
      shape: { east: 3 },
      sharedRacks: true,
      // What members say of themselves would tell soon enough.
      settings: { pingIntervalMs: 3000 },
      workload: { registers: 20, valueBytes: 100 },
      commands: ["set", "get", "flush"],
    },
  },
  /** What a disk has not synced is acknowledged. */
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
  /** A member that starts again, or that others hold for dead, says so under a version that is not above what they know. */
  "incarnation going backwards": {
    ring: neverOutlive,
    checker: "members",
    focus: { ...BUSY, faults: ["crash"], intensity: 3, shape: { east: 3 } },
  },
  /** Neither what comes from a member nor what it says of itself shows that it lives. */
  "living member held for dead": {
    ring: hearNobody,
    checker: "members",
    focus: { ...BUSY, faults: [], shape: { east: 3 } },
  },
  /** A member is read that has not copied its ranges. */
  "next owners read too early": {
    ring: readyAtOnce,
    checker: "replicas",
    focus: CHANGING,
  },
  /** While a range moves, writes go to those alone that are read. */
  "next owners not written to": {
    kernel: writeToPresentOwners,
    checker: "replicas",
    focus: CHANGING,
  },
  /** While a range moves, a write is acknowledged when a quorum of the next owners has it, though others are read. */
  "quorum of the next owners alone": {
    kernel: countNextOwners,
    focus: { ...CHANGING, drawFaults: drawSilences, workload: { registers: 10, valueBytes: 50 } },
  },
  /** Who was taken out goes on as a member when it hears of it. */
  "removed member that goes on answering": {
    ring: neverOut,
    checker: "departed",
    focus: { ...CHANGING, changes: "removed", sharedRacks: true, level: "DC_ONE" },
  },
} as const satisfies Readonly<Record<string, Sabotage>>;

export type SabotageName = keyof typeof SABOTAGES;

/** It says to itself and to others that it is whole, from its start on, and copies what it lacks behind that. */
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

/** What is written leaves, whether it is synced or not. */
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
  Object.defineProperty(keeper.copies, "isDone", { value: true });
}

function neverOut({ keeper }: Ring): void {
  Object.defineProperty(keeper, "isOut", { value: false });
}
