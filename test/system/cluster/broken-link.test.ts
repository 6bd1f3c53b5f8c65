// Clients and operators beside a broken link between two members, and beside another member's hung disk.
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { RingDescription } from "../../../src/cluster/report/view.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { RawClient } from "../differential/raw-client.ts";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { startInProcess } from "./in-process.ts";
import { PartitionedCluster } from "./partitions.ts";

async function statusAt({ port }: ClusterMember): Promise<string> {
  const { stdout } = await runInProcess(["status", "--node", `127.0.0.1:${port}`]);
  return stdout.replaceAll("\n", " ");
}

it("relays messages around a broken link, which the third member reports", async () => {
  const partitioned = await PartitionedCluster.start(places(3), [], undefined, []);
  const [third, from, to] = partitioned.cluster.members as [ClusterMember, ...ClusterMember[]];
  const subscriber = await RawClient.connect({ host: "127.0.0.1", port: to!.port });
  onTestFinished(() => subscriber.close());
  await subscriber.send([["SUBSCRIBE", "news"]]);
  const expectDelivery = async (...texts: string[]) => {
    await from!.send(...texts.map((text) => ["PUBLISH", "news", text]));
    const messages = await subscriber.receive(texts.length);
    expect(messages.map((text) => (decodeReply(text) as unknown[]).at(-1))).toEqual(texts);
  };

  await expect.poll(() => statusAt(third), { interval: 500 }).toMatch(/^Healthy/);
  partitioned.cutLink(1, 2);
  await expectDelivery("one", "two");
  await expect
    .poll(() => statusAt(third), { interval: 500 })
    .toMatch(
      new RegExp(
        `^Degraded: the link between \\S+:${from!.port} and \\S+:${to!.port} is broken.*check the firewall`,
      ),
    );
  const { tolerance }: RingDescription = JSON.parse(await third.page("/ring"));
  expect(tolerance!.availability).toMatchObject({ members: 0 });
  expect(from!.log).toContain("The link to a member is broken");
  await expectDelivery("three");

  await partitioned.heal();
  await expect.poll(() => statusAt(third), { interval: 500 }).toMatch(/^Healthy/);
  await expectDelivery("four");
});

it("reports the hung disk of another member, although writes are fast", async () => {
  const marker = join(temporaryFolder(), "hung");
  const run = {
    main: join(import.meta.dirname, "../helpers/slow-disk.mjs"),
    env: { HUNG_DISK_FILE: marker },
  };
  const cluster = await startInProcess({
    places: places(3),
    flagsOf: (index) => (index === 2 ? ["--data", temporaryFolder()] : []),
    runOf: (index) => (index === 2 ? run : {}),
    processes: [2],
  });
  await cluster.ready();
  const [first, , hung] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  const statusAfterWrite = async () => {
    await first.send(["SET", "key", "value"]);
    return statusAt(first);
  };

  writeFileSync(marker, "");
  await expect
    .poll(statusAfterWrite, { interval: 500 })
    .toMatch(new RegExp(`^Degraded: \\S+:${hung.port} has a disk that does not respond`));
  expect(hung.log).toContain("The disk does not respond");
  rmSync(marker);
  await expect.poll(statusAfterWrite, { interval: 500 }).toMatch(/^Healthy/);
});
