// Simulates large rings. Counts the messages between members under load and while
// idle, and measures how long a new member takes to join.

import type { SimCluster } from "../dist/sim/sim.js";
import type { ByteStream } from "../dist/transport/stream.js";
import type { Transport } from "../dist/transport/transport.js";
import type { BenchOptions } from "./options.ts";
import { slotOf } from "./pipelined-clients.ts";
import { evenRacks } from "./ring-servers.ts";
import type { BenchSection } from "./section.ts";
import { type Simulation, startSimulation } from "./simulation.ts";
import { load } from "./unexported.ts";

type Places = typeof import("../dist/sim/places.js");
type Requests = typeof import("../dist/sim/client/requests.js");
type Replies = typeof import("../dist/sim/client/replies.js");

/** The socket writes of all members to other members. */
interface Traffic {
  writes: number;
  bytes: number;
}

/** A client's connection, with the keys that it increments. */
interface Client {
  readonly host: string;
  readonly keys: readonly string[];
}

const SIZES = [12, 48, 96];
const QUICK_SIZES = [12, 48];
/** Periods of simulated time, in ms. */
const SETTLE_MS = 3000;
const IDLE_MS = 3000;
const GIVE_UP_MS = 600_000;
const CHECK_MS = 100;
const DEPTH = 16;
/** The pipelines that a connection sends in one run. */
const ROUNDS = 2;
const RUNS = 4;
const PLAIN_CONNECTIONS = 48;
const CLUSTER_CONNECTIONS_PER_MEMBER = 4;
const ROWS = [
  "messages per `INCR`, Cluster clients",
  "messages per `INCR`, plain clients with order by key",
  "messages per `INCR`, plain clients",
  "messages per `INCR`, one command at a time",
  "idle messages per member and second",
  "idle kB per member and second",
  "seconds for a new member to join",
];

export async function ringSizeBench(
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const sizes = options.members ?? (options.quick ? QUICK_SIZES : SIZES);
  const results: number[][] = [];
  for (const members of sizes) {
    results.push(await simulate(members, (step) => say(`ring-size: ${members} members, ${step}`)));
  }
  const columns = ["", ...sizes.map((members) => `${members} members`)];
  const text = (value: number) => value.toFixed(value < 1 ? 2 : value < 100 ? 1 : 0);
  const rows = ROWS.map((name, i) => [name, ...results.map((values) => text(values[i]!))]);
  const method = `The simulator runs real members in three racks with \`--hash slot\` at \`DC_QUORUM\`. Its network has a latency of 0.1 to 0.2 ms, and computing takes no time, so the figures do not depend on the machine. A message is one socket write from a member to another. Pipelines have ${DEPTH} commands. Plain clients are ${PLAIN_CONNECTIONS} connections to one member, and Cluster clients have ${CLUSTER_CONNECTIONS_PER_MEMBER} connections for each member. The new member has few keys to copy.`;
  return {
    tables: [{ title: "Large rings in the simulator", columns, rows }],
    notes: [method],
    goals: [],
  };
}

/** Returns a value for each of ROWS. */
async function simulate(members: number, say: (step: string) => void): Promise<number[]> {
  const { PEER_PORT } = await load<Places>("sim/places.js");
  const traffic = { writes: 0, bytes: 0 };
  const places = evenRacks(members).flatMap((tokens, rack) =>
    tokens.map((token, i) => ({
      host: `10.${rack}.${i >> 7}.${(i & 127) + 1}`,
      datacenter: "dc1",
      rack: `r${rack + 1}`,
      tokens: token,
    })),
  );
  const simulation = await startSimulation("1", {
    places,
    cluster: { hash: "slot", hashTag: "{}" },
    settings: { answerAs: "any", readConsistency: "dc_quorum", writeConsistency: "dc_quorum" },
    sabotage: { transport: (transport) => counting(transport, PEER_PORT, traffic) },
  });
  const { world, cluster } = simulation;
  const during = async (work: () => Promise<unknown>): Promise<Traffic & { ms: number }> => {
    const [{ writes, bytes }, from] = [traffic, world.nowMs];
    await work();
    return {
      writes: traffic.writes - writes,
      bytes: traffic.bytes - bytes,
      ms: world.nowMs - from,
    };
  };
  try {
    say("starting");
    await untilWhole(cluster, members);
    await world.advance(SETTLE_MS);
    say("idle");
    const idle = await during(() => world.advance(IDLE_MS));
    const perCommand = async (clients: readonly Client[], depth: number, order?: "key") => {
      const run = await connect(simulation, clients, depth, order);
      // The first run lets the executors take their claims.
      await run();
      // Members send heartbeats in bursts, and the run with the fewest writes falls between them.
      const writes: number[] = [];
      while (writes.length < RUNS) writes.push((await during(run)).writes);
      const commands = clients.reduce((sum, { keys }) => sum + keys.length, 0);
      return Math.min(...writes) / commands;
    };
    say("commands");
    const plain = plainClients(cluster);
    const messages = [
      await perCommand(await clusterClients(simulation), DEPTH),
      await perCommand(plain, DEPTH, "key"),
      await perCommand(plain, DEPTH),
      await perCommand(plain.slice(0, 1), 1),
    ];
    say("joining");
    cluster.join({ ...places[0]!, host: "10.9.0.1", tokens: "" });
    const join = await during(() => untilWhole(cluster, members + 1));
    const memberSeconds = (members * IDLE_MS) / 1000;
    const idleRates = [idle.writes / memberSeconds, idle.bytes / 1000 / memberSeconds];
    return [...messages, ...idleRates, join.ms / 1000];
  } finally {
    cluster.end();
  }
}

/** Waits until the ring has `members` members, and each of them can read from all others. */
async function untilWhole(cluster: SimCluster, members: number): Promise<void> {
  const { world } = cluster;
  const from = world.nowMs;
  while (cluster.document?.members.length !== members || !cluster.isWhole) {
    if (world.failures.length > 0) throw world.failures[0]!.error;
    if (world.nowMs - from > GIVE_UP_MS) throw new Error(`${members} members did not form a ring`);
    await world.advance(CHECK_MS);
  }
}

/** Counts the writes to the connections that a member opens, and to those it accepts on `port`. */
function counting(transport: Transport, port: number, traffic: Traffic): Transport {
  const counted = (stream: ByteStream): ByteStream => {
    const write = stream.write.bind(stream);
    stream.write = (bytes) => {
      traffic.writes++;
      traffic.bytes += bytes.length;
      return write(bytes);
    };
    return stream;
  };
  return {
    dial: async (address, timeoutMs) => counted(await transport.dial(address, timeoutMs)),
    listen: (address, accept) =>
      transport.listen(address, (stream) =>
        accept(address.port === port ? counted(stream) : stream),
      ),
  };
}

function plainClients({ nodes }: SimCluster): Client[] {
  return Array.from({ length: PLAIN_CONNECTIONS }, (_, client) => ({
    host: nodes.at(-1)!.host,
    keys: Array.from({ length: DEPTH * ROUNDS }, (_, i) => `plain:${client}:${i}`),
  }));
}

/** Gives each member connections whose keys are in the slots that CLUSTER SLOTS assigns to it. */
async function clusterClients(simulation: Simulation): Promise<Client[]> {
  const send = await open(simulation, simulation.cluster.nodes[0]!.host);
  const [reply] = await finish(simulation, send([["CLUSTER", "SLOTS"]]));
  const ranges = reply as [first: number, last: number, owner: [host: string]][];
  const keysOf = new Map(ranges.map(([, , [host]]) => [host, [] as string[]]));
  const length = DEPTH * ROUNDS;
  for (let n = 0, missing = keysOf.size; missing > 0; n++) {
    const slot = slotOf(`${n}`);
    const [, , [host]] = ranges.find(([first, last]) => first <= slot && slot <= last)!;
    if (keysOf.get(host)!.push(`${n}`) === CLUSTER_CONNECTIONS_PER_MEMBER * length) missing--;
  }
  return [...keysOf].flatMap(([host, keys]) =>
    Array.from({ length: CLUSTER_CONNECTIONS_PER_MEMBER }, (_, i) => ({
      host,
      keys: keys.slice(i * length, (i + 1) * length),
    })),
  );
}

/** Connects the clients, and returns a function that increments all their keys once. */
async function connect(
  simulation: Simulation,
  clients: readonly Client[],
  depth: number,
  order: "key" | undefined,
): Promise<() => Promise<unknown>> {
  const senders: Send[] = [];
  for (const { host } of clients) senders.push(await open(simulation, host));
  if (order !== undefined) {
    const command = ["RINGLET", "PIPELINE-ORDER", order];
    await finish(simulation, Promise.all(senders.map((send) => send([command]))));
  }
  const increment = async ({ keys }: Client, client: number) => {
    for (let at = 0; at < keys.length; at += depth) {
      await senders[client]!(keys.slice(at, at + depth).map((key) => ["INCR", key]));
    }
  };
  return () => finish(simulation, Promise.all(clients.map(increment)));
}

/** Sends a pipeline and resolves to its replies. Rejects if one of them is an error. */
type Send = (commands: readonly (readonly string[])[]) => Promise<unknown[]>;

async function open(simulation: Simulation, host: string): Promise<Send> {
  const { CLIENT_PORT } = await load<Places>("sim/places.js");
  const { encodeCommands } = await load<Requests>("sim/client/requests.js");
  const { ReplyReader, isError } = await load<Replies>("sim/client/replies.js");
  const dialling = simulation.clients.dial({ host, port: CLIENT_PORT }, GIVE_UP_MS);
  const stream = await finish(simulation, dialling);
  const reader = new ReplyReader();
  const waiting: { resolve(reply: unknown): void; reject(error: Error): void }[] = [];
  const received = (bytes: Uint8Array) => {
    reader.push(bytes);
    for (let reply = reader.next(); reply !== undefined; reply = reader.next()) {
      if (isError(reply)) waiting.shift()!.reject(new Error(reply.error));
      else waiting.shift()!.resolve(reply);
    }
  };
  stream.start({ received, ended() {}, drained() {}, closed() {} });
  return (commands) => {
    stream.write(encodeCommands(commands));
    return Promise.all(
      commands.map(() => new Promise((resolve, reject) => waiting.push({ resolve, reject }))),
    );
  };
}

/** Advances the simulated time until `work` has settled. */
async function finish<T>({ world }: Simulation, work: Promise<T>): Promise<T> {
  let isSettled = false;
  const settle = () => {
    isSettled = true;
  };
  work.then(settle, settle);
  if (!(await world.until(() => isSettled, GIVE_UP_MS))) throw new Error("a client got no reply");
  return work;
}
