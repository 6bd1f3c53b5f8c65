// Tests a ring in which a backend's address starts to point to another, empty redis-server, as
// after a failover or a move.
import type { Redis } from "ioredis";
import { createClient } from "redis";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { places } from "../helpers/cluster-harness.ts";
import { freePort } from "../helpers/other-servers.ts";
import { CuttableProxy } from "../helpers/proxy.ts";
import { RestartableServer } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { becomeEqual, clientOf, startRing } from "./redis-ring.ts";

const COUNTERS = Array.from({ length: 12 }, (_, i) => `counter:${i}`);

/** A ring, the way from its first node to the server, and a server that is none of the ring yet. */
async function startReplaceable(context: TestContext) {
  let proxy: CuttableProxy | undefined;
  const ring = await startRing(context, "DC_QUORUM", places(3), [], async ({ port }, index) => {
    if (index !== 0) return port;
    proxy = await CuttableProxy.start(port);
    return proxy.port;
  });
  const other = await RestartableServer.redis(context);
  return { ...ring, proxy: proxy!, other };
}

/** A client of protocol 3, for which nodes have connections of their own to the server. */
async function resp3({ port }: { readonly port: number }) {
  const client = createClient({ RESP: 3, socket: { port, host: "127.0.0.1" } });
  client.on("error", () => {});
  onTestFinished(() => client.destroy());
  await client.connect();
  return client;
}

it("counters stay correct if only a node's new connections reach a different backend", async (context) => {
  const { members, servers, proxy, other } = await startReplaceable(context);
  const client = clientOf(members[0]!);
  for (const counter of COUNTERS) expect(await client.incrby(counter, 100)).toBe(100);
  proxy.leadTo(other.port);
  const modern = await resp3(members[0]!);
  for (const counter of COUNTERS) expect(await modern.incr(counter)).toBe(101);
  for (const counter of COUNTERS) {
    await client.watch(counter);
    expect(await client.multi().incr(counter).exec()).toEqual([[null, 102]]);
    expect(await client.get(counter)).toBe("102");
  }
  const held = await becomeEqual([other, servers[1]!, servers[2]!]);
  expect(Object.keys(held)).toEqual(expect.arrayContaining(COUNTERS));
});

it("counters never go back while a backend that has become a replica is replaced under load", async (context) => {
  const { members, servers, proxy, other } = await startReplaceable(context);
  const counted = new Map(COUNTERS.map((counter) => [counter, 0]));
  let isOver = false;
  // After a failure, a loop on a closed connection would never yield.
  onTestFinished(() => {
    isOver = true;
  });
  const count = async (incr: (counter: string) => Promise<unknown>) => {
    const seen = new Map<string, number>();
    while (!isOver) {
      for (const counter of COUNTERS) {
        // An error says of itself whether it may have counted.
        const value = await incr(counter).catch(() => undefined);
        if (typeof value !== "number") continue;
        expect(value).toBeGreaterThan(seen.get(counter) ?? 0);
        seen.set(counter, value);
        counted.set(counter, counted.get(counter)! + 1);
      }
    }
  };
  const working = members.flatMap((member) => {
    const clients = Array.from({ length: 4 }, () => clientOf(member));
    return clients.map((client) => count((counter) => client.incr(counter)));
  });
  const modern = await resp3(members[0]!);
  working.push(count((counter) => modern.incr(counter)));
  const all = Promise.all(working);
  all.catch(() => {});
  let [present, next] = [servers[0]!, other];
  for (let round = 0; round < 3; round++) {
    const empty: Redis = clientOf(next);
    await empty.replicaof("NO", "ONE");
    await empty.flushall();
    proxy.leadTo(next.port);
    await clientOf(present).replicaof("127.0.0.1", await freePort());
    await until(async () => (await empty.exists(...COUNTERS)) === COUNTERS.length);
    [present, next] = [next, present];
  }
  isOver = true;
  await all;
  await becomeEqual([present, servers[1]!, servers[2]!]);
  const client = clientOf(members[0]!);
  for (const [counter, least] of counted) {
    expect(Number(await client.get(counter))).toBeGreaterThanOrEqual(least);
  }
});
