// Rings whose members are partly the previous release.
import { expect, it } from "vitest";
import { places, startCluster } from "../system/cluster-harness.ts";
import { runRinglet } from "../system/harness.ts";
import { testMixedRing } from "./package/mixed-ring.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";

testMixedRing(PREVIOUS.release);

it("a ring with a member of the previous release can switch to --hash slot", async (context) => {
  const released = { main: releasedMain(context, PREVIOUS.release) };
  const cluster = await startCluster({
    places: places(2),
    flags: ["--hash-tag", "{}"],
    runOf: (index) => (index === 1 ? released : {}),
  });
  await cluster.ready();
  const upgraded = cluster.members[0]!;
  await upgraded.send(["SET", "key", "value"]);
  const [plan] = await upgraded.send(["RINGLET", "MEMBER", "PLAN", "HASH", "slot"]);
  expect(plan).not.toMatch(/^-/);
  const { stdout, stderr } = await runRinglet([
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
