// Regions that were asleep when this build replaced the previous release.
import { afterAll, expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { PREVIOUS, type Release } from "../package/released.ts";
import { asleep } from "./life.ts";
import { startRegions, stopRegions } from "./rig.ts";

afterAll(stopRegions);

const SCRIPT = "return redis.call('MDIGEST', KEYS[1])";
/** The previous release may have the formats of this build, so its regions postpone the switch. */
const STARTS: { release: Release; formatUpgrade: string }[] = [
  { release: PREVIOUS.release, formatUpgrade: "postpone" },
  ...breadth(
    [],
    [
      { release: PREVIOUS.release, formatUpgrade: "auto" },
      { release: "31ed7bd0" as const, formatUpgrade: "auto" },
    ],
  ),
];
const CASES = [
  { writes: "primary", command: ["MDIGEST", "missing"] },
  { writes: "nearest", command: ["EVAL", SCRIPT, 1, "missing"] },
].flatMap((first) => STARTS.map((start) => ({ ...first, ...start })));

it.for(CASES)(
  "regions of $release with formatUpgrade $formatUpgrade use the newest ring format for a first $command.0, with writes at the $writes region",
  async ({ writes, command, release, formatUpgrade }, context) => {
    const regions = ["enam", "weur"];
    const options = { regions, writes, idleMs: 500 };
    const rig = await startRegions(context, { options: { ...options, formatUpgrade } }, release);
    await rig.formed(regions);
    await rig.at("enam", "SET", "key", "old");
    if (formatUpgrade === "postpone") {
      await expect(rig.at("weur", "MDIGEST", "missing")).rejects.toThrow("ring format");
    }
    await asleep(rig, regions);
    await rig.upgrade({ options });
    expect(await rig.at("weur", ...command)).toEqual([null]);
    for (const region of regions) {
      await expect.poll(() => rig.at(region, "MDIGEST", "missing")).toEqual([null]);
      expect(await rig.at(region, "GET", "key")).toBe("old");
    }
  },
);
