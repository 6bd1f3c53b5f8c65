// Rings whose members are partly the previous release.
import { expect, it } from "vitest";
import { DatacenterLink } from "../../src/cli/dev/datacenter-link.ts";
import type { RingDescription } from "../../src/ring/report/view.ts";
import { startInProcess } from "../system/cluster/in-process.ts";
import { places, startCluster } from "../system/helpers/cluster-harness.ts";
import { runInProcess } from "../system/helpers/run-in-process.ts";
import { until } from "../system/helpers/until.ts";
import { testMixedRing } from "./package/mixed-ring.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";

testMixedRing(PREVIOUS.release);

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
