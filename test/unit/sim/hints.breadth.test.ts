// Tests hinted handoff in a simulated network: what an absent member receives later, from which
// member, and what it copies instead.

import { describe, expect, it, vi } from "vitest";
import { FRAME_AT } from "../../../src/base/layouts/frames.ts";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { NodeClient } from "../../../src/client/node-client.ts";
import { HintStore } from "../../../src/ring/hints/hint-store.ts";
import { type NodeSabotage, places, SimCluster, type SimNode } from "../../../src/sim/cluster.ts";
import { CALM_PATH, Network } from "../../../src/sim/network.ts";
import { replicaState } from "../../../src/sim/replica-state.ts";
import { World } from "../../../src/sim/world.ts";
import { codec } from "../codec/codec-under-test.ts";
import { platformUnderTest } from "./platform.ts";
import { settle } from "./settle.ts";

const platform = platformUnderTest();
const LONG_MS = 30_000;
/** How long a member is away: longer than what is copied for safety when a link is lost. */
const AWAY_MS = 60_000;

async function start(
  shape: Readonly<Record<string, number>>,
  settings: Partial<SettingValues>,
  sabotage: NodeSabotage = {},
) {
  const world = new World({ seed: "hints", settle });
  const network = new Network(world, { path: () => CALM_PATH });
  // Comparing replicas would make up for hints and copies that fail.
  const facts = {
    places: places(shape),
    settings: { repairIntervalMs: 0, ...settings },
    sabotage,
  };
  const cluster = new SimCluster(world, network, platform, facts);
  cluster.startAll();
  // Wait for the initial catch-up, which these tests do not cover.
  const isCalm = () => cluster.isWhole && cluster.nodes.every((node) => !ringOf(node).isCatchingUp);
  expect(await world.until(isCalm, LONG_MS)).toBe(true);
  const hosts = cluster.nodes.map(({ host }) => host);
  /** Cuts nodes off from all others, or joins them again. */
  const cut = (how: "block" | "unblock", ...apart: readonly SimNode[]) => {
    const away = apart.map(({ host }) => host);
    for (const one of away) {
      for (const other of hosts.filter((host) => !away.includes(host))) {
        network[how](one, other);
        network[how](other, one);
      }
    }
  };
  const areEqual = () => {
    const states = cluster.nodes.map((node) =>
      JSON.stringify([...replicaState(node.served!.node.store)].sort()),
    );
    return new Set(states).size === 1;
  };
  return { world, network, cluster, cut, areEqual };
}

const ringOf = (node: SimNode) => node.served!.node.ring!;

/** Returns the number of hints that `node` holds for `away`. */
function waitingAt(node: SimNode, away: SimNode): number {
  const { topology, hints } = ringOf(node);
  const member = topology.members.find(({ address }) => address.host === away.host)!;
  return hints.waiting(member.index).hints;
}

/** Writes of all kinds at a node, `count` of each. */
async function write(node: SimNode, name: string, count: number): Promise<void> {
  const client = new NodeClient(node.served!.clientParts(codec));
  for (let i = 0; i < count; i++) {
    await client.execute(["SET", `${name}:s${i}`, "v"]);
    await client.execute(["SET", `${name}:gone${i}`, "v"]);
    await client.execute(["DEL", `${name}:gone${i}`]);
    await client.execute(["INCR", `${name}:n`]);
    await client.execute(["HSET", `${name}:h${i}`, `f${i}`, "v"]);
    await client.execute(["MSET", `${name}:a${i}`, "1", `${name}:b${i}`, "2"]);
  }
}

describe("a member that was cut off", () => {
  it("receives all missed writes as hints, and copies none", async () => {
    const { world, cluster, cut, areEqual } = await start({ dc1: 3 }, {});
    const [one, two, away] = cluster.nodes as [SimNode, SimNode, SimNode];
    cut("block", away);
    await world.advance(AWAY_MS);
    const writing = Promise.all([write(one, "one", 40), write(two, "two", 40)]);
    await world.advance(5000);
    await writing;
    await world.advance(AWAY_MS);
    expect(waitingAt(one, away)).toBeGreaterThanOrEqual(7 * 40);
    const copied = ringOf(away).copiedRecords;
    expect(areEqual()).toBe(false);
    cut("unblock", away);
    expect(await world.until(areEqual, LONG_MS)).toBe(true);
    await world.advance(LONG_MS);
    expect(ringOf(away).copiedRecords).toBe(copied);
    for (const node of [one, two]) {
      expect(waitingAt(node, away)).toBe(0);
      const { kept, delivered } = ringOf(node).hints.counts;
      expect(delivered).toBe(kept);
    }
    expect(world.failures).toEqual([]);
    cluster.end();
  });

  it.each([
    ["gets its hints again", false],
    ["would not get them if they were deleted before it acknowledges them", true],
  ])("and loses its link again while hints are in transit %s", async (_, isForgetful) => {
    let lose = (_host: string): void => {};
    const ring: NodeSabotage["ring"] = (each) => {
      const deliver = each.deliver.bind(each);
      each.deliver = (...hints) => {
        const acknowledged = deliver(...hints);
        lose(each.topology.self.address.host);
        if (!isForgetful) return acknowledged;
        acknowledged.catch(() => {});
        return Promise.resolve();
      };
    };
    const { world, network, cluster, cut, areEqual } = await start({ dc1: 3 }, {}, { ring });
    const [one, , away] = cluster.nodes as [SimNode, SimNode, SimNode];
    cut("block", away);
    await world.advance(AWAY_MS);
    // The data that is copied because it may have been in flight is as recent as the last write.
    for (const name of ["long ago", "last"]) {
      const writing = write(one, name, 10);
      await world.advance(AWAY_MS);
      await writing;
    }
    let wasLost = false;
    lose = (host) => {
      if (wasLost || host !== one.host) return;
      wasLost = true;
      for (const connection of network.between(host, away.host)) connection.cut("reset");
    };
    cut("unblock", away);
    expect(await world.until(areEqual, LONG_MS)).toBe(!isForgetful);
    expect(wasLost).toBe(true);
    expect(await world.until(() => waitingAt(one, away) === 0, LONG_MS)).toBe(true);
    cluster.end();
  });

  it("copies the missed writes if the member with its hints is down", async () => {
    const { world, cluster, cut, areEqual } = await start({ dc1: 3 }, {});
    const [one, two, away] = cluster.nodes as [SimNode, SimNode, SimNode];
    cut("block", away);
    await world.advance(AWAY_MS);
    const writing = write(one, "one", 10);
    await world.advance(5000);
    await writing;
    one.crash("power");
    cut("unblock", away);
    const equal = () => {
      const [a, b] = [two, away].map((node) => replicaState(node.served!.node.store));
      return a!.size === b!.size && [...a!].every(([key, state]) => b!.get(key) === state);
    };
    expect(equal()).toBe(false);
    expect(await world.until(equal, LONG_MS)).toBe(true);
    one.start();
    expect(await world.until(() => cluster.isWhole && areEqual(), LONG_MS)).toBe(true);
    cluster.end();
  });

  it.each([
    ["if its hints exceeded the size limit", { hintBytesPerMember: 16 * 1024 }, "full"],
    ["if its hints have expired", { hintWindowMs: 1000 }, "expired"],
  ] as const)("copies the missed writes %s", async (_, settings, reason) => {
    const { world, cluster, cut, areEqual } = await start({ dc1: 3 }, settings);
    const [one, , away] = cluster.nodes as [SimNode, SimNode, SimNode];
    cut("block", away);
    await world.advance(AWAY_MS);
    const writing = write(one, "one", 60);
    await world.advance(5000);
    await writing;
    await world.advance(5000);
    expect(ringOf(one).hints.counts.dropped[reason]).toBeGreaterThan(0);
    cut("unblock", away);
    expect(await world.until(areEqual, LONG_MS)).toBe(true);
    expect(ringOf(away).copiedRecords).toBeGreaterThan(0);
    cluster.end();
  });

  it("copies the writes of a hint that it cannot read", async (context) => {
    const { world, cluster, cut, areEqual } = await start({ dc1: 3 }, {});
    const [one, , away] = cluster.nodes as [SimNode, SimNode, SimNode];
    cut("block", away);
    await world.advance(AWAY_MS);
    // The damage precedes the checksum, so it goes unnoticed as in a page of an older release.
    const { add } = HintStore.prototype;
    const spy = vi.spyOn(HintStore.prototype, "add");
    context.onTestFinished(() => spy.mockRestore());
    spy.mockImplementationOnce(function (this: HintStore, link, end, source, at, length, stampMs) {
      const damaged = source.slice(at, at + length);
      damaged[FRAME_AT.type] = 0;
      add.call(this, link, end, damaged, 0, length, stampMs);
    });
    const writing = write(one, "one", 10);
    await world.advance(5000);
    await writing;
    await world.advance(AWAY_MS);
    cut("unblock", away);
    expect(await world.until(() => areEqual() && waitingAt(one, away) === 0, LONG_MS)).toBe(true);
    expect(ringOf(one).hints.counts.dropped.disk).toBeGreaterThan(0);
    cluster.end();
  });

  it("gets no hints if it has lost its data, because it copies everything", async () => {
    const { world, cluster, areEqual } = await start({ dc1: 3 }, {});
    const [one, , away] = cluster.nodes as [SimNode, SimNode, SimNode];
    away.crash("process");
    await world.advance(5000);
    const writing = write(one, "one", 10);
    await world.advance(5000);
    await writing;
    expect(waitingAt(one, away)).toBeGreaterThan(0);
    away.start();
    expect(await world.until(() => cluster.isWhole && areEqual(), LONG_MS)).toBe(true);
    expect(waitingAt(one, away)).toBe(0);
    expect(ringOf(one).hints.counts.dropped.forgotten).toBeGreaterThan(0);
    cluster.end();
  });
});

describe("a member that stayed up", () => {
  it("copies nothing from a restarted member that has written nothing", async () => {
    const { world, cluster, areEqual } = await start({ dc1: 3 }, {});
    const [one, two, away] = cluster.nodes as [SimNode, SimNode, SimNode];
    away.crash("process");
    await world.advance(AWAY_MS);
    const client = new NodeClient(one.served!.clientParts(codec));
    const writing = Promise.all(
      Array.from({ length: 50 }, (_, i) => client.execute(["SET", `key${i}`, "v"])),
    );
    await world.advance(5000);
    await writing;
    const copied = () => [one, two].map((node) => ringOf(node).copiedRecords);
    const before = copied();
    away.start();
    expect(await world.until(() => cluster.isWhole && areEqual(), LONG_MS)).toBe(true);
    await world.advance(LONG_MS);
    expect(copied()).toEqual(before);
    cluster.end();
  });
});

describe("a datacenter that was cut off", () => {
  it("receives each hint through one of its members, which forwards it", async () => {
    const { world, cluster, cut, areEqual } = await start({ dc1: 1, dc2: 3 }, {});
    const [one, ...far] = cluster.nodes as [SimNode, SimNode, SimNode, SimNode];
    cut("block", ...far);
    await world.advance(AWAY_MS);
    const writing = write(one, "one", 20);
    await world.advance(5000);
    await writing;
    const waiting = far.map((node) => waitingAt(one, node));
    // Each write is held once, and not once for each of the three replicas.
    expect(waiting.reduce((sum, hints) => sum + hints)).toBe(7 * 20);
    cut("unblock", ...far);
    expect(await world.until(areEqual, LONG_MS)).toBe(true);
    const isDelivered = () => far.every((node) => waitingAt(one, node) === 0);
    expect(await world.until(isDelivered, LONG_MS)).toBe(true);
    expect(ringOf(one).hints.counts.delivered).toBeGreaterThanOrEqual(7 * 20);
    cluster.end();
  });
});
