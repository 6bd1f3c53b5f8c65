// Restores an old copy of the directory of a whole machine, with strict shards and a ring database.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { takeImage } from "../helpers/directory-images.ts";
import { expectKeys, untilReady, writeKeys } from "./machine.ts";
import { network } from "./network.ts";
import { databasesOf, untilRedundant } from "./runbook.ts";

// Only Linux routes all of 127.0.0.0/8 without configuration.
it.runIf(process.platform === "linux")(
  "all members of a machine on an old volume copy the data again",
  async () => {
    const { flagsOf, peers, start } = await network();
    const data = flagsOf(3, 2).at(-1)!;
    const flags = [...peers(3), "--strict", "0"];
    const startThird = () => start(3, 2, flags);
    const machines = await Promise.all([startThird(), start(1, 2, flags), start(2, 2, flags)]);
    for (const machine of machines) await untilReady(machine);
    await machines[0].stop();
    const restore = takeImage(data);
    let third = await startThird();
    await untilReady(third);
    for (const client of await databasesOf(third)) await writeKeys(client);
    await third.stop();
    restore();
    third = await startThird();
    for (const member of ["member-0", "member-1"]) {
      await expect.poll(() => readdirSync(join(data, member))).toContain(".old-1");
    }
    await untilReady(third);
    await untilRedundant(third);
    for (const client of await databasesOf(third)) await expectKeys(client);
  },
  180_000,
);
