import type { SettingValues } from "../base/settings/setting-table.ts";
import type { ConsistencyLevel } from "../cluster/quorum/levels.ts";
import { type NodePlace, places } from "./cluster.ts";
import { leavingIn, type MemberChange } from "./faults/changes.ts";
import { drawFault, type FaultSurroundings } from "./faults/draw.ts";
import type { Fault, FaultKind } from "./faults/fault.ts";
import { CALM_PATH } from "./network.ts";
import type { ClientPlan, Focus, RunPlan } from "./plan.ts";
import { Random } from "./random.ts";
import { drawChanges } from "./short-plan.ts";
import type { IndirectShares } from "./workload/indirect-commands.ts";
import { ROLES, type Role } from "./workload/typed-keys.ts";

const DURATION_MS = 900;
/** The mean time between two pipelines, across all clients, in ms. */
const THINK_MS = 22;

/** Settings that detect a partition well within a run. */
const QUICK: Partial<SettingValues> = {
  pingIntervalMs: 100,
  linkTimeoutMs: 200,
  dialTimeoutMs: 150,
  handshakeTimeoutMs: 500,
  reconnectMinMs: 10,
  reconnectMaxMs: 100,
  requestTimeoutMs: 300,
};

/** Settings that free tombstones during a run. They need clocks that differ by less than 100 ms. */
const FREEING: Partial<SettingValues> = {
  repairIntervalMs: 100,
  maxStampAheadMs: 100,
  repairSettleMs: 400,
};
/** Runs that free tombstones last this much longer, in ms. */
const FREEING_MS = 900;

/** A member that restarts from its disk continues with stamps that are up to this far ahead, in ms. */
const RESTART_LEAD_MS = 1000;

/** The layouts of clusters, each as often as it should occur. */
const SHAPES: readonly Readonly<Record<string, number>>[] = [
  ...Array.from({ length: 15 }, () => ({ east: 3 })),
  { east: 3, west: 1 },
  { east: 3, west: 1 },
  { east: 2, west: 1 },
  { east: 2, west: 2 },
  { east: 3, west: 3 },
];

const FAULTS: readonly FaultKind[] = [
  ...(["partition", "partition", "partition", "partition", "crash", "crash", "crash"] as const),
  ...(["pause", "stall", "stall", "cut", "client-cut", "clock-jump"] as const),
];

/**
 * Generates the plan for a seed. `focus.roles` restricts the roles of the keys, unless it is empty.
 * `hasScripts` is true if the nodes have a scripting engine.
 */
export function drawTypedPlan(seed: string, focus: Focus, hasScripts = false): RunPlan {
  const random = new Random(seed).fork("typed plan");
  const racks = places(focus.shape ?? random.pick(SHAPES));
  const isPlain = racks.length === 3 && racks.every(({ datacenter }) => datacenter === "east");
  const isShared = focus.sharedRacks ?? (isPlain && random.chance(0.25));
  const [first, ...others] = racks as [NodePlace, ...NodePlace[]];
  const mate = { ...first, host: "10.1.1.1", tokens: "2147483648" };
  const at = isShared ? [first, mate, ...others] : racks;
  const isChanging = focus.changes ?? (isPlain && random.chance(0.15));
  const changes = isChanging ? drawChanges(random.fork("changes"), at, isShared) : [];
  const isFreeing = random.chance(0.12) && focus.skewMs === undefined;
  const skewMs = focus.skewMs ?? random.pick(isFreeing ? [0, 10] : [0, 0, 0, 5, 40, 300, 1500]);
  const durationMs = focus.durationMs ?? DURATION_MS + (isFreeing ? FREEING_MS : 0);
  const disks = focus.disks ?? random.chance(0.35);
  const clients = drawClients(random.fork("clients"), at, changes, focus);
  const around = { places: at, clients: clients.length, durationMs, kinds: focus.faults };
  const near = { ...CALM_PATH, jitterMs: random.pick([0.1, 0.1, 3]), ...focus.path };
  return {
    places: at,
    cluster: { hash: "murmur", hashTag: "{}" },
    settings: {
      ...QUICK,
      repairIntervalMs: random.pick([0, 0, 300]),
      copyPageBytes: 4096,
      ...(random.chance(0.25) && { hintBytes: 0 }),
      ...(isFreeing && FREEING),
      ...(disks && {
        fsync: random.pick(["always", "everysec"] as const),
        rewriteMinBytes: 4096,
        diskReserveBytes: 4096,
      }),
      ...focus.settings,
    },
    disks,
    paths: { near, far: { ...near, latencyMs: 10 }, client: CALM_PATH },
    clients,
    workload: {
      keys: focus.keys ?? drawKeys(random.fork("keys"), focus),
      bulk: random.chance(0.1) ? 150 : 0,
      indirect: drawIndirect(random.fork("indirect"), hasScripts),
    },
    durationMs,
    faults:
      focus.drawFaults?.(random.fork("faults"), around) ??
      drawFewFaults(random.fork("faults"), around, skewMs),
    ...(changes.length > 0 && { changes }),
    clocks: Object.fromEntries(
      at.map(({ host }) => [host, Math.round(random.between(-skewMs, skewMs))]),
    ),
    mayLoseMajority: false,
  };
}

function drawIndirect(random: Random, hasScripts: boolean): IndirectShares {
  const blocking = random.pick([0, 0.7]);
  return { blocking, scripts: hasScripts ? random.pick([0, 0, 0.3]) : 0 };
}

function drawKeys(random: Random, focus: Focus): string[] {
  const { roles: only = [] } = focus;
  const roles = only.length > 0 ? only : (Object.keys(ROLES) as Role[]);
  return Array.from({ length: 2 + random.below(3) }, () => {
    const role = random.pick<Role>(roles);
    return `{${random.below(1000)}}${role}:${random.pick<string>(ROLES[role])}`;
  });
}

/** Generates one to three faults that last long enough to be detected. Clocks jump by up to `skewMs`. */
function drawFewFaults(random: Random, around: FaultSurroundings, skewMs: number): Fault[] {
  const { kinds = FAULTS, durationMs } = around;
  const faults = Array.from({ length: kinds.length === 0 ? 0 : 1 + random.below(3) }, () => {
    const fault = drawFault(
      random.pick(kinds),
      random.between(0, durationMs * 0.7),
      random,
      around,
    );
    if (fault?.kind === "clock-jump")
      return { ...fault, byMs: Math.round(random.between(-skewMs, skewMs)) };
    if (fault === undefined || !("forMs" in fault)) return fault ?? [];
    return {
      ...fault,
      forMs: random.between(fault.kind === "partition" ? 300 : 10, durationMs * 0.8),
    };
  });
  return faults.flat().sort((one, other) => one.atMs - other.atMs);
}

/** Generates a client for each member that stays. */
function drawClients(
  random: Random,
  at: readonly NodePlace[],
  changes: readonly MemberChange[],
  focus: Focus,
): ClientPlan[] {
  const hosts = at.map(({ host }) => host).filter((host) => !leavingIn(changes).includes(host));
  const levels: readonly ConsistencyLevel[] = ["DC_ONE", "DC_QUORUM", "DC_SAFE_QUORUM"];
  const usual =
    focus.level ?? random.pick(["DC_ONE", "DC_ONE", "DC_QUORUM", "DC_QUORUM", "mixed"] as const);
  const { count, thinkMs } = focus.clients ?? { count: hosts.length, thinkMs: THINK_MS };
  return Array.from({ length: count }, (_, i) => {
    const level = usual === "mixed" ? random.pick(levels) : usual;
    return {
      host: `10.8.0.${i + 1}`,
      targets: [hosts[i % hosts.length]!],
      levels: { read: level, write: level },
      thinkMs: thinkMs * count,
      pipeline: random.pick([1, 3, 4]),
      unanswered: random.pick([1, 3]),
      roamChance: 0,
    };
  });
}

/** How far the stamps of an executor that takes over after a fault can be ahead of its clock. */
const TAKEOVER_LEAD_MS = 250;

/** Returns an upper bound for the difference between any two clocks at any two times of a run. */
export function skewOf({ clocks, disks, clients }: RunPlan, faults: readonly Fault[]): number {
  const offsets = new Map(Object.entries(clocks));
  // Healing corrects all clocks.
  const seen = [0, ...offsets.values()];
  for (const fault of faults) {
    if (fault.kind !== "clock-jump") continue;
    offsets.set(fault.node, (offsets.get(fault.node) ?? 0) + fault.byMs);
    seen.push(offsets.get(fault.node)!);
  }
  const restarts = disks === true ? faults.filter(({ kind }) => kind === "crash").length : 0;
  // At DC_ONE, executors have no claims and no stamp limits.
  const hasClaims = clients.some(({ levels }) => levels.write !== "DC_ONE");
  const takeovers = hasClaims ? faults.length : 0;
  const leadMs = restarts * RESTART_LEAD_MS + takeovers * TAKEOVER_LEAD_MS;
  return Math.max(...seen) - Math.min(...seen) + leadMs;
}
