// WAIT, WAITAOF and the removal of a rack beside members of the previous release.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { RawClient } from "../system/differential/raw-client.ts";
import { places, startCluster } from "../system/helpers/cluster-harness.ts";
import { runRinglet } from "../system/helpers/harness.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";

it.for([
  { leaver: "an upgraded", old: [1] },
  { leaver: "an old", old: [1, 2] },
])("counts replicas, and removes the rack of $leaver member", async ({ old }, context) => {
  const released = { main: releasedMain(context, PREVIOUS.release) };
  const folder = mkdtempSync(join(tmpdir(), "ringlet-wait-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const cluster = await startCluster({
    places: places(3),
    flagsOf: (index) => ["--data", join(folder, String(index))],
    runOf: (index) => (old.includes(index) ? released : {}),
  });
  await cluster.ready();
  const { members } = cluster;
  const expectCopies = async (others: number) => {
    for (const member of members.slice(0, others + 1)) {
      const replies = await member.send(
        ["INCR", "n"],
        ["WAIT", others, 0],
        ["WAITAOF", 1, others, 0],
      );
      expect(replies.slice(1)).toEqual([`:${others}\r\n`, `*2\r\n:1\r\n:${others}\r\n`]);
    }
  };
  await expectCopies(2);
  const lasting = await RawClient.connect({ host: "127.0.0.1", port: members[0]!.port });
  onTestFinished(() => lasting.close());
  await lasting.send([["INCR", "m"]]);
  const flags = ["--lose-copy", "dc1/r3", "--node", `127.0.0.1:${members[0]!.port}`];
  const { stdout, stderr } = await runRinglet([
    "leave",
    `127.0.0.1:${members[2]!.peerPort}`,
    ...flags,
  ]);
  expect(stdout, stderr).toContain("the change is complete");
  await expectCopies(1);
  expect(
    await lasting.send([
      ["INCR", "m"],
      ["WAIT", 1, 0],
    ]),
  ).toEqual([":2\r\n", ":1\r\n"]);
  expect(await members[0]!.send(["GET", "n"])).toEqual(["$1\r\n5\r\n"]);
});
