/** A real Redis or Valkey Cluster as the source of a migration, and a write load for it. */
import { Cluster } from "ioredis";
import { expect, onTestFinished, type TestContext } from "vitest";
import { keySlot, SLOTS } from "../../../src/base/key-slot.ts";
import { freePort } from "../helpers/other-servers.ts";
import { until } from "../helpers/until.ts";
import { contentsOf } from "./contents.ts";
import { startSource } from "./migration.ts";
import { type Endpoint, HOST, type ServerName } from "./servers.ts";

export type SourceNode = Awaited<ReturnType<typeof startSource>> & {
  readonly id: string;
  readonly bus: number;
};

export const slotOf = (key: string): number => keySlot(Buffer.from(key));

/** Hash tags in the first, second and last third of the slots. */
export const TAGS = ["{b}", "{c}", "{a}"] as const;

/** Starts `count` primaries with equal shares of the slots, and a replica for the first one. */
export async function startSourceCluster(
  context: TestContext,
  name: ServerName,
  count: number,
  ...flags: string[]
): Promise<{ readonly primaries: SourceNode[]; readonly replica: SourceNode }> {
  const nodes: SourceNode[] = [];
  for (let at = 0; at <= count; at++) {
    const bus = await freePort();
    const cluster = ["--cluster-enabled", "yes", "--cluster-port", `${bus}`];
    const own = ["--repl-backlog-size", "50mb", "--cluster-node-timeout", "2000", ...flags];
    const node = await startSource(context, name, ...cluster, ...own);
    nodes.push({ ...node, bus, id: String(await node.client.call("CLUSTER", "MYID")) });
    await node.client.call("CLUSTER", "SET-CONFIG-EPOCH", at + 1);
    const startOf = (index: number) => Math.ceil((index * SLOTS) / count);
    if (at === count) continue;
    await node.client.call("CLUSTER", "ADDSLOTSRANGE", startOf(at), startOf(at + 1) - 1);
  }
  for (const [at, { client }] of nodes.entries()) {
    for (const { port, bus } of nodes.slice(0, at)) {
      await client.call("CLUSTER", "MEET", HOST, port, bus);
    }
  }
  const replica = nodes.at(-1)!;
  await everyNodeReports(nodes, "INFO", "cluster_state:ok");
  await replica.client.call("CLUSTER", "REPLICATE", nodes[0]!.id);
  await everyNodeReports(nodes, "NODES", `slave ${nodes[0]!.id}`);
  await until(async () => (await replica.client.info()).includes("master_link_status:up"));
  return { primaries: nodes.slice(0, -1), replica };
}

async function everyNodeReports(nodes: readonly Endpoint[], action: string, text: string) {
  for (const { client } of nodes) {
    await until(async () => String(await client.call("CLUSTER", action)).includes(text));
  }
}

/** Writes through a Cluster client until the returned function is called. */
export function startClusterLoad(nodes: readonly Endpoint[]): () => Promise<void> {
  const client = new Cluster(nodes.map(({ port }) => ({ host: HOST, port })));
  client.on("error", () => {});
  let isRunning = true;
  const done = (async () => {
    for (let turn = 0; isRunning; turn++) {
      const tag = TAGS[turn % TAGS.length]!;
      // Commands fail while a primary is down, and on several keys while their slot moves.
      await Promise.allSettled([
        client.incr(`counter:${turn % 50}`),
        client.set(`session:${turn % 97}`, turn, "EX", 3600),
        client.del(`session:${(turn * 7) % 97}`),
        client.rpush(`${tag}queue`, turn, turn),
        client.lmove(`${tag}queue`, `${tag}done`, "LEFT", "RIGHT"),
        client
          .multi()
          .hincrby(`${tag}hash`, "n", 1)
          .zadd(`${tag}rank`, turn, `m${turn % 9}`)
          .exec(),
        new Promise((resolve) => setTimeout(resolve, 5)),
      ]);
    }
  })();
  onTestFinished(() => {
    isRunning = false;
    client.disconnect();
  });
  return () => {
    isRunning = false;
    return done;
  };
}

/** Starts to move a slot as redis-cli --cluster does. The returned function finishes the move. */
export async function beginMove(slot: number, from: SourceNode, to: SourceNode) {
  const moveKeys = async (count: number) => {
    const keys = (await from.client.call("CLUSTER", "GETKEYSINSLOT", slot, count)) as string[];
    if (keys.length > 0)
      await from.client.call("MIGRATE", HOST, to.port, "", 0, 30_000, "KEYS", ...keys);
    return keys.length;
  };
  await to.client.call("CLUSTER", "SETSLOT", slot, "IMPORTING", from.id);
  await from.client.call("CLUSTER", "SETSLOT", slot, "MIGRATING", to.id);
  await moveKeys(1);
  return async () => {
    while ((await moveKeys(100)) > 0);
    for (const { client } of [to, from])
      await client.call("CLUSTER", "SETSLOT", slot, "NODE", to.id);
  };
}

/** Compares every key and library of the primaries with the target. */
export async function expectClusterData(primaries: readonly Endpoint[], target: Endpoint) {
  const parts = await Promise.all(primaries.map((node) => contentsOf(node, { databases: 1 })));
  const expected = Object.assign({}, ...parts);
  expect(Object.keys(expected).length).toBeGreaterThan(0);
  expect(await contentsOf(target)).toEqual(expected);
}
