// Placement by hash slot is unavailable while a member runs release 0.2.0.
import { expect, it } from "vitest";
import { places, startCluster } from "../system/helpers/cluster-harness.ts";
import { releasedMain } from "./package/released.ts";

it("the switch to --hash slot is refused, and names the member to upgrade", async (context) => {
  const released = { main: releasedMain(context, "b8d9a48f") };
  const cluster = await startCluster({
    places: places(2),
    flags: ["--hash-tag", "{}"],
    runOf: (i) => (i === 1 ? released : {}),
  });
  await cluster.ready();
  const [upgraded, older] = cluster.members;
  const [reply] = await upgraded!.send(["RINGLET", "MEMBER", "PLAN", "HASH", "slot"]);
  expect(reply).toMatch(/^-RING_REFUSED .*only in ring format 4 or later/);
  expect(reply).toContain(`:${older!.peerPort}`);
});

it("a member with --hash slot refuses release 0.2.0, and both log why", async (context) => {
  const released = { main: releasedMain(context, "b8d9a48f") };
  const { members } = await startCluster({
    places: places(2),
    flagsOf: (i) => (i === 0 ? ["--hash", "slot"] : []),
    runOf: (i) => (i === 1 ? released : {}),
  });
  await members[0]!.logs(/--hash slot/);
  await members[1]!.logs(/--hash slot|its configuration of the cluster .* differs/);
  for (const member of members) expect(await member.status("/readyz")).toBe(503);
});
