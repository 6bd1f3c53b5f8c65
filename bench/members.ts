// Measures what a command costs if its keys are spread over several processes: `--members 2` beside
// a standalone node, and one and two strict shards beside unsharded strict databases.

import { type Cost, membersSection, RING_CASES, STRICT_CASES } from "./members-report.ts";
import type { BenchOptions } from "./options.ts";
import { PipelinedClients, type Plan } from "./pipelined-clients.ts";
import { childrenOf, threadsCpuMicroseconds } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import { evenRacks, ready, untilLatestFormat, withRing } from "./ring-servers.ts";
import { prepare, TAGS, WORKLOADS, type Workload } from "./scaling.ts";
import type { BenchSection } from "./section.ts";
import { ask, type Server, startRinglet } from "./servers.ts";
import { leaderFirst } from "./strict-members.ts";

/** A kind of client on a system. */
interface Case {
  readonly name: string;
  /** All processes of the system. */
  readonly pids: readonly number[];
  readonly clients: PipelinedClients;
  /** The hash tag of all keys. By default, the keys are spread over all slots. */
  readonly tag?: string;
}

const CONNECTIONS = 50;
const DEPTHS = [16, 1];
const RING_COMMANDS = ["SET", "GET", "INCR", "HSET", "EVALSHA", "MULTI of 2 commands"];
const STRICT_COMMANDS = ["SET", "INCR", "EVALSHA"];
const GET: Workload = { name: "GET", operation: ([tag]) => [["GET", `{${tag}}:0`]] };
/** Hash tags in the lower and in the upper half of the slots. */
const [LOW_TAG, HIGH_TAG] = ["b", "a"];
/** The time for which each case runs at the start, and before each pipelined command, in ms. */
const FIRST_WARM_UP_MS = 2000;
const WARM_UP_MS = 1000;
/** The leaders of shards count as settled if they have not changed for this many ms. */
const SETTLE_MS = 2000;

export async function membersBench(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const measure = (commands: readonly string[]) => (cases: readonly Case[]) =>
    measureAll(cases, commands, options, say);
  const ring = await withRingCases(processes, measure(RING_COMMANDS));
  const strict = await withStrictCases(processes, measure(STRICT_COMMANDS));
  return membersSection([...ring, ...strict], CONNECTIONS, options);
}

async function withRingCases<T>(
  processes: Processes,
  work: (cases: readonly Case[]) => Promise<T>,
): Promise<T> {
  const servers: Server[] = [];
  try {
    servers.push(await startRinglet(processes));
    servers.push(
      await startRinglet(processes, "--members 2", ["--members", "2", "--answer-as", "any"]),
    );
    const [standalone, machine] = servers as [Server, Server];
    await ready(machine);
    await untilLatestFormat([machine]);
    const pids = [machine.pid, ...childrenOf(machine.pid)];
    const [alone, cluster, plain] = RING_CASES;
    return await work([
      { name: alone, pids: [standalone.pid], clients: await plainClients(standalone) },
      { name: cluster, pids, clients: await PipelinedClients.cluster(machine, CONNECTIONS) },
      { name: plain, pids, clients: await plainClients(machine) },
    ]);
  } finally {
    for (const server of servers) await server.stop();
  }
}

function withStrictCases<T>(
  processes: Processes,
  work: (cases: readonly Case[]) => Promise<T>,
): Promise<T> {
  const withShards = (shards: number, use: (nodes: readonly Server[]) => Promise<T>) => {
    const flags = ["--strict", "all", "--hash", "slot", "--answer-as", "any"];
    if (shards > 0) flags.push("--strict-shards", "yes");
    const racks = evenRacks(3 * Math.max(shards, 1));
    return withRing(processes, { racks, level: "dc_quorum", flags }, use);
  };
  return withShards(0, (none) =>
    withShards(1, (one) => withShards(2, async (two) => work(await strictCases(none, one, two)))),
  );
}

async function strictCases(
  none: readonly Server[],
  one: readonly Server[],
  two: readonly Server[],
): Promise<Case[]> {
  await untilLatestFormat(none);
  await Promise.all([untilSettled(one[0]!), untilSettled(two[0]!)]);
  const pidsOf = (nodes: readonly Server[]) => nodes.map(({ pid }) => pid);
  const pids = pidsOf(two);
  const clients = await PipelinedClients.cluster(two[0]!, 2 * CONNECTIONS);
  const lowLeader = { port: clients.portOf(LOW_TAG) };
  const [leader] = await leaderFirst(none);
  const [unsharded, oneShard, cluster, plain, atLeader, forwarded] = STRICT_CASES;
  return [
    { name: unsharded, pids: pidsOf(none), clients: await plainClients(leader!) },
    {
      name: oneShard,
      pids: pidsOf(one),
      clients: await PipelinedClients.cluster(one[0]!, CONNECTIONS),
    },
    { name: cluster, pids, clients },
    { name: plain, pids, clients: await plainClients(lowLeader) },
    { name: atLeader, pids, clients: await plainClients(lowLeader), tag: LOW_TAG },
    { name: forwarded, pids, clients: await plainClients(lowLeader), tag: HIGH_TAG },
  ];
}

const plainClients = (server: Pick<Server, "port">) => PipelinedClients.plain(server, CONNECTIONS);

/** Waits until each shard's leadership has moved to its preferred rack. */
async function untilSettled({ port }: Server): Promise<void> {
  for (let before = "", slots = "?"; slots !== before;) {
    before = slots;
    await new Promise((resolve) => setTimeout(resolve, SETTLE_MS));
    slots = await ask(port, "CLUSTER SLOTS");
  }
}

/** Measures the cases alternately, and closes their clients. */
async function measureAll(
  cases: readonly Case[],
  commands: readonly string[],
  options: BenchOptions,
  say: (line: string) => void,
): Promise<Cost[]> {
  const workloads = commands
    .filter((name) => options.commands?.includes(name.split(" ")[0]!) ?? true)
    .map((name) => [...WORKLOADS, GET].find((workload) => workload.name === name)!);
  const costs: Cost[] = [];
  try {
    for (const one of cases) {
      await prepare(one.clients);
      await one.clients.run(planOf(one, WORKLOADS[0]!, DEPTHS[0]!), FIRST_WARM_UP_MS);
    }
    for (const depth of DEPTHS.filter((one) => options.pipelines.includes(one))) {
      for (const workload of workloads) {
        say(`members: ${cases[0]!.name} and others, ${workload.name}, pipeline ${depth}`);
        costs.push(...(await measureInTurns(cases, workload, depth, options)));
      }
    }
    return costs;
  } finally {
    for (const { clients } of cases) clients.close();
  }
}

async function measureInTurns(
  cases: readonly Case[],
  workload: Workload,
  depth: number,
  { repetitions, runMs }: BenchOptions,
): Promise<Cost[]> {
  const plans = cases.map((one) => planOf(one, workload, depth));
  // Pipeline 1 has no goals, and runs code that is already compiled.
  const [warmUpMs, durationMs] =
    depth === 1 ? [WARM_UP_MS / 5, runMs / 6] : [WARM_UP_MS, runMs / 3];
  for (const [at, { clients }] of cases.entries()) await clients.run(plans[at]!, warmUpMs);
  const runs = cases.map((): Run[] => []);
  for (let pass = 0; pass < repetitions; pass++) {
    for (const [at, one] of cases.entries()) runs[at]!.push(await run(one, plans[at]!, durationMs));
  }
  return cases.map(({ name }, at) => {
    const middle = (field: keyof Run) => median(runs[at]!.map((one) => one[field]));
    return {
      name,
      command: workload.name,
      depth,
      cpuUs: middle("cpuUs"),
      busiestUs: middle("busiestUs"),
      perSecond: middle("perSecond"),
    };
  });
}

function planOf({ clients, tag }: Case, workload: Workload, depth: number): Plan {
  const length = Math.ceil(TAGS / depth / clients.size);
  // Only the first pair of braces in a key is its hash tag.
  return clients.plan({ length, depth, tags: TAGS }, (number) =>
    workload.operation([tag === undefined ? number : `${tag}}{${number}`]),
  );
}

type Run = Pick<Cost, "cpuUs" | "busiestUs" | "perSecond">;

async function run({ pids, clients }: Case, plan: Plan, durationMs: number): Promise<Run> {
  const before = pids.map(threadsCpuMicroseconds);
  const startedAt = performance.now();
  const operations = await clients.run(plan, durationMs);
  const perSecond = (1000 * operations) / (performance.now() - startedAt);
  const times = pids.map((pid, i) => (threadsCpuMicroseconds(pid) - before[i]!) / operations);
  return { cpuUs: times.reduce((sum, one) => sum + one), busiestUs: Math.max(...times), perSecond };
}
