// Raft snapshots carry a large hash in slices, which the previous release must read too.
import { expect, it } from "vitest";
import { places, startCluster } from "../system/helpers/cluster-harness.ts";
import { newDirectory } from "../system/helpers/killed-under-load.ts";
import { until } from "../system/helpers/until.ts";
import { connect } from "../system/migration/servers.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";

const HASH = Object.fromEntries(
  Array.from({ length: 5000 }, (_, n) => [`field-${n}`, `${n}`.padEnd(300, "-")]),
);
/** More than the log that a leader retains for a member that lags. */
const FILLER_MB = 64;

it("a large hash reaches a member of the previous release, and survives a restart", async (context) => {
  const released = { main: releasedMain(context, PREVIOUS.release) };
  const folders = await Promise.all([1, 2, 3].map(newDirectory));
  const cluster = await startCluster({
    places: places(3),
    flags: ["--strict", "all", "--rewrite-min", "1mb"],
    flagsOf: (index) => ["--data", folders[index]!],
    runOf: (index) => (index === 2 ? released : {}),
  });
  await cluster.ready();
  const { members } = cluster;
  const [first, old] = [members[0]!, members[2]!];
  await old.stop();
  await until(async () => (await first.send(["SET", "probe", "1"]))[0] === "+OK\r\n");
  const { client } = connect(first.port);
  await client.hset("hash", HASH);
  await client.expire("hash", 10_000);
  for (let n = 0; n < FILLER_MB; n++) await client.set("filler", Buffer.alloc(2 ** 20, n));
  client.disconnect();
  const expectHash = async () => {
    await cluster.ready();
    for (const { port } of members) {
      const reader = connect(port).client;
      expect(await reader.hgetall("hash")).toEqual(HASH);
      expect(Number(await reader.ttl("hash"))).toBeGreaterThan(0);
      reader.disconnect();
    }
  };

  await old.start();
  await expectHash();
  expect(await old.page("/metrics")).toMatch(/^ringlet_strict_copied_states\S* [1-9]/m);
  for (const member of members) await member.stop();
  await Promise.all(members.map((member) => member.start()));
  await expectHash();
});
