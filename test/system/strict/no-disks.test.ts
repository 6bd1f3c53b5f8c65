// Real strict members without disks that restart in turn.
import { expect, it } from "vitest";
import { startInProcess } from "../cluster/in-process.ts";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";

const OLD = "$3\r\nold\r\n";
const reply = async (member: ClusterMember, ...words: string[]) => (await member.send(words))[0];

it("keep their data through quick orderly restarts, and restart empty after losing it", async () => {
  const cluster = await startInProcess({
    places: places(3),
    flags: ["--strict", "all", "--save", ""],
  });
  await cluster.ready();
  const [last, ...first] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  expect(await reply(last, "SET", "key", "old")).toBe("+OK\r\n");
  for (const member of cluster.members) {
    expect((await member.stop()).stderr).not.toContain("last copy");
    await member.start();
  }
  for (const member of cluster.members) {
    await expect.poll(() => reply(member, "GET", "key")).toBe(OLD);
  }

  // Without time to pass its log on, a stop is like a crash.
  const stopAtOnce = async (member: ClusterMember) => {
    await member.send(["CONFIG", "SET", "drain-timeout-ms", "0"]);
    return member.stop();
  };
  for (const member of first) await stopAtOnce(member);
  await expect
    .poll(() => reply(last, "RINGLET", "GROUP", "STATUS", "strict"))
    .toMatch(/leader: none/);
  for (const member of first) {
    await member.start();
    await expect.poll(() => reply(member, "RINGLET", "GROUP", "STATUS", "strict")).toMatch(/term/);
  }
  expect((await stopAtOnce(last)).stderr).toContain("stops with the last copy");
  await last.start();
  for (const member of cluster.members) {
    await expect.poll(() => reply(member, "EXISTS", "key")).toBe(":0\r\n");
    expect(member.log).toContain("The strict databases restart empty");
  }
  expect(await reply(last, "APPEND", "key", "new")).toBe(":3\r\n");
  const { stdout } = await runInProcess(["status", "--node", `127.0.0.1:${first[0].port}`]);
  expect(stdout).toContain("The strict databases restarted empty");
});
