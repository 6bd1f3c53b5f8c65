// Strict shards whose members are all killed.
import { join } from "node:path";
import { expect, it } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import { asClusterClient, HIGH, LOW, leaderOf, startSharded } from "./sharded-cluster.ts";

it("shards restart from their disks, and a shard that is down does not stop the other", async () => {
  const folder = testDirectory();
  const cluster = await startSharded({ flagsOf: (i) => ["--data", join(folder, String(i))] });
  const { members } = cluster;
  const increment = () =>
    Promise.all([LOW, HIGH].map((key, shard) => members[shard]!.send(["INCR", key])));
  expect((await increment()).flat()).toEqual([":1\r\n", ":1\r\n"]);
  await cluster.stop();
  await Promise.all(members.map((member) => member.start()));
  await cluster.ready();
  expect((await increment()).flat()).toEqual([":2\r\n", ":2\r\n"]);

  await Promise.all([1, 3, 5].map((index) => members[index]!.kill()));
  const low = await leaderOf(cluster, LOW);
  await expect
    .poll(() => asClusterClient(low, ["SET", LOW, 1], ["SET", HIGH, 1], ["CLUSTER", "INFO"]))
    .toEqual([
      "+OK\r\n",
      expect.stringMatching(/^-CLUSTERDOWN no member of shard 1.*the command was not run/),
      expect.stringMatching(/cluster_state:fail.*cluster_slots_fail:8192/s),
    ]);
}, 120_000);
