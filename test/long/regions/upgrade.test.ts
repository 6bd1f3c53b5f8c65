// Regions that were asleep when this build replaced the previous release.
import { afterAll, expect, it } from "vitest";
import { PREVIOUS } from "../package/released.ts";
import { asleep } from "./life.ts";
import { startRegions, stopRegions } from "./rig.ts";

afterAll(stopRegions);

const SCRIPT = "return redis.call('MDIGEST', KEYS[1])";
const CASES = [
  { writes: "primary", command: ["MDIGEST", "missing"] },
  { writes: "nearest", command: ["EVAL", SCRIPT, 1, "missing"] },
];

it.for(CASES)(
  "switch the ring format for a first $command.0, with writes at the $writes region",
  async ({ writes, command }, context) => {
    const regions = ["enam", "weur"];
    const options = { regions, writes, idleMs: 500 };
    const rig = await startRegions(context, { options }, PREVIOUS.release);
    await rig.formed(regions);
    await rig.at("enam", "SET", "key", "old");
    await asleep(rig, regions);
    await rig.upgrade();
    expect(await rig.at("weur", ...command)).toEqual([null]);
    for (const region of regions) {
      await expect.poll(() => rig.at(region, "MDIGEST", "missing")).toEqual([null]);
      expect(await rig.at(region, "GET", "key")).toBe("old");
    }
  },
);
