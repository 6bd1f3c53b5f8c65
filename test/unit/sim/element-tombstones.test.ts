// Tests in a simulated network that the tombstones of elements are freed under load, are retained
// while a replica is away, and that a replica recovers from an expiry that was extended too late.
import { describe, expect, it } from "vitest";
import { askNode } from "../../../src/sim/audit.ts";
import { places, SimCluster, type SimNode } from "../../../src/sim/cluster.ts";
import { CALM_PATH, Network } from "../../../src/sim/network.ts";
import { World } from "../../../src/sim/world.ts";
import { breadth } from "../../breadth.ts";
import { platformUnderTest } from "./platform.ts";
import { settle } from "./settle.ts";

const platform = platformUnderTest();
const WAIT_MS = 30_000;
const SETTLE_MS = 4000;
/** Longer than the 2.5 * SETTLE_MS within which connected replicas free a tombstone. */
const AWAY_MS = breadth(3.5, 5) * SETTLE_MS;
const SETTINGS = {
  repairIntervalMs: 700,
  repairSettleMs: SETTLE_MS,
  maxStampAheadMs: 1000,
  requestTimeoutMs: 500,
  linkTimeoutMs: 1000,
  pingIntervalMs: 300,
};

const storeOf = (node: SimNode) => node.served!.node.store;
const items = (count: number) => Array.from({ length: count }, (_, i) => `item:${i}`);

async function start(members: number, settings = {}) {
  const world = new World({ seed: "elements", settle });
  const network = new Network(world, { path: () => ({ ...CALM_PATH, latencyMs: 2, jitterMs: 5 }) });
  const facts = { places: places({ dc1: members }), settings: { ...SETTINGS, ...settings } };
  const cluster = new SimCluster(world, network, platform, facts);
  cluster.startAll();
  expect(await world.until(() => cluster.isWhole, WAIT_MS)).toBe(true);
  const { nodes } = cluster;
  const transport = network.transport(world.process("asker"), "10.8.0.1");
  const ask = async (commands: string[][], node = nodes[0]!) => {
    let replies: unknown[] | undefined;
    askNode(transport, node.target, commands).then((all) => {
      replies = all;
    });
    await world.until(() => replies !== undefined, WAIT_MS);
    return replies!;
  };
  const tombstones = () => nodes.map((node) => storeOf(node).counter("removedElements"));
  return {
    world,
    cluster,
    ask,
    tombstones,
    /** Cuts the last member off, or connects it again. */
    setCut(isCut: boolean) {
      const { host } = nodes.at(-1)!;
      for (const other of nodes.slice(0, -1)) {
        network[isCut ? "block" : "unblock"](host, other.host);
        network[isCut ? "block" : "unblock"](other.host, host);
      }
    },
    /** Pushes and pops 1,000 items a second, and returns the most tombstones that a member had. */
    async runQueue(ms: number) {
      let most = 0;
      for (const until = world.nowMs + ms; world.nowMs < until;) {
        const replies = await ask([
          ["RPUSH", "queue", ...items(100)],
          ["LPOP", "queue", "100"],
        ]);
        expect(replies[1]).toHaveLength(100);
        most = Math.max(most, ...tombstones());
        await world.advance(100);
      }
      return most;
    },
  };
}

describe("the tombstones of a busy queue", () => {
  it.each([
    ["three replicas", 3, {}],
    ["a single replica", 1, {}],
    ["a cache", 3, { cache: true }],
  ])("stay bounded with %s, and are all freed in the end", async (_, members, settings) => {
    const { world, cluster, ask, tombstones, runQueue } = await start(members, settings);
    await ask([["RPUSH", "queue", ...items(1000)]]);
    expect(await runQueue(breadth(4, 7) * SETTLE_MS)).toBeLessThan(2.5 * SETTLE_MS);
    expect(await world.until(() => tombstones().every((count) => count === 0), WAIT_MS)).toBe(true);
    for (const node of cluster.nodes) expect(await ask([["LLEN", "queue"]], node)).toEqual([1000]);
    expect(world.failures).toEqual([]);
    cluster.end();
  });

  it.each([false, true])("are retained while a replica is away (cache: %s)", async (cache) => {
    const { world, cluster, ask, tombstones, setCut } = await start(3, { cache });
    await ask([["SADD", "set", ...items(1000)]]);
    await world.advance(1000);
    setCut(true);
    await world.advance(2000);
    await ask([["SREM", "set", ...items(900)]]);
    await world.advance(AWAY_MS);
    expect(tombstones()).toEqual([900, 900, 0]);
    const report = cluster.nodes[0]!.served!.node.ring!.tombstones;
    expect(report.waitingFor).toHaveLength(1);
    expect(report.overdueMs).toBeGreaterThan(SETTLE_MS);
    setCut(false);
    expect(await world.until(() => tombstones().every((count) => count === 0), WAIT_MS)).toBe(true);
    for (const node of cluster.nodes) expect(await ask([["SCARD", "set"]], node)).toEqual([100]);
    cluster.end();
  });

  it("of keys are reported as overdue only while a replica is away", async () => {
    const { world, cluster, ask, setCut } = await start(3);
    const report = () => cluster.nodes[0]!.served!.node.ring!.tombstones;
    await ask(items(50).map((key) => ["SET", key, "value"]));
    setCut(true);
    await world.advance(2000);
    await ask([["DEL", ...items(50)]]);
    await world.advance(AWAY_MS);
    expect(report()).toMatchObject({ keys: 50, elements: 0 });
    expect(report().overdueMs).toBeGreaterThan(SETTLE_MS);
    setCut(false);
    const isFreed = () => report().keys === 0 && report().overdueMs === 0;
    expect(await world.until(isFreed, WAIT_MS)).toBe(true);
    cluster.end();
  });
});

describe("a replica that receives a longer expiry after the old one has passed", () => {
  it.each([false, true])(
    "gets the elements back without a comparison (cache: %s)",
    async (cache) => {
      const { world, cluster, ask, setCut } = await start(3, { cache, repairIntervalMs: 0 });
      const versions = () =>
        cluster.nodes.map((node) => {
          const store = storeOf(node);
          const { pointer, length } = store.place(new TextEncoder().encode("set"));
          node.served!.node.updateClock();
          return store.kernel.keyVersion(0, pointer, length, 0);
        });
      await ask([
        ["SADD", "set", ...items(2000)],
        ["PEXPIRE", "set", "9000"],
      ]);
      await world.advance(3000);
      setCut(true);
      await world.advance(2000);
      expect(await ask([["PEXPIRE", "set", "600000"]])).toEqual([1]);
      await world.advance(6000);
      expect(versions()[2]).toBe(0n);
      setCut(false);
      expect(await world.until(() => new Set(versions()).size === 1, 10_000)).toBe(true);
      for (const node of cluster.nodes) expect(await ask([["SCARD", "set"]], node)).toEqual([2000]);
      cluster.end();
    },
  );
});
