// Copies a large Bloom filter through members that forward the command, and reads it after a restart.
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { fillFilter, ITEMS } from "../../unit/store/large-filter.ts";
import { pairOptions, startReady } from "../autopilot/stopping-app.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { places, startCluster } from "../helpers/cluster-harness.ts";
import { startNode } from "../helpers/harness.ts";

/** Several hash tags, to spread the keys over the members. */
const TAGS = ["{a}", "{b}", "{c}", "{user:1}"];

function connect(port: number): Redis {
  const client = new Redis(port, "127.0.0.1", { retryStrategy: null }).on("error", () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

async function copyFilters(port: number): Promise<void> {
  const client = connect(port);
  for (const tag of TAGS) {
    await client.call("BF.INSERT", fillFilter(`${tag}source`).slice(1));
    await client.set(`${tag}copy`, "string");
    expect(await client.copy(`${tag}source`, `${tag}copy`, "REPLACE")).toBe(1);
    await client.del(`${tag}source`);
  }
  await expectCopies(port);
}

async function expectCopies(port: number): Promise<void> {
  const client = connect(port);
  for (const tag of TAGS) {
    const found = await client.call("BF.MEXISTS", `${tag}copy`, "absent", ...ITEMS);
    expect(found).toEqual([0, ...ITEMS.map(() => 1)]);
  }
}

it.each([
  ["a ring of six", places(3, 2)],
  ["two datacenters", [...places(1, 2, "dc1"), ...places(1, 2, "dc2")]],
])("keeps the copies in %s after all members are killed", async (_, shape) => {
  const folders = shape.map(() => testDirectory());
  const cluster = await startCluster({
    places: shape,
    flags: ["--hash-tag", "{}"],
    flagsOf: (index) => ["--data", folders[index]!],
  });
  const { members } = cluster;
  await cluster.ready();
  await copyFilters(members[0]!.port);
  for (const member of members) await member.kill();
  await Promise.all(members.map((member) => member.start()));
  await cluster.ready();
  const racks = members.flatMap((_, at) => (at % 2 === 0 ? [members.slice(at, at + 2)] : []));
  await cluster.equal(racks);
  for (const member of members) await expectCopies(member.port);
});

it.each([
  ["ring databases", []],
  ["strict shards", ["--strict", "all"]],
])("keeps the copies in %s with --members after a restart", async (_, mode) => {
  const flags = ["--members", "2", "--data", testDirectory(), ...mode];
  const first = await startNode({ flags });
  await copyFilters(first.port);
  await first.stop();
  await expectCopies((await startNode({ flags })).port);
});

it("keeps the copies that a standby has forwarded after it takes over", async () => {
  const [first, second] = await pairOptions();
  const owner = await startReady(first);
  const standby = await startReady({ ...second, listen: "127.0.0.1:0" });
  await copyFilters(standby.address!.port);
  await owner.close();
  await expectCopies(standby.address!.port);
});
