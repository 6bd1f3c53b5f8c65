// Measures the processor time of the operations in workloads.ts on a standalone node, in strict
// databases and on a ring, and of the same operations in Valkey. cliffs-report.ts compares them.

import { setTimeout } from "node:timers/promises";
import { addAndDo, findBullMq } from "./bullmq.ts";
import { type Row, sectionOf, WORST, worstFirst } from "./cliffs-report.ts";
import { type BenchOptions, BenchUsageError, type Mode } from "./options.ts";
import { PipelinedClients, ReplyError, SETTLE_MS } from "./pipelined-clients.ts";
import { threadsCpuMicroseconds } from "./process-figures.ts";
import { MissingProgramError, type Processes } from "./processes.ts";
import { untilLatestFormat, withRing } from "./ring-servers.ts";
import { PREPARATION, type Sample, sampleCommands } from "./sample-commands.ts";
import type { BenchSection } from "./section.ts";
import { ask, type Server, startRedis, startRinglet, withReplicatedRedis } from "./servers.ts";
import { leaderFirst, STRICT_RACKS } from "./strict-members.ts";
import { sum } from "./sum.ts";
import { findValkey } from "./valkey-cluster.ts";
import { commandsOf, type Setting, type Workload, workloadsOf } from "./workloads.ts";

/** The processes of Valkey and of Ringlet. Clients connect to the first of each. */
export type Pair = readonly [readonly Server[], readonly Server[]];

const CONNECTIONS = 32;
/** The number of pipelines that a connection sends in one round, by their depth. */
const PIPELINES: Readonly<Record<number, number>> = { 16: 2, 1: 8 };
/** The tags do not repeat, so that a command that removes data always finds some. */
const TAGS = 1_000_000;
/** Every so many workloads run before the measurement, so that V8 compiles the shared code. */
const WARM_UP_STEP = 25;
const JOBS_PER_ROUND = 500;

export async function cliffsBench(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const depths = [16, 1].filter((depth) => options.pipelines.includes(depth));
  if (depths.length === 0) throw new BenchUsageError("cliffs needs 1 or 16 in --pipelines");
  const isWanted = (name: string) => options.commands?.includes(name) ?? true;
  const rows: Row[] = [];
  for (const mode of options.modes) {
    await withPair(processes, mode, async (pair) => {
      const workloads = workloadsOf(await samplesKnownTo(pair[0][0]!)).filter((workload) =>
        commandsOf(workload).some(isWanted),
      );
      if (workloads.length === 0) throw new BenchUsageError("--commands names no data command");
      for (const depth of depths) {
        say(`cliffs: ${mode}, ${workloads.length} operations at pipeline ${depth}`);
        const run = new Run(mode, depth, pair);
        try {
          rows.push(...(await run.measureAll(workloads, options.repetitions)));
        } finally {
          await run.close();
        }
        if (isWanted("BULLMQ")) rows.push(await run.measureBullMq(options.repetitions));
      }
    });
  }
  return sectionOf(rows, CONNECTIONS, options);
}

export async function withPair(
  processes: Processes,
  mode: Mode,
  work: (pair: Pair) => Promise<void>,
): Promise<void> {
  const program = findValkey();
  if (program === undefined)
    throw new MissingProgramError("cliffs needs valkey-server on the PATH");
  if (mode === "standalone") {
    const [valkey, node] = [await startRedis(processes, program), await startRinglet(processes)];
    return work([[valkey], [node]]).finally(() => Promise.all([valkey.stop(), node.stop()]));
  }
  const flags = mode === "strict" ? ["--strict", "all"] : ["--hash-tag", "{}"];
  return withRing(processes, { racks: STRICT_RACKS, level: "dc_quorum", flags }, async (nodes) => {
    await untilLatestFormat(nodes);
    const members = mode === "strict" ? await leaderFirst(nodes) : nodes;
    await withReplicatedRedis(processes, (valkey) => work([valkey, members]), program);
  });
}

async function samplesKnownTo({ port }: Server): Promise<Sample[]> {
  const known: Sample[] = [];
  for (const sample of await sampleCommands()) {
    const info = await ask(port, `COMMAND INFO ${sample.name.replace(" ", "|")}`);
    if (!info.startsWith("*1\r\n$-1")) known.push(sample);
  }
  return known;
}

/** The measurements of one mode at one pipeline depth. */
class Run {
  readonly #mode: Mode;
  readonly #depth: number;
  readonly #pair: Pair;
  /** The connections to each side of the pair, which were opened for `#setting`. */
  #clients: PipelinedClients[] = [];
  #setting: Setting | undefined;

  constructor(mode: Mode, depth: number, pair: Pair) {
    this.#mode = mode;
    this.#depth = depth;
    this.#pair = pair;
  }

  async measureAll(workloads: readonly Workload[], rounds: number): Promise<Row[]> {
    for (let at = 0; at < workloads.length; at += WARM_UP_STEP) {
      await this.#measure(workloads[at]!, 4 * rounds);
    }
    let rows: Row[] = [];
    for (const workload of workloads) rows.push(await this.#measure(workload, rounds));
    // V8 was still compiling during some of the worst rows, and others take their places.
    const repeated = new Set<Workload | undefined>();
    while (repeated.size < 3 * WORST) {
      rows = worstFirst(rows);
      const at = rows.findIndex(({ workload }) => !repeated.has(workload));
      if (at < 0 || at >= WORST) break;
      const workload = rows[at]!.workload!;
      repeated.add(workload);
      rows[at] = await this.#measure(workload, 4 * rounds);
    }
    return rows;
  }

  /** Measures the time per job. As many jobs are in progress as a pipeline has operations. */
  async measureBullMq(rounds: number): Promise<Row> {
    const row = { name: "BullMQ", mode: this.#mode, depth: this.#depth };
    if (this.#mode === "ring") return { ...row, error: "its scripts need a strict database" };
    const bullMq = findBullMq();
    if (bullMq === undefined)
      return { ...row, error: "run npm ci --prefix test/packages/redis-libraries" };
    const times = await lowestTimes(rounds, async (side) => {
      const servers = this.#pair[side]!;
      const used = () => sum(servers.map(({ pid }) => threadsCpuMicroseconds(pid)));
      const before = used();
      await addAndDo(bullMq, servers[0]!, JOBS_PER_ROUND, this.#depth);
      return (used() - before) / JOBS_PER_ROUND;
    });
    return { ...row, times };
  }

  async close(): Promise<void> {
    for (const clients of this.#clients.splice(0)) clients.close();
    await this.#setNotifications('""');
  }

  async #measure(workload: Workload, rounds: number): Promise<Row> {
    if (workload.setting !== this.#setting) await this.#connect(workload.setting);
    const [depth, length] = [this.#depth, PIPELINES[this.#depth]!];
    const planner = this.#clients[0]!;
    const fill = planner.plan({ length: 1, depth: depth * length, tags: TAGS }, workload.fill);
    const calls = planner.plan({ length, depth, tags: TAGS }, workload.calls);
    const row = { name: workload.name, mode: this.#mode, depth, workload };
    try {
      const times = await lowestTimes(rounds, async (side, round) => {
        const clients = this.#clients[side]!;
        if (round === 0 || workload.writes) await clients.run(fill);
        await setTimeout(SETTLE_MS);
        return sum(await clients.measure(this.#pair[side]!, calls));
      });
      return { ...row, times };
    } catch (error) {
      if (error instanceof ReplyError) return { ...row, error: error.message };
      throw error;
    }
  }

  async #connect(setting: Setting): Promise<void> {
    await this.close();
    this.#setting = setting;
    if (setting === "notifications") await this.#setNotifications("KEA");
    for (const [first] of this.#pair) {
      const clients = await PipelinedClients.plain(first!, CONNECTIONS);
      this.#clients.push(clients);
      for (const command of PREPARATION) await clients.sendToAll(...command);
      if (setting !== "tracking") continue;
      await clients.sendToAll("HELLO", "3");
      await clients.sendToAll("CLIENT", "TRACKING", "ON");
    }
  }

  async #setNotifications(classes: string): Promise<void> {
    for (const { name, port } of this.#pair.flat()) {
      const reply = await ask(port, `CONFIG SET notify-keyspace-events ${classes}`);
      if (reply !== "+OK") throw new Error(`${name} refused notify-keyspace-events: ${reply}`);
    }
  }
}

/** Alternates between the sides, and returns the rounds that other work disturbed the least. */
export async function lowestTimes(
  rounds: number,
  measure: (side: number, round: number) => Promise<number>,
): Promise<{ valkey: number; ringlet: number }> {
  const lowest = { valkey: Number.POSITIVE_INFINITY, ringlet: Number.POSITIVE_INFINITY };
  for (let round = 0; round < rounds; round++) {
    lowest.valkey = Math.min(lowest.valkey, await measure(0, round));
    lowest.ringlet = Math.min(lowest.ringlet, await measure(1, round));
  }
  return lowest;
}
