/** Scripts that never end, on real processes with strict databases. */
import { expect, it } from "vitest";
import { type ClusterMember, places, startCluster } from "../cluster-harness.ts";
import { newDirectory } from "../killed-under-load.ts";
import { until } from "../until.ts";

const FLAGS = ["--strict", "all", "--busy-reply-threshold", "200"];

const ask = async (member: ClusterMember, ...words: string[]) =>
  (await member.send(words))[0]!.replaceAll("\r\n", " ").trim();

const replies = (member: ClusterMember, words: string[], expected: RegExp) =>
  until(
    async () => expected.test(await ask(member, ...words)),
    () => `${words.join(" ")} never got ${expected}:\n${member.log}`,
  );

it("clients of all members get BUSY, SCRIPT KILL works, and a restart discards the script", async () => {
  const folders = await Promise.all([1, 2, 3].map(newDirectory));
  const cluster = await startCluster({
    places: places(3),
    flags: FLAGS,
    flagsOf: (index) => ["--data", folders[index]!],
  });
  await cluster.ready();
  const { members } = cluster;
  const [one, other] = members as [ClusterMember, ClusterMember];
  const elements = Array.from({ length: 10_000 }, (_, at) => String(at));
  expect(await ask(one, "RPUSH", "list", ...elements)).toBe(":10000");
  const reads = "while true do redis.call('LRANGE', 'list', 0, -1) end";

  for (const command of ["EVAL", "EVAL_RO"]) {
    const reply = ask(one, command, reads, "0");
    for (const member of members) await replies(member, ["LLEN", "list"], /^-BUSY /);
    expect(await ask(other, "SCRIPT", "KILL")).toBe("+OK");
    expect(await ask(other, "LLEN", "list")).toBe(":10000");
    expect(await reply).toMatch(/^-ERR Script killed by user with SCRIPT KILL/);
    for (const member of members) await replies(member, ["LLEN", "list"], /^:10000$/);
  }

  ask(one, "EVAL", `redis.call('LPOP', 'list') ${reads}`, "0").catch(() => undefined);
  for (const member of members) await replies(member, ["LLEN", "list"], /^-BUSY /);
  expect(await ask(other, "SCRIPT", "KILL")).toMatch(/^-UNKILLABLE /);
  await Promise.all(members.map((member) => member.kill()));
  await Promise.all(members.map((member) => member.start()));
  for (const member of members) await replies(member, ["LLEN", "list"], /^:10000$/);
});
