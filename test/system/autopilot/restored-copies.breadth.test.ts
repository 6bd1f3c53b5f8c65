// Restores all owners from copies that were made far apart.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { takeImage } from "../helpers/directory-images.ts";
import { Fleet, NO_VIOLATIONS } from "./fleet.ts";

const RING = { ...ELECTION, strict: "1", repairSettleMs: 4000, maxStampAheadMs: 1000 };

// Only Linux routes all of 127.0.0.0/8 without configuration.
it.runIf(process.platform === "linux")(
  "owners on older copies stay owners, and take the newest state",
  async () => {
    const fleet = new Fleet((await freePorts(1))[0], RING);
    onTestFinished(() => fleet.close());
    const folders = ["a", "b", "c"].map((name) => join(fleet.folder, name));
    let owners = await Promise.all(folders.map((data) => fleet.start({ data })));
    const untilHealthy = async () => {
      for (const owner of owners) {
        const expected = { role: "owner", health: { status: "healthy" } };
        await expect.poll(() => fleet.statusOf(owner), { timeout: 60_000 }).toMatchObject(expected);
      }
    };
    const restores = [];
    for (const folder of folders) {
      await untilHealthy();
      const isLast = folder === folders.at(-1);
      if (isLast) await fleet.fill(1000);
      await setTimeout(RING.repairSettleMs);
      await Promise.all(owners.map((owner) => fleet.stop(owner, "SIGKILL")));
      restores.push(takeImage(folder));
      if (isLast) for (const restore of restores) restore();
      owners = await Promise.all(folders.map((data, n) => fleet.start({ data }, owners[n]!.host)));
    }
    await untilHealthy();
    expect(folders.map((data) => readdirSync(data).includes(".old-1"))).toEqual([
      true,
      true,
      false,
    ]);
    expect(await fleet.violations()).toEqual(NO_VIOLATIONS);
  },
  240_000,
);
