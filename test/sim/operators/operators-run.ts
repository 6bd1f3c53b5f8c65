/**
 * Simulates an operator who copies and restores disks, changes addresses, steps clocks and lets
 * members fill up, while a client writes. The members are whole nodes that start with `--peers`.
 * After each action, the cluster must survive the failures that its status promises, and recover.
 *
 * The seed chooses the mode and the first action in turn, so consecutive seeds cover all their
 * combinations. After the first round, a second, random action follows.
 */
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import type { ClusterHealth } from "../../../src/health/status.ts";
import type { CommandSet } from "../../../src/server/command-set.ts";
import { Forwarding } from "../../../src/server/shards/forwarding.ts";
import { checkErrors } from "../../../src/sim/checkers/errors.ts";
import type { Problem } from "../../../src/sim/checkers/problem.ts";
import {
  type ClusterFacts,
  type LogLine,
  places,
  SimCluster,
  type SimPlatform,
} from "../../../src/sim/cluster.ts";
import { CALM_PATH, Network } from "../../../src/sim/network.ts";
import type { Random } from "../../../src/sim/random.ts";
import type { Sometimes } from "../../../src/sim/sometimes.ts";
import { World, type WorldOptions } from "../../../src/sim/world.ts";
import { openStrict } from "../../../src/strict/open.ts";
import { Shards } from "../../../src/strict/shards/shards.ts";
import { checkLedger, type LedgerWrite } from "../checkers/ledger.ts";
import { PASSWORD, request, sleep } from "../offline/scene.ts";
import { type Host, restartQuietly } from "../strict/quiet-restarts.ts";
import { TrueTime, textOf } from "../strict/true-time.ts";
import { ACTIONS, type ActionName, REPAIR_SETTLE_MS } from "./actions.ts";
import { bootWithWrongClock } from "./boot-clocks.ts";
import { Ledger } from "./ledger.ts";
import { demandRecovery, hostsOf, type Scene, Violation } from "./scene.ts";
import { checkAvailability, checkData } from "./tolerance.ts";

export const MODES = ["ring", "strict", "shards"] as const;
type Mode = (typeof MODES)[number];

export interface OperatorsRunOptions extends WorldOptions {
  readonly platform: SimPlatform;
  /** The command set of the nodes. It must include the search engine, which shards require. */
  readonly commands: CommandSet;
  /** These replace the choices of the seed. */
  readonly mode?: Mode | undefined;
  readonly actions?: readonly ActionName[] | undefined;
  /** Whether members lose their disks after each action. By default, the seed decides. */
  readonly erases?: boolean;
  /** For negative controls: changes what the members report. */
  readonly distort?: (status: ClusterHealth) => ClusterHealth;
}

export interface OperatorsRunReport {
  readonly problems: readonly Problem[];
  readonly writes: readonly LedgerWrite[];
  /** The log of the members, with the steps of the node "operator". */
  readonly log: readonly LogLine[];
  readonly sometimes: Sometimes;
}

const NAMES = Object.keys(ACTIONS) as ActionName[];
/** The number of consecutive seeds that begin with every action in every mode. */
export const SEEDS_PER_ROUND = NAMES.length * MODES.length;
/** The situations that the first round must reach. */
export const OPERATOR_SITUATIONS: readonly string[] = [
  ...NAMES.flatMap((name) => MODES.map((mode) => `${name} in ${mode}`)),
  ...[0, 1, 2].map((count) => `availability was tested with ${count} stopped`),
  ...[1, 2].map((count) => `data was tested with ${count} erased`),
  "a copy was refused with DUPLICATE_MEMBER",
  "a member returned to an old copy of its disk",
  "the operator ran the command that status printed",
  "a rack of a quiet ring started with a wrong clock",
];

const RUN_MS = 300_000;
/** A report has at most this many wrong reads, because one loss causes many. */
const MOST_READS = 5;
const SETTINGS = {
  password: PASSWORD,
  pingIntervalMs: 300,
  linkTimeoutMs: 900,
  dialTimeoutMs: 500,
  reconnectMaxMs: 500,
  requestTimeoutMs: 1000,
  groupHeartbeatMs: 100,
  groupElectionMs: 500,
  repairIntervalMs: 1000,
  repairSettleMs: REPAIR_SETTLE_MS,
  maxStampAheadMs: REPAIR_SETTLE_MS / 4,
  diskReserveBytes: 4096,
} satisfies Partial<SettingValues>;

export async function runOperators(options: OperatorsRunOptions): Promise<OperatorsRunReport> {
  const number = Number(options.seed);
  const turn = (number + SEEDS_PER_ROUND - 1) % SEEDS_PER_ROUND;
  const action = turn % NAMES.length;
  const mode = options.mode ?? MODES[(action + Math.floor(turn / NAMES.length)) % MODES.length]!;
  const scene = sceneOf(options, mode);
  const { world, cluster, ledger } = scene;
  const first = NAMES[action]!;
  const second = world.random.fork("actions").pick(NAMES);
  const actions = options.actions ?? (number <= SEEDS_PER_ROUND ? [first] : [first, second]);
  let outcome = undefined as { error?: unknown } | undefined;
  operate(scene, actions, mode, options.erases).then(
    () => {
      outcome = {};
    },
    (error: unknown) => {
      outcome = { error };
    },
  );
  await world.until(() => outcome !== undefined, RUN_MS);
  for (const node of [...cluster.nodes, ...scene.copies]) node.end();
  const { error } = outcome ?? { error: new Violation("liveness", "the run did not end") };
  if (error !== undefined && !(error instanceof Violation)) throw error;
  // Members are right to log these actions as errors, so only exceptions and invariants count.
  const facts = { failures: world.failures, log: [], lossExpected: false, clocksAreOff: false };
  const problems = [
    ...(error === undefined ? [] : [error.problem]),
    ...checkLedger(ledger.reads).slice(0, MOST_READS),
    ...checkErrors([], facts),
  ];
  return { problems, writes: ledger.writes, log: cluster.log, sometimes: world.sometimes };
}

async function operate(
  scene: Scene,
  actions: readonly ActionName[],
  mode: Mode,
  erases?: boolean,
): Promise<void> {
  const { cluster, ledger, random } = scene;
  cluster.startAll();
  await demandRecovery(scene);
  await ledger.write(cluster.nodes[0]!, 20);
  let isQuiet = false;
  void sendRequests(scene, random.fork("client"), () => isQuiet);
  for (const name of actions) {
    scene.note(`${name} in ${mode}`, cluster.nodes);
    const { impaired, mend } = await ACTIONS[name](scene);
    if (impaired === undefined) await demandRecovery(scene);
    await checkAvailability(scene, impaired);
    if (erases ?? random.chance(0.4)) await checkData(scene, impaired);
    mend?.();
    await demandRecovery(scene);
  }
  isQuiet = true;
  if (scene.isStrict) await checkTime(scene);
  else await bootWithWrongClock(scene, actions.includes("clocks-back"));
}

/** Checks the strict time after the actions, and after restarts with a wrong clock. */
async function checkTime(scene: Scene): Promise<void> {
  const { nodes } = scene.cluster;
  const random = scene.random.fork("time");
  const time = new TrueTime(scene.world, (words) =>
    request(scene, random.pick(nodes), [words]).then(textOf),
  );
  time.steppedMs = nodes[0]!.clockOffMs;
  const hosts = nodes.map(
    (node): Host => ({
      member: () => node.served?.dispatcher.strict?.group,
      name: node.served!.node.agreeing.links.self,
      stop: () => node.crash("process"),
      start: () => node.start(),
      setClock: (offMs) => node.jumpClock(time.steppedMs + offMs - node.clockOffMs),
    }),
  );
  scene.note("a quiet cluster restarted with a wrong clock");
  const traits = { hasDisks: true, isReplicated: true, refusesWrongClock: true };
  await restartQuietly({ time, random, hosts, ...traits });
  if (time.problems.length > 0) throw new Violation("time", time.problems.join("; "));
  await demandRecovery(scene);
}

/** Writes and reads at random members. */
async function sendRequests(scene: Scene, random: Random, isOver: () => boolean): Promise<void> {
  const { world, cluster, ledger } = scene;
  while (!isOver()) {
    void ledger.write(random.pick(cluster.nodes), 2);
    void ledger.readSome(random.pick(cluster.nodes), 4);
    await sleep(world, random.between(0, 500));
  }
}

function sceneOf(options: OperatorsRunOptions, mode: Mode): Scene {
  const { platform, distort = (status) => status } = options;
  const world = new World({ ...options, seed: `operators/${options.seed}` });
  const random = world.random.fork("operator");
  const path = { ...CALM_PATH, latencyMs: random.pick([0.1, 2]) };
  const network = new Network(world, { path: () => path });
  const cluster = new SimCluster(world, network, platform, factsOf(mode, random, options));
  for (const node of cluster.nodes) node.peers = hostsOf(cluster.nodes);
  return {
    world,
    cluster,
    random,
    ledger: new Ledger(cluster, random.fork("ledger")),
    isStrict: mode !== "ring",
    copies: [],
    statusAt: ({ served }) => served && distort(served.clusterHealth!()),
    note(message, nodes = []) {
      const fields = { hosts: hostsOf(nodes).join(" ") };
      cluster.log.push({ level: "info", node: "operator", atMs: world.nowMs, message, fields });
      world.sometimes.hit(message);
    },
  };
}

function factsOf(mode: Mode, random: Random, options: OperatorsRunOptions): ClusterFacts {
  const { platform, commands } = options;
  const members = mode === "shards" ? 6 : random.pick([3, 3, 3, 5, mode === "ring" ? 6 : 3]);
  const replicas = members === 5 ? 5 : 3;
  return {
    places: places({ dc: members }),
    disks: true,
    areChanging: true,
    cluster: { replicas },
    settings: {
      ...SETTINGS,
      fsync: random.pick(["always", "everysec"] as const),
      groupVoters: replicas,
      strictDatabases: mode === "ring" ? "" : "all",
      strictShards: mode === "shards",
    },
    services(node, disk) {
      const shards = mode === "shards" ? new Shards(node) : undefined;
      return {
        strict: openStrict({ node, disk, shards, ...platform.strict! }),
        ...(shards && { commands }),
        forwarding: (...parts) => new Forwarding(...parts),
      };
    },
  };
}
