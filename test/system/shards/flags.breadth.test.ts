// --strict-shards on nodes and directories that it does and does not fit.
import { expect, it } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import { ClusterMember, freePorts, places, startCluster } from "../helpers/cluster-harness.ts";
import { asClusterClient, HIGH, LOW, SHARDED, slotsAt, startSharded } from "./sharded-cluster.ts";

const HOST = "127.0.0.1";

/** Starts a node without waiting until it is ready. */
async function launch(...flags: string[]): Promise<ClusterMember> {
  const [port, stats] = (await freePorts(2)) as [number, number];
  const ports = ["--listen", `${HOST}:${port}`, "--stats-listen", `${HOST}:${stats}`];
  const node = new ClusterMember(port, 0, { flags: [...ports, ...flags] });
  await node.start();
  return node;
}

async function start(...flags: string[]): Promise<ClusterMember> {
  const node = await launch(...flags);
  await node.ready();
  return node;
}

it("shards need database 0 to be strict", async () => {
  const refusal = /need database 0 to be strict/;
  await expect(start("--strict-shards", "yes")).rejects.toThrow(refusal);
  await expect(start("--strict-shards", "yes", "--strict", "1")).rejects.toThrow(refusal);
});

it("a standalone node has one shard, which its directory remembers", async () => {
  const data = ["--data", testDirectory()];
  const first = await start(...SHARDED, ...data);
  expect(await slotsAt(first)).toEqual([{ from: 0, to: 16383, ports: [first.port] }]);
  await first.send(["SET", "a", 1]);
  await first.stop();
  for (const flags of [[], ["--strict", "all"]]) {
    const again = await start(...flags, ...data);
    expect(await asClusterClient(again, ["GET", "a"], ["MSET", "a", 1, "b", 2])).toEqual([
      "$1\r\n1\r\n",
      expect.stringMatching(/^-CROSSSLOT/),
    ]);
    await again.stop();
  }
});

it("a directory with strict databases cannot get shards later", async () => {
  const data = ["--data", testDirectory()];
  const first = await start("--strict", "all", ...data);
  await first.send(["SET", "a", 1]);
  await first.kill();
  await expect(start(...SHARDED, ...data)).rejects.toThrow(/shards cannot be enabled later/);
});

it("a member without the flag is refused, and both members log the reason", async () => {
  const { members } = await startCluster({
    places: places(2),
    flagsOf: (index) => (index === 0 ? SHARDED : ["--strict", "all"]),
  });
  for (const member of members) await member.logs("was started with --strict-shards");
});

it("with unequal racks the remaining member is spare, and make-strict is refused", async () => {
  const cluster = await startSharded({
    places: places(2, 2).slice(0, 3),
    flags: ["--strict", "0"],
  });
  const [leader, spare] = cluster.members as [ClusterMember, ClusterMember];
  await spare.logs("The racks have different numbers of members");
  expect((await spare.send(["INFO", "cluster"]))[0]).toContain("shards:1\r\nstrict_shard:spare");
  await expect
    .poll(async () => (await asClusterClient(spare, ["GET", HIGH]))[0])
    .toMatch(new RegExp(`^-MOVED .*:${leader.port}`));
  // The spare member has no log, and so no log version of its own.
  expect((await spare.send(["FT._LIST"]))[0]).not.toContain("log version");
  expect((await spare.send(["RINGLET", "MAKE-STRICT", 1]))[0]).toContain("are fixed");
});

it("a shard of one member accepts no write before its cluster has formed", async () => {
  const peers = (await freePorts(2)).map((port) => `${HOST}:${port}`);
  const flags = [...SHARDED, "--peers", peers.join(), "--replicas", "1"];
  const first = await launch(...flags, "--dyn-listen", peers[0]!, "--request-timeout-ms", "500");
  const setBoth = () => asClusterClient(first, ["SET", LOW, 1], ["SET", HIGH, 1]);
  expect(await setBoth()).not.toContain("+OK\r\n");
  await start(...flags, "--dyn-listen", peers[1]!);
  await expect.poll(setBoth).toContain("+OK\r\n");
});
