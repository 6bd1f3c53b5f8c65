// Tests that a long removal is atomic for readers on a member of the previous release, and that
// this release opens the files that the removal has left.
import { expect, it } from "vitest";
import { places, startCluster } from "../system/helpers/cluster-harness.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";
import { ask, askLocally } from "./package/upgrade-load.ts";
import { CURRENT, startUpgradedRing } from "./package/upgraded-ring.ts";

const ITEMS = Array.from({ length: 50_000 }, (_, i) => String(i));

it.for([0, 1])(
  "member %i of the previous release sees no partial removal",
  { timeout: 120_000 },
  async (at, context) => {
    const released = releasedMain(context, PREVIOUS.release);
    const cluster = await startCluster({
      places: places(2),
      runOf: (index) => (index === at ? { main: released } : {}),
    });
    await cluster.ready();
    const old = cluster.members[at]!;
    for (const member of cluster.members)
      await member.logs(`uses ring format ${PREVIOUS.ringFormat}`);
    for (const [index, sender] of cluster.members.entries()) {
      const key = `list${index}`;
      await ask(sender, "RPUSH", key, ...ITEMS);
      await cluster.equal();
      const trimming = ask(sender, "LTRIM", key, "-1", "-1");
      let length: unknown = ITEMS.length;
      while (length === ITEMS.length) length = await askLocally(old, "LLEN", key);
      expect([length, await trimming]).toEqual([1, "OK"]);
    }
  },
);

it("the previous release opens the files of a long removal", async (context) => {
  const released = releasedMain(context, PREVIOUS.release);
  const ring = await startUpgradedRing(released, []);
  const [first, second] = ring.members;
  for (const member of ring.members) await member.logs(`uses ring format ${PREVIOUS.ringFormat}`);
  // The last member keeps the ring in a format that the release can open.
  for (const member of [first, second]) await ring.restart(member, CURRENT);
  await ask(first, "RPUSH", "list", ...ITEMS);
  expect(await ask(first, "LTRIM", "list", "-1", "-1")).toBe("OK");
  await ring.cluster.equal();
  await ring.restart(first, released);
  expect(await askLocally(first, "LLEN", "list")).toBe(1);
  expect(first.log).not.toMatch(/damaged/);
});
