// Tests that replicas which have silently diverged are detected and repaired, both by `ringlet
// repair` and automatically.
import { expect, it } from "vitest";
import { DnodeClient, request } from "../dnode/dnode-client.ts";
import {
  type Cluster,
  type ClusterMember,
  places,
  startCluster,
} from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";

/**
 * Writes to one member alone: a Dynomite node asks every rack by itself, so nobody passes on what
 * it asks.
 */
async function writeAlone(member: ClusterMember, ...commands: string[][]): Promise<void> {
  const peer = await DnodeClient.connect(member.peerPort);
  peer.write(commands.map((command, id) => request(id + 1, command)).join(""));
  await peer.answers(commands.length);
  peer.destroy();
}

async function differ(cluster: Cluster): Promise<void> {
  const [one, two, three] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  for (let i = 0; i < 200; i++) await one.send(["SET", `common:${i}`, "x"]);
  await cluster.equal();
  await writeAlone(one, ["SET", "one", "1"], ["DEL", "common:1"]);
  await writeAlone(two, ["SET", "two", "2"], ["SET", "common:2", "newer"]);
  await writeAlone(three, ["HSET", "three", "field", "3"], ["SET", "one", "newer"]);
  const digests = await Promise.all(
    cluster.members.map((member) => member.sendAtOne(["RINGLET", "DIGEST"])),
  );
  expect(new Set(digests.map(String)).size).toBe(3);
}

async function expectRepaired(cluster: Cluster): Promise<void> {
  await cluster.equal();
  for (const member of cluster.members) {
    expect(
      await member.sendAtOne(
        ...[
          ["GET", "one"],
          ["GET", "common:1"],
          ["GET", "common:2"],
          ["HGET", "three", "field"],
        ],
      ),
    ).toEqual(["$5\r\nnewer\r\n", "$-1\r\n", "$5\r\nnewer\r\n", "$1\r\n3\r\n"]);
  }
}

it("ringlet repair makes replicas equal and reports its work, and status shows when it ran", async () => {
  const cluster = await startCluster({
    places: places(3),
    flags: ["--repair-interval-ms", "0"],
  });
  await cluster.ready();
  await differ(cluster);
  const [, two] = cluster.members as [ClusterMember, ClusterMember];
  const stats = ["--stats", two.statsUrl];
  expect((await runRinglet(["status", ...stats])).stdout).toMatch(/100.0 % +not yet +127/);

  const repaired = await runRinglet(["repair", "--node", `127.0.0.1:${two.port}`]);
  expect(repaired.stdout).toMatch(/^MEMBER +RANGES +REPAIRED HERE +REPAIRED THERE\n/);
  expect(repaired.stdout.match(/ equal$/gm)).toHaveLength(2);
  expect(repaired.code).toBe(0);
  await expectRepaired(cluster);
  expect((await runRinglet(["status", ...stats])).stdout).toMatch(/100.0 % +\d+ s ago +127/);
  expect(await two.page("/metrics")).toMatch(/^ringlet_repair_records_total{side="here"} [1-9]/m);

  await cluster.members[0]!.kill();
  await until(
    async () => (await runRinglet(["repair", "--node", `127.0.0.1:${two.port}`])).code === 1,
    () => "a member that is down is said to be equal",
  );
});

it("background repair makes replicas equal, and removes tombstones that all replicas hold", async () => {
  const cluster = await startCluster({
    places: places(3),
    flags: [
      "--repair-interval-ms",
      "0",
      "--repair-settle-ms",
      "1000",
      "--max-stamp-ahead-ms",
      "250",
    ],
  });
  await cluster.ready();
  await differ(cluster);
  for (const member of cluster.members) {
    expect(await member.send(["CONFIG", "SET", "repair-interval-ms", "200"])).toEqual(["+OK\r\n"]);
  }
  await expectRepaired(cluster);
  for (const member of cluster.members) {
    await until(
      async () =>
        /^ringlet_repair_collected_tombstones_total [1-9]/m.test(await member.page("/metrics")),
      () => "the tombstone stays",
    );
  }
  await expectRepaired(cluster);
});
