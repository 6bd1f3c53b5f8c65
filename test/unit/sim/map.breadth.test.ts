// Tests that the cluster-wide map converges by last write wins in a simulated network, despite
// partitions, kills and pauses.
import { describe, expect, it } from "vitest";
import type { NodeMap } from "../../../src/node-lifecycle/node-map.ts";
import { places, SimCluster } from "../../../src/sim/cluster.ts";
import { CALM_PATH, Network } from "../../../src/sim/network.ts";
import { World } from "../../../src/sim/world.ts";
import { platformUnderTest } from "./platform.ts";
import { settle } from "./settle.ts";

const platform = platformUnderTest();
const SEEDS = Array.from({ length: 12 }, (_, seed) => `${seed}`);
const PATH = { ...CALM_PATH, latencyMs: 2, jitterMs: 20 };
const SHAPE = places({ dc1: 3, dc2: 1 });
/**
 * How long a cluster that has healed may take: links come back, and each node compares with each
 * other.
 */
const HEALED_MS = 30_000;

async function start(seed: string) {
  const world = new World({ seed, settle });
  const network = new Network(world, { path: () => PATH });
  const cluster = new SimCluster(world, network, platform, { places: SHAPE, settings: {} });
  cluster.startAll();
  expect(await world.until(() => cluster.isWhole, HEALED_MS)).toBe(true);
  const maps = () => cluster.nodes.map((node) => node.served!.node.map);
  return { world, network, cluster, maps };
}

/** All that a map holds, in order. */
function contents(map: NodeMap): string {
  const lines = Array.from(
    map.entries(),
    ({ key, value, version, writer, isDeleted }) =>
      `${key} ${isDeleted ? "deleted" : value} ${version} ${writer}`,
  );
  return lines.sort().join("\n");
}

function areEqual(maps: readonly NodeMap[]): boolean {
  return new Set(maps.map(contents)).size === 1;
}

describe("the cluster-wide map", () => {
  it.each(SEEDS)(
    "is the same on all members after the cluster has healed (seed %s)",
    async (seed) => {
      const { world, network, cluster, maps } = await start(seed);
      const random = world.random.fork("map");
      const hosts = cluster.nodes.map(({ host }) => host);
      const blocked: [string, string][] = [];
      for (let step = 0; step < 120; step++) {
        const node = cluster.nodes[random.below(hosts.length)]!;
        const running = node.isPaused ? undefined : node.served?.node.map;
        const key = `k${random.below(10)}`;
        switch (random.below(10)) {
          case 0: {
            const [from, to] = [node.host, hosts[random.below(hosts.length)]!];
            if (from === to || blocked.length > 4) break;
            network.block(from, to);
            blocked.push([from, to]);
            break;
          }
          case 1: {
            const [from, to] = blocked.pop() ?? [];
            if (from !== undefined && to !== undefined) network.unblock(from, to);
            break;
          }
          case 2:
            if (node.isPaused) node.resume();
            else node.pause();
            break;
          case 3:
            if (random.below(4) > 0) break;
            node.crash(random.below(2) === 0 ? "process" : "power");
            node.start();
            break;
          case 4:
            running?.delete(key);
            break;
          default:
            running?.set(key, step);
        }
        await world.advance(random.below(1500));
      }
      for (const [from, to] of blocked) network.unblock(from, to);
      for (const node of cluster.nodes) node.resume();
      expect(await world.until(() => cluster.isWhole, HEALED_MS)).toBe(true);
      expect(await world.until(() => areEqual(maps()), HEALED_MS)).toBe(true);
      // A write from now on wins everywhere, over whatever was written before.
      const [first] = maps();
      first!.set("k0", 4711);
      const haveIt = () => maps().every((map) => map.get("k0") === 4711n);
      expect(await world.until(haveIt, HEALED_MS)).toBe(true);
      const others = cluster.nodes.length - 1;
      expect(await world.until(() => first!.holdersOf("k0").length === others, HEALED_MS)).toBe(
        true,
      );
      expect(world.failures).toEqual([]);
      cluster.end();
    },
  );

  it("reports which members hold a write", async () => {
    const { world, network, cluster, maps } = await start("holders");
    const [here, ...others] = cluster.nodes.map(({ host }) => host);
    const away = others[0]!;
    for (const other of others.slice(1)) network.block(away, other);
    network.block(here!, away);
    const [map] = maps();
    map!.set("k", 1);
    await world.advance(1000);
    const holders = () => map!.holdersOf("k").map(({ address }) => address.host);
    expect(holders().sort()).toEqual(others.slice(1).sort());
    expect(maps()[1]!.get("k")).toBeUndefined();
    for (const other of others.slice(1)) network.unblock(away, other);
    network.unblock(here!, away);
    expect(await world.until(() => maps()[1]!.get("k") === 1n, HEALED_MS)).toBe(true);
    expect(await world.until(() => holders().length === 3, HEALED_MS)).toBe(true);
    cluster.end();
  });
});
