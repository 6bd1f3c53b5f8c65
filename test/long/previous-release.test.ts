// Rings whose members are partly the previous release.
import { expect, it } from "vitest";
import { LATEST_RING_FORMAT } from "../../src/base/ring-format.ts";
import { DatacenterLink } from "../../src/cli/dev/datacenter-link.ts";
import type { RingDescription } from "../../src/cluster/report/view.ts";
import { breadth } from "../breadth.ts";
import { startInProcess } from "../system/cluster/in-process.ts";
import { type ClusterMember, places, startCluster } from "../system/helpers/cluster-harness.ts";
import { runInProcess } from "../system/helpers/run-in-process.ts";
import { until } from "../system/helpers/until.ts";
import { PREVIOUS, REFUSES_DIRECTORY, releasedMain } from "./package/released.ts";
import {
  ask,
  askLocally,
  expectSeed,
  expectTypes,
  Load,
  seed,
  seedTypes,
} from "./package/upgrade-load.ts";
import { CURRENT, startUpgradedRing } from "./package/upgraded-ring.ts";

const { ringFormat } = PREVIOUS;
const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

const formatAt = async (member: ClusterMember) =>
  Number(/^ringlet_ring_format (\d+)$/m.exec(await member.page("/metrics"))![1]);

async function switchedTo(format: number, members: readonly ClusterMember[]): Promise<void> {
  for (const member of members) {
    await until(
      async () => (await formatAt(member)) === format,
      () => `a member did not switch to ring format ${format}; its log:\n${member.log}`,
    );
  }
}

const CITY = Buffer.from("北京").toString("latin1");

async function expectData(member: ClusterMember): Promise<void> {
  await expectSeed(member);
  await expectTypes(member);
}

it("a rolling upgrade loses nothing, can be rolled back, and switches after the last member", async (context) => {
  const released = releasedMain(context, PREVIOUS.release);
  const ring = await startUpgradedRing(released, [...QUORUM, "--counters", "count:*"]);
  const { members, cluster } = ring;
  const [first, second, last] = members;
  await switchedTo(ringFormat, members);
  await seed(members);
  await seedTypes(first);
  const load = new Load(members);
  context.onTestFinished(() => load.stop());
  await load.continues();

  // The second member is rolled back once, so the release opens a directory of this build. Without
  // a newer format, the end of this test does that too.
  const rollsBack = breadth(LATEST_RING_FORMAT > ringFormat, true);
  const rollback = [
    [second, released],
    [second, CURRENT],
  ] as const;
  const steps = [[first, CURRENT], [second, CURRENT], ...(rollsBack ? rollback : [])] as const;
  for (const [restarted, main] of steps) {
    await ring.restart(restarted, main);
    await load.continues();
    for (const member of members) {
      await expectData(member);
      expect(await formatAt(member)).toBe(ringFormat);
      expect(await ask(member, "FT.SEARCH", "index", CITY, "NOCONTENT")).toEqual([1, "doc:2"]);
    }
  }
  for (const member of members) {
    const [digests, scripted] = await member.send(
      ["MDIGEST", "missing"],
      ["EVAL", "return redis.call('MDIGEST', KEYS[1])", "1", "missing"],
    );
    expect([digests, scripted]).toEqual(["*1\r\n$-1\r\n", "*1\r\n$-1\r\n"]);
  }
  expect(await ask(first, "FT.SEARCH", "index", "haus", "LANGUAGE", "german")).toEqual([0]);

  await ring.restart(last, CURRENT);
  await switchedTo(LATEST_RING_FORMAT, members);
  expect(await ask(first, "MDIGEST", "missing")).toEqual([null]);
  expect(await ask(first, "BF.ADD", "filter", "a")).toBe(1);
  expect(await ask(last, "BF.EXISTS", "filter", "a")).toBe(1);
  await load.continues();
  await load.stop();
  await cluster.equal();
  for (const member of members) {
    await expectData(member);
    expect(await load.lossesAt(member)).toEqual([]);
    expect(await ask(member, "FT.SEARCH", "index", CITY, "NOCONTENT")).toEqual([1, "doc:2"]);
  }

  if (LATEST_RING_FORMAT > ringFormat) {
    await expect(ring.restart(last, released)).rejects.toThrow(REFUSES_DIRECTORY);
    await ring.restart(last, CURRENT);
  } else {
    // Without a newer format, even a finished upgrade can be rolled back.
    await ring.restart(last, released);
    await expectData(last);
  }
  expect(await load.lossesAt(last)).toEqual([]);
});

// The index of the older member decides which release executes commands and starts repairs.
it.for([0, 1])(
  "conditional writes, transactions, scripts and repair work with the previous release as member %i",
  async (oldIndex, context) => {
    const released = releasedMain(context, PREVIOUS.release);
    const cluster = await startInProcess({
      places: places(2),
      processes: [oldIndex],
      flags: QUORUM,
      runOf: () => ({ main: released }),
    });
    await cluster.ready();
    const { members } = cluster;
    await switchedTo(ringFormat, members);

    for (const [index, member] of members.entries()) {
      const other = members[1 - index]!;
      const key = `key ${index}`;
      expect(await ask(member, "SET", key, "1", "NX")).toBe("OK");
      expect(await ask(other, "SET", key, "2", "NX")).toBeNull();
      expect(await ask(other, "EVAL", "return redis.call('INCR', KEYS[1])", "1", key)).toBe(2);
      const transaction = [["MULTI"], ["INCR", key], ["EXEC"]];
      expect((await member.send(["WATCH", key], ...transaction)).at(-1)).toBe("*1\r\n:3\r\n");
      const changed = [["WATCH", key], ["SET", key, "7"], ...transaction];
      expect((await member.send(...changed)).at(-1)).toBe("*-1\r\n");
      expect(await askLocally(other, "GET", key)).toBe("7");
      expect([await ask(member, "DEL", key), await ask(other, "EXPIRE", key, "9")]).toEqual([1, 0]);

      const popped = ask(member, "BLPOP", "jobs", "30");
      await ask(other, "RPUSH", "jobs", key);
      expect(await popped).toEqual(["jobs", key]);

      const repair = await runInProcess(["repair", "--node", `127.0.0.1:${member.port}`]);
      expect(repair.code, repair.stdout + repair.stderr).toBe(0);
    }
    await cluster.equal();
    for (const member of members) expect(await formatAt(member)).toBe(ringFormat);
  },
);

it("a postponed ring with the previous release stays in format 1, where WATCH works on a hash", async (context) => {
  const released = { main: releasedMain(context, PREVIOUS.release) };
  const cluster = await startInProcess({
    places: places(2),
    processes: [1],
    flags: [...QUORUM, "--format-upgrade", "postpone"],
    runOf: () => released,
  });
  await cluster.ready();
  const { members } = cluster;
  await ask(members[0]!, "HSET", "hash", "n", "0");
  // One of the two members compares the version that the other has read.
  for (const [index, member] of members.entries()) {
    const increment = [["WATCH", "hash"], ["MULTI"], ["HINCRBY", "hash", "n", "1"], ["EXEC"]];
    expect((await member.send(...increment)).at(-1)).toBe(`*1\r\n:${index + 1}\r\n`);
    expect(await formatAt(member)).toBe(1);
  }
  for (const member of members) await ask(member, "CONFIG", "SET", "format-upgrade", "auto");
  await switchedTo(LATEST_RING_FORMAT, members);
  await cluster.equal();
});

it("a ring with a member of the previous release can switch to --hash slot", async (context) => {
  const released = { main: releasedMain(context, PREVIOUS.release) };
  const cluster = await startInProcess({
    places: places(2),
    processes: [1],
    flags: ["--hash-tag", "{}"],
    runOf: () => released,
  });
  await cluster.ready();
  const upgraded = cluster.members[0]!;
  await upgraded.send(["SET", "key", "value"]);
  const [plan] = await upgraded.send(["RINGLET", "MEMBER", "PLAN", "HASH", "slot"]);
  expect(plan).not.toMatch(/^-/);
  const { stdout, stderr } = await runInProcess([
    "ring",
    "commit",
    "--node",
    `127.0.0.1:${upgraded.port}`,
  ]);
  expect(stdout, stderr).toContain("now places keys by Redis Cluster hash slot");
  for (const member of cluster.members) {
    expect(await member.send(["GET", "key"])).toEqual(["$5\r\nvalue\r\n"]);
  }
});

it("datacenters of different releases refill each other and heal a cut", async (context) => {
  const released = { main: releasedMain(context, PREVIOUS.release) };
  const link = new DatacenterLink();
  link.delayMs = 20;
  const shape = [...places(1, 1, "dc1"), ...places(1, 1, "dc2")];
  const cluster = await startCluster({
    places: shape,
    // Repair would hide a copy that fails.
    flags: ["--repair-interval-ms", "0", "--copy-page", "16384"],
    runOf: (index) => (index === 1 ? released : {}),
    proxyOf: (index, port) => link.relay(shape[index]!.datacenter, port),
  });
  const { members } = cluster;
  const writeOnBoth = async (prefix: string) => {
    for (const [index, member] of members.entries()) {
      const keys = Array.from({ length: 100 }, (_, i) => `${prefix}:${index}:${i}`);
      const replies = await member.send(...keys.map((key) => ["SET", key, "x".repeat(1000)]));
      expect(replies).toEqual(keys.map(() => "+OK\r\n"));
    }
  };
  const expectKeys = async (count: number) => {
    await cluster.ready();
    await cluster.equal();
    for (const member of members) expect(await member.send(["DBSIZE"])).toEqual([`:${count}\r\n`]);
  };
  await cluster.ready();
  await writeOnBoth("before");
  await expectKeys(200);

  for (const member of members) {
    await member.kill();
    await member.start();
    await expectKeys(200);
  }

  link.cut("dc2");
  await writeOnBoth("in flight");
  for (const member of members) {
    await until(async () => {
      const ring: RingDescription = JSON.parse(await member.page("/ring"));
      return ring.members.some(({ state }) => state === "down");
    });
  }
  await writeOnBoth("hinted");
  link.heal();
  await expectKeys(600);
});
