// Benchmarks replicated collections on three voters: two separate processes, and one node in this
// process with the clients. Measures the cost of compareAndSet, the failover time when the leader
// is killed, and the catch-up time of a lagging node. Then repeats the write load with logs on
// disk.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineMap, type MapWriter } from "ringlet/collections";
import { createNode, type Node } from "ringlet/node";
import type { BenchOptions } from "./options.ts";
import type { Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import { type BenchSection, type Goal, goalCell } from "./section.ts";
import { ask, freePort, type Server, startRinglet } from "./servers.ts";
import { syncsPerSecond } from "./sync-rate.ts";

const CLIENTS = 64;
/** The number of writes that each client has in flight. */
const PIPELINES = [1, 16];
const GOAL_PER_SECOND = 20_000;
/** Minimum write rate with logs on disk, relative to one fsync per write. */
const GOAL_OVER_SYNCS = 15;
/** How long the disk's fsync rate is measured before each run, in ms. */
const SYNCS_MS = 1000;
/** The number of sequential writes, each alternating with an empty request over the same link. */
const SINGLES = 2000;
/** Maximum latency of a write, relative to an empty request that makes the same round trip. */
const GOAL_OVER_REQUEST = 3;
/**
 * The request kind for Raft groups (REQUEST_KIND in src/cluster/ring-api.ts). An empty request is
 * answered immediately.
 */
const GROUP_REQUEST = 11;
/** How many times the leader is killed. */
const KILLS = 20;
const GOAL_LEADER_MS = 1000;
/** The number of entries that the lagging node has missed. */
const ENTRIES = 100_000;
const GOAL_LATE_MS = 5000;

const counters = defineMap<string, number>({ name: "bench", type: "count@1" });

export async function groupsBench(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const memory = await inMemory(processes, options, say);
  const disk = await onDisk(processes, options, say);
  return {
    goals: [...memory.goals, ...disk.goals],
    tables: [...memory.tables, ...disk.tables],
    notes: [...memory.notes, ...disk.notes],
  };
}

/**
 * Measures writes with all voters' logs on the same disk, relative to that disk's rate of
 * individual fsyncs.
 */
async function onDisk(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
  const voters = await Voters.start(processes, folder);
  try {
    const goals: Goal[] = [];
    const rows: string[][] = [];
    const map = await counters.writer(voters.own);
    for (const pipeline of PIPELINES) {
      say(`groups: on disk, ${CLIENTS} clients, ${pipeline} changes in flight per client`);
      const runs: (Run & { readonly syncs: number })[] = [];
      const repetitions = options.quick ? 1 : options.repetitions;
      for (let run = 0; run < repetitions; run++) {
        const syncs = syncsPerSecond(folder, SYNCS_MS);
        runs.push({ ...(await count(map, pipeline, options.runMs)), syncs });
      }
      const ratio = median(runs.map(({ perSecond, syncs }) => perSecond / syncs));
      const goal: Goal = {
        what: `changes on disk by ${CLIENTS} clients, pipeline ${pipeline}, relative to single syncs`,
        value: ratio.toFixed(1),
        limit: `≥ ${GOAL_OVER_SYNCS}`,
        met: ratio >= GOAL_OVER_SYNCS,
      };
      // The goal applies only to pipelining clients.
      const isPipelined = pipeline > 1;
      if (isPipelined) goals.push(goal);
      rows.push(
        [
          ...[
            pipeline,
            ...(["perSecond", "syncs"] as const).map((of) => median(runs.map((r) => r[of]))),
          ],
          ...[ratio.toFixed(1), isPipelined ? goalCell(goal) : "-"],
          ...(["p50Ms", "p99Ms"] as const).map((of) =>
            median(runs.map((run) => run[of])).toFixed(1),
          ),
        ].map((cell) => (typeof cell === "number" ? cell.toFixed(0) : cell)),
      );
    }
    return {
      goals,
      tables: [
        {
          title: `Changes of a map with logs on disk (--data), ${CLIENTS} clients`,
          columns: [
            "in flight per client",
            "changes/s",
            "single syncs/s",
            "ratio",
            "goal",
            "p50 ms",
            "p99 ms",
          ],
          rows,
        },
      ],
      notes: [
        "On disk: all three voters keep their logs on the disk of the system's temporary directory. Single syncs are writes of 100 B to a file beside them, each followed by fsync, measured before each run.",
      ],
    };
  } finally {
    await voters.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

async function inMemory(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const voters = await Voters.start(processes);
  try {
    const goals: Goal[] = [];
    const note = (goal: Goal): Goal => {
      goals.push(goal);
      return goal;
    };
    const map = await counters.writer(voters.own);
    const rows: string[][] = [];
    for (const pipeline of PIPELINES) {
      say(`groups: ${CLIENTS} clients, ${pipeline} changes in flight per client`);
      const runs: Run[] = [];
      const repetitions = options.quick ? 1 : options.repetitions;
      for (let run = 0; run < repetitions; run++) {
        runs.push(await count(map, pipeline, options.runMs));
      }
      const perSecond = median(runs.map((run) => run.perSecond));
      const goal = note({
        what: `compareAndSet by ${CLIENTS} clients, pipeline ${pipeline}`,

        value: `${(perSecond / 1000).toFixed(1)} k/s`,
        limit: `≥ ${GOAL_PER_SECOND / 1000} k/s`,
        met: perSecond >= GOAL_PER_SECOND,
      });
      const latencies = (["p50Ms", "p99Ms"] as const).map((counter) =>
        median(runs.map((run) => run[counter])).toFixed(2),
      );
      rows.push([String(pipeline), (perSecond / 1000).toFixed(1), goalCell(goal), ...latencies]);
    }
    say("groups: one change at a time");
    const single = await voters.single(map, options.quick ? SINGLES / 10 : SINGLES);
    const ratio = single.changeMs / single.requestMs;
    const overRequest = note({
      what: "p50 of one compareAndSet at a time, relative to a bare request on the same link",
      value: ratio.toFixed(2),
      limit: `≤ ${GOAL_OVER_REQUEST}`,
      met: ratio <= GOAL_OVER_REQUEST,
    });
    say("groups: leaders are killed");
    const kills = await voters.killLeaders(map, options.quick ? 3 : KILLS);
    const slowest = Math.max(...kills);
    const leader = note({
      what: "longest time from the death of a leader to the next change",
      value: `${slowest.toFixed(0)} ms`,
      limit: `≤ ${GOAL_LEADER_MS} ms`,
      met: slowest <= GOAL_LEADER_MS,
    });
    say("groups: an empty node catches up");
    const lateMs = await voters.comeLate(map, options.quick ? ENTRIES / 10 : ENTRIES);
    const late = note({
      what: "catch-up time of an empty node while changes continue",
      value: `${lateMs.toFixed(0)} ms`,
      limit: `≤ ${GOAL_LATE_MS} ms`,
      met: lateMs <= GOAL_LATE_MS,
    });
    return {
      goals,
      tables: [
        {
          title: `Changes of a map on three voters, ${CLIENTS} clients`,
          columns: ["in flight per client", "k/s", "goal", "p50 ms", "p99 ms"],
          rows,
        },
        {
          title: "One change at a time, from a follower",
          columns: ["change p50 ms", "bare request p50 ms", "ratio", "goal"],
          rows: [
            [
              ...[single.changeMs.toFixed(3), single.requestMs.toFixed(3)],
              ...[ratio.toFixed(2), goalCell(overRequest)],
            ],
          ],
        },
        {
          title: "A group when nodes fail",
          columns: ["", "median ms", "slowest ms", "goal"],
          rows: [
            [
              "from the death of the leader to the next change",
              ...[median(kills).toFixed(0), slowest.toFixed(0), goalCell(leader)],
            ],
            [
              `until a node that is ${ENTRIES} changes behind has caught up`,
              ...["-", lateMs.toFixed(0), goalCell(late)],
            ],
          ],
        },
      ],
      notes: [
        `Three nodes in three racks, all on this machine and in memory; the clients are in the process of one of them, which is a follower in all tables after the first. Each change is a compareAndSet of a number under a key that only one client uses. A leader is killed with SIGKILL ${KILLS} times.`,
      ],
    };
  } finally {
    await voters.stop();
  }
}

interface Run {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

async function count(
  map: MapWriter<string, number>,
  pipeline: number,
  runMs: number,
): Promise<Run> {
  const took: number[] = [];
  const began = performance.now();
  const client = async (key: string): Promise<void> => {
    while (performance.now() - began < runMs) {
      const before = performance.now();
      const current = map.get(key);
      const { swapped } = await map.compareAndSet(key, current, (current ?? 0) + 1);
      if (!swapped) throw new Error(`another client has changed ${key}`);
      took.push(performance.now() - before);
    }
  };
  const keys = Array.from({ length: CLIENTS * pipeline }, (_, at) => `k${at}`);
  await Promise.all(keys.map(client));
  const ms = performance.now() - began;
  took.sort((a, b) => a - b);
  const at = (part: number) => took[Math.floor(took.length * part)]!;
  return { perSecond: (took.length / ms) * 1000, p50Ms: at(0.5), p99Ms: at(0.99) };
}

/** Three voters: two child processes that can be killed, and one node in this process. */
class Voters {
  readonly own: Node;
  readonly #processes: Processes;
  readonly #flags: readonly (readonly string[])[];
  readonly #servers: Server[] = [];

  private constructor(own: Node, processes: Processes, flags: readonly (readonly string[])[]) {
    this.own = own;
    this.#processes = processes;
    this.#flags = flags;
  }

  /**
   * Starts the voters. They persist their data in `folder`, or run in memory if it is undefined.
   */
  static async start(processes: Processes, folder?: string): Promise<Voters> {
    const ports = [await freePort(), await freePort(), await freePort()];
    const seeds = ports.map((port, rack) => `127.0.0.1:${port}:r${rack}:dc1:0`);
    const own = await createNode({
      data: folder !== undefined && join(folder, "0"),
      listen: { host: "127.0.0.1", port: 0 },
      cluster: {
        name: "bench",
        datacenter: "dc1",
        rack: "r0",
        tokens: "0",
        seeds,
        listen: { host: "127.0.0.1", port: ports[0]! },
      },
    });
    const flags = [1, 2].map((rack) => [
      ...["--cluster-name", "bench", "--datacenter", "dc1", "--rack", `r${rack}`, "--tokens", "0"],
      ...["--dyn-listen", `127.0.0.1:${ports[rack]}`, "--dyn-seeds", seeds.join(",")],
      ...["--log-level", "error"],
      ...(folder === undefined ? [] : ["--data", join(folder, `${rack}`)]),
    ]);
    const voters = new Voters(own, processes, flags);
    // The group forms once all three voters are running.
    for (const at of [0, 1]) await voters.#start(at, false);
    await own.ready();
    return voters;
  }

  /** Returns the median latency of one write and of an empty request to the leader, in ms. */
  async single(
    map: MapWriter<string, number>,
    times: number,
  ): Promise<{ readonly changeMs: number; readonly requestMs: number }> {
    await this.#lead(0);
    const ring = this.own.served.node.ring!;
    const leader = ring.topology.members.find(({ rack }) => rack === "r1")!;
    const [changes, requests]: [number[], number[]] = [[], []];
    for (let time = 0; time < times; time++) {
      const before = performance.now();
      await ring.request(leader, GROUP_REQUEST, new Uint8Array(0), 1000);
      const between = performance.now();
      await map.compareAndSet("single", time === 0 ? undefined : time - 1, time);
      requests.push(between - before);
      changes.push(performance.now() - between);
    }
    return { changeMs: median(changes), requestMs: median(requests) };
  }

  /**
   * Kills the leader repeatedly, and returns the time from each kill to the next completed write,
   * in ms.
   */
  async killLeaders(map: MapWriter<string, number>, times: number): Promise<number[]> {
    const took: number[] = [];
    for (let time = 0; time < times; time++) {
      const victim = time % 2;
      await this.#lead(victim);
      process.kill(this.#servers[victim]!.pid, "SIGKILL");
      const began = performance.now();
      await map.set("k", time);
      took.push(performance.now() - began);
      await this.#servers[victim]!.stop();
      await this.#start(victim);
    }
    return took;
  }

  /**
   * Returns how long a restarted voter takes to catch up on `changes` writes while new writes
   * continue, in ms.
   */
  async comeLate(map: MapWriter<string, number>, changes: number): Promise<number> {
    await this.#lead(0);
    await this.#servers[1]!.stop();
    for (let made = 0; made < changes; made += 1000) {
      await Promise.all(Array.from({ length: 1000 }, (_, at) => map.set(`late${made + at}`, at)));
    }
    await this.#start(1, false);
    const began = performance.now();
    const wanted = map.version;
    while ((await this.#appliedAt(1)) < wanted) await map.set("k", 0);
    return performance.now() - began;
  }

  async stop(): Promise<void> {
    await this.own.close();
    for (const server of this.#servers) await server.stop();
  }

  async #start(at: number, waits = true): Promise<void> {
    this.#servers[at] = await startRinglet(this.#processes, `voter ${at + 1}`, this.#flags[at]);
    if (!waits) return;
    const { version } = await (await counters.writer(this.own)).set("k", 0);
    while ((await this.#appliedAt(at)) < version || !(await this.#votes(at))) await pause();
  }

  /** Returns true if the restarted node has replaced its killed predecessor as a voter. */
  async #votes(at: number): Promise<boolean> {
    const status = await ask(this.#servers[at]!.port, "RINGLET GROUP STATUS");
    const places = status.split("\r\n").filter((line) => line.startsWith(`dc1/r${at + 1}/0: `));
    return places.length === 1 && places[0]!.includes(": votes");
  }

  /** Transfers leadership to a child process, retrying until it is a voter again. */
  async #lead(at: number): Promise<void> {
    const { port } = this.#servers[at]!;
    while (!(await ask(port, `RINGLET GROUP LEAD dc1/r${at + 1}/0`)).startsWith("+OK")) {
      await pause();
    }
  }

  async #appliedAt(at: number): Promise<number> {
    const status = await ask(this.#servers[at]!.port, "RINGLET GROUP STATUS");
    return Number(/applied: (\d+)/.exec(status)?.[1] ?? 0);
  }
}

const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 10));
