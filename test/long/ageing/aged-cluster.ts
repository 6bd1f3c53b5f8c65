/** A simulated cluster under a steady load, which measures its memory, disk and work. */
import { expect } from "vitest";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { nodeCommands } from "../../../src/runtime/node/all-commands.ts";
import { loadLua } from "../../../src/runtime/node/wasm/lua.ts";
import { Forwarding } from "../../../src/server/shards/forwarding.ts";
import { isError } from "../../../src/sim/client/replies.ts";
import { places, SimCluster, type SimNode } from "../../../src/sim/cluster.ts";
import { CALM_PATH, Network } from "../../../src/sim/network.ts";
import { Connection } from "../../../src/sim/races/connection.ts";
import { World } from "../../../src/sim/world.ts";
import { openStrict } from "../../../src/strict/open.ts";
import { Shards } from "../../../src/strict/shards/shards.ts";
import { SEED } from "../../seed.ts";
import { platformUnderTest } from "../../unit/sim/platform.ts";
import { settle } from "../../unit/sim/settle.ts";
import { meteredKernel, reachableBytes, takeHostSteps, takeKernelSteps } from "./meters.ts";
import { type Command, FIRST_ROUND, type Workload } from "./workloads.ts";

export interface Mode {
  /** The number of members in each datacenter. */
  readonly members: Readonly<Record<string, number>>;
  readonly settings?: Partial<SettingValues>;
  /** The number of periods that a sample spans. The default is 1. */
  readonly samplePeriods?: 1 | 2;
}

export interface Sample {
  /** The highest `used_memory`, `allocator_active` and size of the files of any member, in bytes. */
  readonly memory: number;
  readonly pages: number;
  readonly disk: number;
  /** The JavaScript memory of the whole process at the end of the sample, in bytes. */
  readonly heap: number;
  readonly buffers: number;
  /** The work of all members per command, including background work. `traffic` is in bytes. */
  readonly kernelSteps: number;
  readonly hostSteps: number;
  readonly traffic: number;
}

/** A sample is longer than the life of a tombstone, and than the time between two rewrites. */
const TICKS_PER_PERIOD = 16;
const TICK_MS = 500;
/**
 * Comparisons between replicas start only this long before the end of a tick. Earlier, they could
 * fall between two members' sweeps of the same expired keys. Such a comparison costs much more than
 * others, so the work in a sample would depend on chance.
 */
const REPAIR_WINDOW_MS = 200;
const ROUNDS_PER_TICK = 15;
const WAIT_MS = 60_000;
/** The time that members get to elect a leader, or to agree on their formats. */
const CALM_MS = 5000;

/** Shortens the retention times and lowers the thresholds, so that a run passes them many times. */
const SETTINGS = {
  repairIntervalMs: 1000,
  repairSettleMs: 4000,
  maxStampAheadMs: 1000,
  rewriteMinBytes: 128 * 1024,
  diskReserveBytes: 4096,
  readConsistency: "dc_quorum",
  writeConsistency: "dc_quorum",
} satisfies Partial<SettingValues>;

const ringKernel = meteredKernel("kernel");
const typesKernel = meteredKernel("types");

export class AgedCluster {
  readonly #world = new World({ seed: `ageing/${SEED}`, settle });
  readonly #network = new Network(this.#world, { path: () => CALM_PATH });
  readonly #transport = this.#network.transport(this.#world.process("client"), "10.8.0.1");
  readonly #cluster: SimCluster;
  readonly #workloads: readonly Workload[];
  /** One connection to each running member. */
  readonly #clients = new Map<SimNode, Connection>();
  #round = FIRST_ROUND;
  #commands = 0;
  #traffic = 0;

  constructor({ members, settings }: Mode, workloads: readonly Workload[]) {
    this.#workloads = workloads;
    this.#network.traceBytes = (_, { length }) => {
      this.#traffic += length;
    };
    const at = places(members);
    const takeKernel = at.length === 1 ? typesKernel : ringKernel;
    const platform = { ...platformUnderTest(), takeKernel, releaseKernel() {} };
    this.#cluster = new SimCluster(this.#world, this.#network, platform, {
      places: at,
      disks: true,
      areChanging: at.length > 1,
      memcached: true,
      settings: { ...SETTINGS, ...settings },
      services(node, disk) {
        const shards = settings?.strictShards ? new Shards(node) : undefined;
        return {
          strict: openStrict({ node, disk, shards, makeKernel: typesKernel, lua: loadLua }),
          ...(shards && { commands: nodeCommands }),
          forwarding: (...parts) => new Forwarding(...parts),
        };
      },
    });
    if (!settings?.strictShards) return;
    for (const node of this.#cluster.nodes) node.peers = at.map(({ host }) => host);
  }

  async start(): Promise<void> {
    await this.startStopped();
    const commands = this.#workloads.flatMap(({ setUp }) => (setUp ? [setUp] : []));
    await this.#wait(this.#send(0, commands));
  }

  async startStopped(): Promise<void> {
    const stopped = this.#cluster.nodes.filter(({ isRunning }) => !isRunning);
    for (const node of stopped) node.start();
    expect(await this.#world.until(() => this.#cluster.isWhole, WAIT_MS)).toBe(true);
    await this.#world.advance(CALM_MS);
    for (const node of stopped) {
      this.#clients.set(node, await this.#wait(Connection.open(this.#transport, node.host)));
    }
  }

  async killMember(): Promise<void> {
    const node = this.#cluster.nodes.at(-1)!;
    node.crash("process");
    this.#clients.delete(node);
    await this.#world.advance(CALM_MS);
  }

  async run(periods: number): Promise<void> {
    for (let tick = 0; tick < periods * TICKS_PER_PERIOD; tick++) await this.#tick();
  }

  /** Runs the load for some periods, and returns one sample of them. */
  async measure(periods: number): Promise<Sample> {
    takeKernelSteps();
    await takeHostSteps();
    this.#commands = 0;
    this.#traffic = 0;
    const peak = { memory: 0, pages: 0, disk: 0 };
    for (let tick = 0; tick < periods * TICKS_PER_PERIOD; tick++) {
      await this.#tick(async () => {
        for (const client of this.#clients.values()) {
          const info = String(await client.ask("INFO", "memory"));
          peak.memory = Math.max(peak.memory, fieldOf(info, "used_memory"));
          peak.pages = Math.max(peak.pages, fieldOf(info, "allocator_active"));
        }
      });
      // By the end of a tick, a rewrite has removed the files that it replaces.
      for (const { disk } of this.#clients.keys()) peak.disk = Math.max(peak.disk, disk!.usedBytes);
    }
    const perCommand = (total: number) => Math.round(total / this.#commands);
    return {
      ...peak,
      kernelSteps: perCommand(takeKernelSteps()),
      hostSteps: perCommand(await takeHostSteps()),
      traffic: perCommand(this.#traffic),
      ...reachableBytes(),
    };
  }

  end(): void {
    this.#cluster.end();
  }

  async #tick(afterCommands?: () => Promise<void>): Promise<void> {
    const endMs = this.#world.nowMs + TICK_MS;
    const rounds = Array.from({ length: ROUNDS_PER_TICK }, () => this.#round++);
    this.#setRepairInterval(0);
    // The first two members stay up, so each workload uses the same member throughout.
    const sent = this.#workloads.map(({ round }, i) => this.#send(i % 2, rounds.flatMap(round)));
    await this.#wait(Promise.all(sent).then(afterCommands));
    expect(this.#world.nowMs, "the cluster keeps up with the load").toBeLessThan(endMs + CALM_MS);
    await this.#world.advance(Math.max(0, endMs - REPAIR_WINDOW_MS - this.#world.nowMs));
    this.#setRepairInterval(SETTINGS.repairIntervalMs);
    await this.#world.advance(Math.max(0, endMs - this.#world.nowMs));
  }

  #setRepairInterval(ms: number): void {
    for (const { served } of this.#clients.keys())
      served!.node.settings.set("repairIntervalMs", ms);
  }

  async #send(member: number, commands: readonly Command[]): Promise<void> {
    const client = [...this.#clients.values()][member % this.#clients.size]!;
    const replies = await client.pipeline(commands.map((command) => command.map(String)));
    expect(replies.find(isError)).toBeUndefined();
    this.#commands += commands.length;
  }

  /** Advances the time until a promise has settled. */
  async #wait<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    const done = () => {
      isSettled = true;
    };
    promise.then(done, done);
    await this.#world.until(() => isSettled, WAIT_MS);
    expect({ isSettled, failures: this.#world.failures }).toEqual({
      isSettled: true,
      failures: [],
    });
    return promise;
  }
}

const fieldOf = (info: string, name: string): number =>
  Number(new RegExp(`^${name}:(\\d+)`, "m").exec(info)![1]);
