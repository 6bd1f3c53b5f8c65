// Measures how the processor time of a command changes as a ring grows, for each kind of client,
// beside a Valkey Cluster with the same number of processes.

import { createHash } from "node:crypto";
import type { BenchOptions } from "./options.ts";
import { PipelinedClients, type Words } from "./pipelined-clients.ts";
import type { Processes } from "./processes.ts";
import { LIMITER } from "./programs.ts";
import { evenRacks, untilLatestFormat, withRing, withSlotRing } from "./ring-servers.ts";
import { type Cell, type ClientKind, scalingSection } from "./scaling-report.ts";
import type { BenchSection } from "./section.ts";
import { type Server, untilReply } from "./servers.ts";
import { sum } from "./sum.ts";
import { findValkey, withValkeyCluster } from "./valkey-cluster.ts";

export interface Workload {
  readonly name: string;
  /** Returns one operation. `tags` has four hash tags, which are equal for Cluster clients. */
  operation(tags: readonly string[]): readonly Words[];
  /** Runs with `notify-keyspace-events KEA`, and without subscribers. */
  readonly notifies?: true;
  readonly isNotInValkey?: true;
}

/** Servers and the kinds of clients that are measured on them. */
interface System {
  readonly servers: readonly Server[];
  readonly kinds: readonly ClientKind[];
}

const SIZES = [3, 6, 12];
export const TAGS = 10_000;
const PLAIN_CONNECTIONS = 48;
const CLUSTER_CONNECTIONS_PER_MEMBER = 16;
const DEPTHS = [16, 1];
/** The time for which a ring runs all workloads before it is measured, in ms for each member. */
const WARM_UP_MS = 1600;
const DIGEST = createHash("sha1").update(LIMITER).digest("hex");

const SET: Workload = { name: "SET", operation: ([tag]) => [["SET", `{${tag}}:0`, "xxx"]] };
export const WORKLOADS: readonly Workload[] = [
  SET,
  { name: "INCR", operation: ([tag]) => [["INCR", `{${tag}}:counter`]] },
  { name: "HSET", operation: ([tag]) => [["HSET", `{${tag}}:hash`, "field", "xxx"]] },
  {
    name: "MGET of 4 keys",
    operation: (tags) => [["MGET", ...tags.map((tag, i) => `{${tag}}:${i}`)]],
  },
  {
    name: "EVALSHA",
    operation: ([tag]) => [["EVALSHA", DIGEST, "1", `{${tag}}:limit`, "1", "60"]],
  },
  {
    name: "JSON.SET",
    operation: ([tag]) => [["JSON.SET", `{${tag}}:json`, "$", '{"name":"xxx","visits":1}']],
    isNotInValkey: true,
  },
  {
    name: "MULTI of 2 commands",
    operation: ([tag]) => {
      const key = `{${tag}}:window`;
      return [["MULTI"], ["INCR", key], ["EXPIRE", key, "60"], ["EXEC"]];
    },
  },
  { name: "GET with notifications", operation: ([tag]) => [["GET", `{${tag}}:0`]], notifies: true },
];

export async function scalingBench(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const valkey = findValkey();
  const cells: Cell[] = [];
  const units = new Map<number, number>();
  const measure = async (system: System) => {
    cells.push(...(await measureSystem(system, options, say)));
  };
  for (const members of options.members ?? SIZES) {
    await withSlotRing(processes, members, async (servers) => {
      await untilLatestFormat(servers);
      await measure({ servers, kinds: ["plain", "key", "cluster"] });
    });
    if (options.baseline !== undefined) {
      say("scaling: the baseline");
      units.set(members, await measureUnit(processes, options.baseline, options));
    }
    if (valkey === undefined) continue;
    await withValkeyCluster(processes, valkey, members, (servers) =>
      measure({ servers, kinds: ["valkey"] }),
    );
  }
  return scalingSection({ cells, units, hasValkey: !!valkey });
}

/** Pipeline 1 has no goals and runs last, so it gets fewer passes. */
const passesOf = ({ repetitions }: BenchOptions, depth: number): number =>
  depth === 1 ? Math.ceil(repetitions / 2) : repetitions;

async function measureSystem(
  { servers, kinds }: System,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<Cell[]> {
  const members = servers.length;
  const isValkey = kinds.includes("valkey");
  const workloads = WORKLOADS.filter(
    ({ name, isNotInValkey }) =>
      !(isValkey && isNotInValkey) && (options.commands?.includes(name.split(" ")[0]!) ?? true),
  );
  const depths = DEPTHS.filter((depth) => options.pipelines.includes(depth));
  const runMs = options.runMs / (isValkey ? 10 : 4);
  const clientsOf = new Map<ClientKind, PipelinedClients>();
  try {
    for (const kind of kinds) clientsOf.set(kind, await connect(servers, kind));
    await prepare(clientsOf.get(kinds.at(-1)!)!);
    const run = (kind: ClientKind, workload: Workload, depth: number, durationMs: number) =>
      measureWorkload(servers, clientsOf.get(kind)!, { kind, workload, depth, durationMs });
    for (const kind of isValkey ? [] : kinds) {
      say(`scaling: ${members} members, warming up ${kind} clients`);
      const durationMs = (WARM_UP_MS * members) / kinds.length / WORKLOADS.length;
      for (const workload of workloads) await run(kind, workload, DEPTHS[0]!, durationMs);
    }
    const cells: Cell[] = [];
    for (const depth of depths) {
      say(`scaling: ${members} ${isValkey ? "Valkey servers" : "members"}, pipeline ${depth}`);
      const cases = workloads.flatMap((workload) => kinds.map((kind) => ({ workload, kind })));
      const lowest: number[][] = [];
      // The passes alternate between all cases, so that the later ones run compiled code.
      for (let pass = 0; pass < passesOf(options, depth); pass++) {
        for (const [at, { workload, kind }] of cases.entries()) {
          const times = await run(kind, workload, depth, runMs);
          if (pass === 0 || sum(times) < sum(lowest[at]!)) lowest[at] = times;
        }
      }
      for (const [at, { workload, kind }] of cases.entries()) {
        const cpuUs = sum(lowest[at]!);
        const busiest = Math.max(...lowest[at]!) / cpuUs;
        cells.push({ command: workload.name, kind, members, depth, cpuUs, busiest });
      }
    }
    return cells;
  } finally {
    for (const clients of clientsOf.values()) clients.close();
  }
}

async function connect(servers: readonly Server[], kind: ClientKind): Promise<PipelinedClients> {
  if (isCluster(kind)) {
    return PipelinedClients.cluster(servers[0]!, CLUSTER_CONNECTIONS_PER_MEMBER * servers.length);
  }
  const clients = await PipelinedClients.plain(servers.at(-1)!, PLAIN_CONNECTIONS);
  if (kind === "key") await clients.sendToAll("RINGLET", "PIPELINE-ORDER", "key");
  return clients;
}

const isCluster = (kind: ClientKind): boolean => kind === "cluster" || kind === "valkey";

/** Loads the script, and writes the strings that GET and MGET read. */
export async function prepare(clients: PipelinedClients): Promise<void> {
  await clients.sendToAll("SCRIPT", "LOAD", LIMITER);
  const fill = (tag: string) => [
    ["MSET", ...[0, 1, 2, 3].flatMap((i) => [`{${tag}}:${i}`, "xxx"])],
  ];
  await clients.run(clients.plan({ length: 1, depth: 256, tags: TAGS }, fill));
}

interface Run {
  readonly kind: ClientKind;
  readonly workload: Workload;
  readonly depth: number;
  readonly durationMs: number;
}

/** Returns the processor time of each server per operation, in µs. */
async function measureWorkload(
  servers: readonly Server[],
  clients: PipelinedClients,
  { kind, workload, depth, durationMs }: Run,
): Promise<number[]> {
  const other = (tag: string) => (isCluster(kind) ? tag : `${Math.floor(Math.random() * TAGS)}`);
  const length = Math.ceil(TAGS / depth / clients.size);
  const plan = clients.plan({ length, depth, tags: TAGS }, (tag) =>
    workload.operation([tag, other(tag), other(tag), other(tag)]),
  );
  if (workload.notifies) await setNotifications(servers, "KEA");
  // A short first run absorbs the change of load.
  await clients.run(plan, durationMs / 5);
  const times = await clients.measure(servers, plan, durationMs);
  if (workload.notifies) await setNotifications(servers, '""');
  return times;
}

async function setNotifications(servers: readonly Server[], events: string): Promise<void> {
  for (const server of servers) {
    await untilReply(server, `CONFIG SET notify-keyspace-events ${events}`, /^\+OK/);
  }
}

/** Measures the unit of the goals: SET from plain clients on a ring of three of another tree. */
function measureUnit(processes: Processes, tree: string, { runMs }: BenchOptions): Promise<number> {
  const shape = { racks: evenRacks(3), level: "dc_quorum", tree };
  return withRing(processes, shape, async (servers) => {
    const clients = await connect(servers, "plain");
    try {
      const run = { kind: "plain", workload: SET, depth: 16, durationMs: runMs / 4 } as const;
      const times: number[] = [];
      while (times.length < 8) times.push(sum(await measureWorkload(servers, clients, run)));
      return Math.min(...times);
    } finally {
      clients.close();
    }
  });
}
