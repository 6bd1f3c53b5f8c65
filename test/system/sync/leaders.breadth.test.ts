/** Tests offline pages while the members of strict databases fail, with real processes. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { it } from "vitest";
import { places, startCluster } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { newFolder, writeAcross } from "./crashes.ts";
import { Device } from "./device.ts";

it("runs each write once across leader changes, lost disks and a crash of all members", async () => {
  const folder = newFolder();
  const folderOf = (index: number) => join(folder, String(index));
  const cluster = await startCluster({
    places: places(3),
    flags: ["--strict", "all", "--disk-reserve", "64kb"],
    flagsOf: (index) => ["--data", folderOf(index)],
  });
  const { members } = cluster;
  await cluster.ready();
  const addressOf = (index: number) => ({ host: "127.0.0.1", port: members[index % 3]!.port });
  const device = new Device("key:");
  await until(async () => (await device.connect(addressOf(0))) === undefined);
  // Every member fails once, so the leader changes. Each comes back without its data.
  for (const [index, member] of members.entries()) {
    await writeAcross(device, async () => {
      await member.kill();
      return addressOf(index + 1);
    });
    rmSync(folderOf(index), { recursive: true });
    await member.start();
    await cluster.ready();
  }
  await writeAcross(device, async () => {
    await Promise.all(members.map((member) => member.kill()));
    await Promise.all(members.map((member) => member.start()));
    return addressOf(2);
  });
});
