// Restarts an owner on an old copy of its data directory.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { takeImage } from "../helpers/directory-images.ts";
import { Fleet, NO_VIOLATIONS } from "./fleet.ts";

// Only Linux routes all of 127.0.0.0/8 without configuration.
it.runIf(process.platform === "linux")(
  "an instance on an old directory sets it aside, and becomes an owner again",
  async () => {
    const fleet = new Fleet((await freePorts(1))[0], ELECTION);
    fleet.pauseMs = breadth(200, fleet.pauseMs);
    onTestFinished(() => fleet.close());
    const data = join(fleet.folder, "third");
    const first = await fleet.start();
    let [, third] = await Promise.all([fleet.start(), fleet.start({ data })]);
    const untilOwner = async () => {
      await expect.poll(async () => (await fleet.statusOf(third)).role).toBe("owner");
      await expect.poll(async () => (await fleet.statusOf(first)).health.status).toBe("healthy");
    };
    await untilOwner();
    await fleet.stop(third, "SIGKILL");
    const restore = takeImage(data);
    third = await fleet.start({ data }, third.host);
    await untilOwner();
    await fleet.fill(1000);
    await fleet.stop(third, "SIGKILL");
    restore();
    third = await fleet.start({ data }, third.host);
    await untilOwner();
    expect(readdirSync(data), third.log).toContain(".old-1");
    expect(await fleet.violations()).toEqual(NO_VIOLATIONS);
  },
  120_000,
);
