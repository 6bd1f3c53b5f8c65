// Starts rings for the benchmarks, as `ringlet serve` processes on 127.0.0.1.

import { createHash } from "node:crypto";
import type { Processes } from "./processes.ts";
import { KEYS } from "./redis-benchmark.ts";
import {
  ask,
  freePort,
  open,
  type Server,
  type ServerProcess,
  startRinglet,
  untilReply,
} from "./servers.ts";

export interface RingShape {
  /** The tokens of each node of each rack; all racks are in one datacenter. */
  readonly racks: readonly (readonly string[])[];
  /** The consistency level for reads and writes, as spelled in the flags. */
  readonly level: string;
  /** The highest link framing version. Defaults to 2. */
  readonly framing?: 1 | 2;
  /** Additional flags for every node. */
  readonly flags?: readonly string[];
  /** Returns additional flags for one node, counted from 0. */
  readonly flagsOf?: (node: number) => readonly string[];
  /** Returns the data folder of a node, counted from 0. If omitted, the nodes run in memory. */
  readonly dataOf?: (node: number) => string;
  /** Starts a relay to the peer port of a node, and returns the port that the node advertises. */
  readonly relayOf?: (node: number, port: number) => Promise<number>;
  /** The built checkout that the nodes run. Defaults to this one. */
  readonly tree?: string;
}

/** Timeouts for all nodes to serve reads and for replicas to converge, in ms. */
const READY_MS = 20_000;
const EQUAL_MS = 10_000;
/**
 * The interval between digest comparisons, in ms. Digests of many keys are slow, and lagging
 * replicas need time to catch up.
 */
const DIGEST_MS = 500;

/**
 * Starts the nodes, waits until all are ready, runs `work` with the nodes in rack order, and stops
 * them. `startAgain` restarts a node whose process has exited, and replaces it in `nodes`.
 */
export async function withRing<T>(
  processes: Processes,
  shape: RingShape,
  work: (
    nodes: readonly ServerProcess[],
    startAgain: (node: number) => Promise<Server>,
  ) => Promise<T>,
): Promise<T> {
  const members = await Promise.all(
    shape.racks.flatMap((tokens, rack) =>
      tokens.map(async (token) => ({ rack: `r${rack + 1}`, token, port: await freePort() })),
    ),
  );
  const advertised = await Promise.all(
    members.map(async ({ port }, i) => `127.0.0.1:${(await shape.relayOf?.(i, port)) ?? port}`),
  );
  const seeds = members.map(({ rack, token }, i) => `${advertised[i]}:${rack}:dc1:${token}`);
  const nodes: ServerProcess[] = [];
  const start = async (i: number): Promise<Server> => {
    const { rack, token, port } = members[i]!;
    const flags = [
      ...["--cluster-name", "bench", "--datacenter", "dc1", "--rack", rack, "--tokens", token],
      ...["--dyn-listen", `127.0.0.1:${port}`],
      ...(shape.relayOf === undefined ? [] : ["--dyn-advertise", advertised[i]!]),
      ...["--dyn-seeds", seeds.join(",")],
      // Nodes start and stop one at a time, so warnings about unreachable peers are expected.
      ...["--log-level", "error"],
      ...["--read-consistency", shape.level, "--write-consistency", shape.level],
      ...["--link-framing", String(shape.framing ?? 2)],
      ...(shape.flags ?? []),
      ...(shape.flagsOf?.(i) ?? []),
      ...(shape.dataOf === undefined ? [] : ["--data", shape.dataOf(i)]),
    ];
    const node = await startRinglet(processes, `node ${i + 1}`, flags, shape.tree);
    nodes[i] = node;
    return node;
  };
  try {
    for (const i of members.keys()) await start(i);
    for (const node of nodes) await ready(node);
    if (shape.framing === 1) for (const node of nodes) await reached(node, nodes.length - 1);
    return await work(nodes, start);
  } finally {
    for (const node of nodes) await node.stop();
  }
}

/** Returns the tokens of three racks, which divide the slots evenly among their members. */
export function evenRacks(members: number): string[][] {
  const length = members / 3;
  const tokens = Array.from(
    { length },
    (_, i) => `${Math.floor((i * 2 ** 14) / length) * 2 ** 18}`,
  );
  return [tokens, tokens, tokens];
}

/** Like withRing(), for three racks at DC_QUORUM that place keys by slot. */
export function withSlotRing<T>(
  processes: Processes,
  members: number,
  work: (nodes: readonly Server[]) => Promise<T>,
): Promise<T> {
  const flags = ["--hash", "slot", "--hash-tag", "{}", "--answer-as", "any"];
  return withRing(processes, { racks: evenRacks(members), level: "dc_quorum", flags }, work);
}

/** Waits until every node accepts a command of the newest ring format and log version. */
export async function untilLatestFormat(nodes: readonly Server[]): Promise<void> {
  for (const node of nodes) await untilReply(node, "MDUMP key", /^\*/);
}

/** Returns true if the replicas hold the same data, giving lagging replicas time to catch up. */
export async function areEqual(
  nodes: readonly Server[],
  digestOf: (node: Server) => Promise<string> = ringletDigest,
): Promise<boolean> {
  const until = performance.now() + EQUAL_MS;
  for (;;) {
    const digests = await Promise.all(nodes.map(digestOf));
    if (digests.every((digest) => digest === digests[0])) return true;
    if (performance.now() > until) return false;
    await pause(DIGEST_MS);
  }
}

async function ringletDigest({ port }: Server): Promise<string> {
  const digest = await ask(port, "RINGLET DIGEST");
  if (digest.startsWith("-")) throw new Error(`RINGLET DIGEST answered ${digest}`);
  return digest;
}

/**
 * Returns a digest of a node's local replies to a GET of every key. The digest does not depend on
 * stamps.
 */
export async function valuesDigest({ name, port }: Server): Promise<string> {
  const socket = await open(port);
  const hash = createHash("sha256");
  let tail = "";
  try {
    await new Promise<void>((resolve, reject) => {
      socket.on("error", reject);
      socket.on("close", () => reject(new Error(`${name} closed the connection`)));
      socket.on("data", (bytes: Buffer) => {
        hash.update(bytes);
        tail = (tail + bytes.toString("latin1")).slice(-END_OF_VALUES.length);
        if (tail === END_OF_VALUES) resolve();
      });
      socket.write("RINGLET CONSISTENCY DC_ONE DC_ONE\r\n");
      for (let key = 0; key < KEYS; key++) {
        socket.write(`*2\r\n$3\r\nGET\r\n$16\r\nkey:${String(key).padStart(12, "0")}\r\n`);
      }
      socket.write(`*2\r\n$4\r\nECHO\r\n$3\r\nend\r\n`);
    });
  } finally {
    socket.removeAllListeners("close");
    socket.destroy();
  }
  return hash.digest("hex");
}

/** The reply that follows the last value. */
const END_OF_VALUES = "$3\r\nend\r\n";

/** Waits until /readyz reports that a server is ready. */
export async function ready({ name, statsPort }: Server): Promise<void> {
  const until = performance.now() + READY_MS;
  for (;;) {
    // The client port opens before the HTTP port.
    const status = await fetch(`http://127.0.0.1:${statsPort}/readyz`).then(
      (response) => response.status,
      () => "no connection",
    );
    if (status === 200) return;
    if (performance.now() > until)
      throw new Error(`${name} did not become ready (/readyz: ${status})`);
    await pause();
  }
}

/**
 * Waits until all other nodes have connected to a node over dnode. Until then, the node would miss
 * writes.
 */
async function reached({ name, statsPort }: Server, others: number): Promise<void> {
  const until = performance.now() + READY_MS;
  for (;;) {
    const page = await (await fetch(`http://127.0.0.1:${statsPort}/metrics`)).text();
    if (Number(/^ringlet_version1_connections (\d+)$/m.exec(page)?.[1]) >= others) return;
    if (performance.now() > until) throw new Error(`${name} was not reached by all others`);
    await pause();
  }
}

function pause(ms = 50): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
