/**
 * Generates the plan of a run from its seed: the cluster, the network, the clients and the faults.
 */
import type { SettingValues } from "../base/settings/setting-table.ts";
import type { ClusterOptions } from "../cluster/placement/cluster-options.ts";
import { type ConsistencyLevel, LEVELS } from "../cluster/quorum/levels.ts";
import { type NodePlace, places } from "./cluster.ts";
import { drawChanges, drawRemovals, leavingIn, type MemberChange } from "./faults/changes.ts";
import { drawFaults, type FaultSurroundings } from "./faults/draw.ts";
import type { Fault, FaultKind } from "./faults/fault.ts";
import type { PathModel } from "./network/pipe.ts";
import { Random } from "./random.ts";
import { type CommandKind, drawWorkload, type Workload } from "./workload/commands.ts";
import type { TypedWorkload } from "./workload/typed-commands.ts";
import type { Role } from "./workload/typed-keys.ts";

export interface ClientPlan {
  readonly host: string;
  /** The hosts of the nodes that the client connects to. */
  readonly targets: readonly string[];
  readonly levels: { readonly read: ConsistencyLevel; readonly write: ConsistencyLevel };
  readonly thinkMs: number;
  readonly pipeline: number;
  readonly unanswered: number;
  readonly roamChance: number;
}

/**
 * The description of a run. A plan is plain data, so it can be saved as JSON and replayed even
 * after a later version generates a different plan from the same seed.
 */
export interface RunPlan {
  /** The scenario of a run with a degraded cluster, which also checks progress and traffic. */
  readonly scenario?: string;
  readonly places: readonly NodePlace[];
  readonly cluster: Pick<ClusterOptions, "hash" | "hashTag" | "distribution" | "secret">;
  readonly settings: Partial<SettingValues>;
  /** True if nodes persist their data on disks. */
  readonly disks?: boolean;
  /** True if the links between members use WebSockets. */
  readonly webSockets?: boolean;
  /** The network models within a datacenter, between datacenters, and between clients and nodes. */
  readonly paths: { readonly near: PathModel; readonly far: PathModel; readonly client: PathModel };
  readonly clients: readonly ClientPlan[];
  readonly workload: Workload | TypedWorkload;
  /** Length of the period in which clients send requests and faults occur, in ms. */
  readonly durationMs: number;
  readonly faults: readonly Fault[];
  /** The membership changes during the run. */
  readonly changes?: readonly MemberChange[];
  /** The initial clock offset of each host, in ms. */
  readonly clocks: Readonly<Record<string, number>>;
  /** If true, nodes may crash even if that loses acknowledged writes. */
  readonly mayLoseMajority: boolean;
}

/** Overrides for the random choices of a plan, to concentrate a run on one scenario. */
export interface Focus {
  /** The fault kinds to use. Slow members and faults of datacenters need `scenarios` instead. */
  readonly faults?: readonly FaultKind[];
  /** Multiplier for the fault rate. */
  readonly intensity?: number;
  /** A custom fault generator, which replaces the default generator. */
  readonly drawFaults?: (random: Random, around: FaultSurroundings) => Fault[];
  readonly durationMs?: number;
  /** Maximum initial clock offset, in ms. */
  readonly skewMs?: number;
  readonly level?: ConsistencyLevel;
  readonly settings?: Partial<SettingValues>;
  readonly disks?: boolean;
  /** Overrides for the network model within a datacenter. */
  readonly path?: Partial<PathModel>;
  /**
   * The number of clients, spread evenly over the nodes, and the mean time between pipelines across
   * all clients.
   */
  readonly clients?: { readonly count: number; readonly thinkMs: number };
  /** The maximum number of commands in a pipeline of the workload on registers. */
  readonly pipeline?: number;
  readonly workload?: Partial<Omit<Workload, "weights">>;
  /** Restricts the workload to these commands. */
  readonly commands?: readonly CommandKind[];
  /**
   * Selects the workload on all types (typed-plan.ts), with keys of these roles. An empty list allows
   * every role.
   */
  readonly roles?: readonly Role[];
  /** With `roles`, replaces the random keys. workload/typed-keys.ts describes their names. */
  readonly keys?: readonly string[];
  /** Selects these scenarios of degraded-plan.ts. An empty list allows every scenario. */
  readonly scenarios?: readonly string[];
  /** The number of racks in each datacenter. */
  readonly shape?: Readonly<Record<string, number>>;
  /** If true, each rack has two nodes that split its keys. */
  readonly sharedRacks?: boolean;
  /**
   * Enables membership changes. Clients do not connect to members that will leave. "plain" allows
   * only joins and graceful leaves. "removed" removes one member that keeps running and keeps its
   * clients.
   */
  readonly changes?: boolean | "plain" | "removed";
}

export interface PlanOptions {
  /** Overrides the randomly chosen duration, in ms. */
  readonly durationMs?: number | undefined;
  readonly focus?: Focus | undefined;
}

/** Generates the plan for a seed. */
export function drawPlan(seed: string, options: PlanOptions = {}): RunPlan {
  const { focus = {} } = options;
  const random = new Random(seed).fork("plan");
  const wanted =
    focus.shape === undefined ? drawPlaces(random.fork("places")) : places(focus.shape);
  const at = focus.sharedRacks === true ? twoInEachRack(wanted) : wanted;
  const durationMs = options.durationMs ?? focus.durationMs ?? random.pick([2000, 4000, 8000]);
  const changes = changesOf(random.fork("changes"), at, durationMs, focus.changes);
  const goes = leavingIn(changes.filter(({ runsOn }) => runsOn !== true));
  const staying = at.filter(({ host }) => !goes.includes(host));
  const clients = drawClients(random.fork("clients"), staying, focus);
  const faultRandom = random.fork("faults");
  const around: FaultSurroundings = {
    places: at,
    clients: clients.length,
    durationMs,
    kinds: focus.faults,
    intensity: focus.intensity,
  };
  const diskRandom = random.fork("disks");
  const disks = focus.disks ?? (options.focus === undefined && diskRandom.chance(0.3));
  const settings = {
    ...drawSettings(random.fork("settings"), isFar(at)),
    ...(disks ? drawDiskSettings(diskRandom) : {}),
  };
  return {
    places: at,
    cluster: drawClusterOptions(random.fork("cluster")),
    settings: { ...settings, ...focus.settings },
    disks,
    webSockets: random.fork("web sockets").chance(0.15),
    paths: drawPaths(random.fork("paths"), focus.path),
    clients,
    workload: { ...drawWorkload(random.fork("workload"), focus.commands), ...focus.workload },
    durationMs,
    faults: (focus.drawFaults ?? drawFaults)(faultRandom, around),
    ...(changes.length === 0 ? {} : { changes }),
    clocks: drawClocks(random.fork("clocks"), at, focus.skewMs),
    mayLoseMajority: faultRandom.fork("loss").chance(0.1),
  };
}

function changesOf(
  random: Random,
  at: readonly NodePlace[],
  durationMs: number,
  wanted: Focus["changes"],
): readonly MemberChange[] {
  if (wanted === "removed") return drawRemovals(random, at);
  return wanted ? drawChanges(random, at, durationMs, wanted === "plain") : [];
}

/** Generates clock offsets that are small enough for the nodes to accept each other. */
function drawClocks(
  random: Random,
  at: readonly NodePlace[],
  skewMs: number | undefined,
): Record<string, number> {
  const most = skewMs ?? random.pick([0, 0, 1, 30, 1000, 4000]);
  const offs = at.map(({ host }) => [host, Math.round(random.between(-most, most))]);
  return Object.fromEntries(offs);
}

/** Generates the cluster layout. The most common is two datacenters with three racks each. */
function drawPlaces(random: Random): NodePlace[] {
  const shape = random.pick([
    { east: 3, west: 3 },
    { east: 3, west: 3 },
    { east: 3, west: 3 },
    { east: 3 },
    { east: 5 },
    { east: 1, west: 3 },
    { east: 2, west: 3 },
  ]);
  const whole = places(shape as Readonly<Record<string, number>>);
  return random.chance(0.3) ? twoInEachRack(whole) : whole;
}

/** Splits each rack between two nodes, so that no node has all keys. */
export function twoInEachRack(whole: readonly NodePlace[]): NodePlace[] {
  return whole.flatMap((place, i) => [
    { ...place, tokens: `${i * 1000}` },
    {
      ...place,
      host: place.host.replace("10.0", "10.1"),
      tokens: `${2_147_483_648 + i * 1_000_000}`,
    },
  ]);
}

function drawClusterOptions(random: Random): RunPlan["cluster"] {
  const hash = random.pick(["murmur", "murmur", "murmur3", "fnv1a_64", "md5"] as const);
  return random.chance(0.1) ? { hash, secret: "the secret of the simulation" } : { hash };
}

/** Returns true if there is more than one datacenter. */
function isFar(at: readonly NodePlace[]): boolean {
  return new Set(at.map(({ datacenter }) => datacenter)).size > 1;
}

/**
 * Generates node settings. If `far` is true, the request timeout must allow for three round trips
 * between datacenters.
 */
function drawSettings(random: Random, far: boolean): Partial<SettingValues> {
  const settings: { -readonly [N in keyof SettingValues]?: SettingValues[N] } = {
    requestTimeoutMs: random.pick([far ? 1000 : 300, 1000, 3000]),
    pingIntervalMs: random.pick([100, 500, 1000]),
    linkTimeoutMs: random.pick([400, 1500, 3000]),
    dialTimeoutMs: 1000,
    handshakeTimeoutMs: 2000,
    reconnectMinMs: random.pick([10, 100]),
    reconnectMaxMs: random.pick([200, 1000]),
    copyPageBytes: random.pick([4096, 65_536]),
  };
  if (random.chance(0.2)) settings.maxLinkPendingRequests = random.pick([128, 1000]);
  if (random.chance(0.1)) settings.maxPendingRequests = random.pick([16, 100]);
  // Anti-entropy repair is off in half of the runs, to check that replicas converge without it
  // where they should.
  settings.repairIntervalMs = random.pick([0, 0, 100, 1000]);
  return settings;
}

/**
 * Generates disk settings with a low rewrite threshold, so that the whole table is rewritten often.
 */
function drawDiskSettings(random: Random): Partial<SettingValues> {
  return {
    fsync: random.pick(["always", "everysec", "no"]),
    rewriteMinBytes: random.pick([4096, 65_536]),
    diskReserveBytes: 4096,
  };
}

function drawPaths(random: Random, wanted: Partial<PathModel> = {}): RunPlan["paths"] {
  const jitterMs = random.pick([0.05, 0.5, 5]);
  const near: PathModel = {
    latencyMs: random.pick([0.05, 0.3]),
    jitterMs,
    tailChance: random.pick([0, 0.01, 0.05]),
    tailMs: random.pick([20, 200]),
    bandwidth: random.pick([100_000, 100_000, 5000]),
    windowBytes: random.pick([256 * 1024, 64 * 1024, 8192]),
    cutChance: random.pick([0, 0.05, 0.3]),
  };
  const far = { ...near, latencyMs: random.pick([2, 30]), jitterMs: jitterMs * 2 };
  const client = { ...near, latencyMs: 0.05, jitterMs: 0.05, tailChance: 0, bandwidth: 100_000 };
  return { near: { ...near, ...wanted }, far, client };
}

function drawClients(random: Random, at: readonly NodePlace[], focus: Focus): ClientPlan[] {
  const drawnCount = random.pick([2, 5, 10]);
  const drawn = random.pick([...LEVELS, "DC_QUORUM", "DC_QUORUM", "mixed"] as const);
  const usual = focus.level ?? drawn;
  const drawnThinkMs = random.pick([5, 20, 100]);
  const { count, thinkMs } = focus.clients ?? { count: drawnCount, thinkMs: drawnThinkMs };
  const pipeline = random.pick([1, 3, 10]);
  return Array.from({ length: count }, (_, i): ClientPlan => {
    const level = () => (usual === "mixed" ? random.pick(LEVELS) : usual);
    const roams = random.chance(0.3);
    const shuffled = random.shuffled(at);
    const first = focus.clients === undefined ? shuffled[0]! : at[i % at.length]!;
    const others = shuffled.filter((place) => place !== first);
    const near = others.filter((place) => place.datacenter === first.datacenter);
    return {
      host: `10.8.0.${i + 1}`,
      targets: [first, ...(roams ? near : [])].map((place) => place.host),
      levels: { read: level(), write: level() },
      thinkMs: thinkMs * count * random.between(0.5, 1.5),
      pipeline: focus.pipeline ?? pipeline,
      unanswered: random.pick([1, 1, 4]),
      roamChance: roams ? 0.02 : 0,
    };
  });
}
