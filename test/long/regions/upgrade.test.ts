// Regions that were asleep when this build replaced an earlier release.
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { testDirectory } from "../../system/helpers/certificates.ts";
import { PREVIOUS } from "../package/released.ts";
import { storeAs } from "../package/stored-fixtures.ts";
import { asleep } from "./life.ts";
import { startRegions, stopRegions } from "./rig.ts";

afterAll(stopRegions);

const SCRIPT = "return redis.call('MDIGEST', KEYS[1])";
/** The previous release may have the formats of this build, so its regions postpone the switch. */
const FORMAT_UPGRADES = breadth(["postpone"], ["postpone", "auto"]);
const CASES = [
  { writes: "primary", command: ["MDIGEST", "missing"] },
  { writes: "nearest", command: ["EVAL", SCRIPT, 1, "missing"] },
].flatMap((first) => FORMAT_UPGRADES.map((formatUpgrade) => ({ ...first, formatUpgrade })));

it.for(CASES)(
  "regions of the previous release with formatUpgrade $formatUpgrade use the newest ring format for a first $command.0, with writes at the $writes region",
  async ({ writes, command, formatUpgrade }, context) => {
    const regions = ["enam", "weur"];
    const options = { regions, writes, idleMs: 500 };
    const rig = await startRegions(
      context,
      { options: { ...options, formatUpgrade } },
      PREVIOUS.release,
    );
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

it.for(breadth(["23ea5052"] as const, ["31ed7bd0", "23ea5052", PREVIOUS.release] as const))(
  "stored regions of %s have their data, and replicate new writes",
  async (release, context) => {
    const regions = ["enam", "weur"];
    const options = { regions, writes: "nearest", idleMs: 500 };
    const folder = testDirectory();
    await storeAs(release, "regions", join(folder, "storage"), async () => {
      const old = await startRegions(context, { options }, release, folder);
      await old.formed(regions);
      for (const region of regions) await old.at(region, "SET", region, "old");
      await asleep(old, regions);
      await old.stop();
    });

    const rig = await startRegions(context, { options }, undefined, folder);
    expect(await rig.at("weur", "EVAL", SCRIPT, 1, "missing")).toEqual([null]);
    await rig.at("weur", "SET", "key", "new");
    for (const region of regions) {
      expect(await rig.at(region, "MGET", ...regions)).toEqual(["old", "old"]);
      await expect.poll(() => rig.at(region, "GET", "key")).toBe("new");
    }
    await rig.stop();
  },
);
