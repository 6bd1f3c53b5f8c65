// A store in every region that Cloudflare has.
import { afterAll, expect, it } from "vitest";
import { REGION_NAMES } from "../../../src/regions/places.ts";
import { asleep, membersAre } from "./life.ts";
import { startRegions, stopRegions } from "./rig.ts";

afterAll(stopRegions);

it("forms and wakes within the limit on nested calls", { timeout: 600_000 }, async (context) => {
  const rig = await startRegions(context, { options: { regions: REGION_NAMES, idleMs: 2000 } });
  await rig.at("enam", "SET", "key", "first");
  await asleep(rig, REGION_NAMES);
  await membersAre(rig, REGION_NAMES);
  await rig.at("enam", "SET", "key", "second");
  await expect.poll(() => rig.at("apac", "GET", "key")).toBe("second");
  expect(await rig.servedBy("apac")).toBe("apac-ne");
  const { depth } = await rig.counters();
  console.log(`the deepest call had the level ${depth}`);
  expect(depth).toBeLessThanOrEqual(16);
});
