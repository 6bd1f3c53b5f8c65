import type { ConsistencyLevel } from "../../cluster/quorum/levels.ts";
import type { KernelExports } from "../../store/kernel/kernel.ts";
import { checkErrors } from "../checkers/errors.ts";
import type { Problem } from "../checkers/problem.ts";
import { type ClusterFacts, places, SimCluster, type SimPlatform } from "../cluster.ts";
import type { NodeSabotage } from "../cluster-facts.ts";
import type { PathModel } from "../network/pipe.ts";
import { CALM_PATH, Network } from "../network.ts";
import { twoInEachRack } from "../plan.ts";
import type { Sometimes } from "../sometimes.ts";
import { World, type WorldOptions } from "../world.ts";
import { Connection } from "./connection.ts";

export interface RaceOptions extends WorldOptions {
  readonly platform: SimPlatform;
  /** A datacenter's three racks have one member each, or two that split the rack's keys. */
  readonly members: 3 | 6;
  /** Breaks a rule in the members of the ring, for a negative control. */
  readonly sabotage?: NodeSabotage | undefined;
}

export interface RaceReport {
  /** A hash of all events. Identical runs have equal hashes. */
  readonly hash: string;
  readonly events: number;
  readonly virtualMs: number;
  /** The number of operations that were checked. */
  readonly checked: number;
  readonly problems: readonly Problem[];
  readonly sometimes: Sometimes;
}

/** The time after which a run counts as stuck, in simulated ms. */
const RUN_LIMIT_MS = 3_600_000;
/** The delay between datacenters in each direction, in ms. */
export const FAR_MS = 40;
const CLIENT_HOST = "10.8.0.1";
const STANDALONE_HOST = "10.7.0.1";

export class HealthyRing {
  readonly world: World;
  readonly hosts: readonly string[];
  /** The hosts of the second datacenter, if there is one. */
  readonly westHosts: readonly string[];
  /** The typical time that a message between two members takes, in ms. */
  readonly hopMs: number;
  readonly #options: RaceOptions;
  readonly #network: Network;
  readonly #clusters: SimCluster[] = [];
  readonly #problems: Problem[] = [];
  #connections = 0;

  /** `level` is the level of all reads and writes, also for memcached clients. */
  constructor(options: RaceOptions, level: ConsistencyLevel, datacenters: 1 | 2 = 1) {
    this.#options = options;
    this.world = new World(options);
    const random = this.world.random.fork("ring");
    const racks = places(datacenters === 1 ? { east: 3 } : { east: 3, west: 3 });
    const at = options.members === 6 ? twoInEachRack(racks) : racks;
    this.hosts = at.map(({ host }) => host);
    this.westHosts = at.filter(({ datacenter }) => datacenter === "west").map(({ host }) => host);
    const jitterMs = random.pick([0.05, 0.5, 2]);
    const tails = { tailChance: random.pick([0, 0.02, 0.1]), tailMs: 10 };
    this.hopMs = 0.5 + jitterMs;
    // Each direction has its own latency, so that some replicas are regularly behind.
    const paths = new Map<string, PathModel>();
    for (const from of this.hosts) {
      for (const to of this.hosts) {
        const isFar = this.westHosts.includes(from) !== this.westHosts.includes(to);
        const latencyMs = random.pick([0.05, 0.3, 0.3, 2]) + (isFar ? FAR_MS : 0);
        paths.set(`${from} ${to}`, { ...CALM_PATH, ...tails, latencyMs, jitterMs });
      }
    }
    const path = (from: string, to: string) => paths.get(`${from} ${to}`) ?? CALM_PATH;
    this.#network = new Network(this.world, { path });
    const setting = level.toLowerCase() as Lowercase<ConsistencyLevel>;
    const { nodes } = this.#add({
      places: at,
      cluster: { hash: "murmur", hashTag: "{}" },
      settings: { readConsistency: setting, writeConsistency: setting },
      sabotage: options.sabotage,
    });
    const skewMs = random.pick([0, 5, 300, 2000]);
    for (const node of nodes) node.jumpClock(Math.round(random.between(-skewMs, skewMs)));
  }

  /** Adds a standalone node and returns its host. Must be called before run(). */
  addStandalone(loadTypes: () => KernelExports): string {
    const platform = { ...this.#options.platform, takeKernel: loadTypes, releaseKernel: () => {} };
    const place = { ...places({ east: 1 })[0]!, host: STANDALONE_HOST };
    this.#add({ places: [place], settings: {} }, platform);
    return STANDALONE_HOST;
  }

  connect(host: string): Promise<Connection> {
    const process = this.world.process(`client${this.#connections++}`);
    return Connection.open(this.#network.transport(process, CLIENT_HOST), host);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.world.schedule(ms, "client", resolve));
  }

  report(checker: string, text: string): void {
    this.#problems.push({ checker, text, operations: [] });
  }

  /** Starts the nodes and runs `clients`, which resolves to the number of checked operations. */
  async run(clients: () => Promise<number>): Promise<RaceReport> {
    const { world } = this;
    let checked: number | undefined;
    try {
      for (const cluster of this.#clusters) cluster.startAll();
      if (await world.until(() => this.#isReady, RUN_LIMIT_MS)) {
        void clients()
          .catch((error: unknown) => {
            world.failures.push({ process: "a client", error });
            return 0;
          })
          .then((count) => {
            checked = count;
          });
        await world.until(() => checked !== undefined, RUN_LIMIT_MS);
      }
    } finally {
      for (const cluster of this.#clusters) cluster.end();
    }
    if (checked === undefined) this.report("liveness", "the run did not finish");
    const { failures, trace, sometimes, nowMs } = world;
    const log = this.#clusters.flatMap((cluster) => cluster.log);
    const errors = checkErrors([], { failures, log, lossExpected: false, clocksAreOff: false });
    const { hash, events } = trace;
    const problems = [...errors, ...this.#problems];
    return { hash, events, virtualMs: nowMs, checked: checked ?? 0, problems, sometimes };
  }

  get #isReady(): boolean {
    return (
      this.#clusters.every(({ isWhole }) => isWhole) &&
      this.#clusters[0]!.nodes.every(({ served }) => served!.node.store.hasAllTypes)
    );
  }

  #add(facts: ClusterFacts, platform = this.#options.platform): SimCluster {
    const cluster = new SimCluster(this.world, this.#network, platform, {
      ...facts,
      memcached: true,
    });
    this.#clusters.push(cluster);
    return cluster;
  }
}
