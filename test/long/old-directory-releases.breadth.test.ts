// Restores an old directory in a ring with members of release 0.5.0, which have no marks.
import { join } from "node:path";
import { expect, it } from "vitest";
import { testDirectory } from "../system/helpers/certificates.ts";
import { places, startCluster } from "../system/helpers/cluster-harness.ts";
import { takeImage } from "../system/helpers/directory-images.ts";
import { releasedMain } from "./package/released.ts";

const QUICK = [
  "--repair-settle-ms",
  "4000",
  "--max-stamp-ahead-ms",
  "1000",
  "--repair-interval-ms",
  "500",
];

it.for([
  { released: [0, 1], witness: 2, says: "The old files were set aside" },
  { released: [2], witness: 0, says: "start that member with an empty directory" },
])(
  "an old directory revives nothing if the members $released run 0.5.0",
  { timeout: 120_000 },
  async ({ released, witness, says }, context) => {
    const main = releasedMain(context, "fb668d00");
    const root = testDirectory();
    const cluster = await startCluster({
      places: places(3),
      flags: QUICK,
      flagsOf: (index) => ["--data", join(root, String(index))],
      runOf: (index) => (released.includes(index) ? { main } : {}),
    });
    const [first, , last] = cluster.members;
    await cluster.ready();
    await last!.send(["SET", "deleted", "1"]);
    await cluster.equal();
    await last!.stop();
    const restore = takeImage(join(root, "2"));
    await last!.start();
    await cluster.ready();
    await last!.send(["DEL", "deleted"]);
    await cluster.equal();
    for (const member of cluster.members) {
      await expect
        .poll(async () => (await member.send(["INFO", "ring"]))[0])
        .toContain("key_tombstones:0");
    }
    await last!.stop();
    restore();
    await last!.start();
    await cluster.members[witness]!.logs(says);
    if (!released.includes(2)) await last!.logs(/set aside.*is serving reads/s);
    expect(await first!.send(["EXISTS", "deleted"])).toEqual([":0\r\n"]);
  },
);
