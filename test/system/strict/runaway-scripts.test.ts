/** Scripts that never end, on real processes with strict databases. */
import { expect, it } from "vitest";
import { restartHere, startInProcess } from "../cluster/in-process.ts";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { startNode } from "../helpers/harness.ts";
import { newDirectory } from "../helpers/killed-under-load.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { connect, error } from "../shards/plain-client.ts";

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
  const cluster = await startInProcess({
    places: places(3),
    processes: [0, 1, 2],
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
  await restartHere(...members);
  for (const member of members) await replies(member, ["LLEN", "list"], /^:10000$/);
});

it("a long function fails PING and transactions as in Redis, and the node can be inspected", async () => {
  const node = await startNode({ flags: FLAGS });
  const [runner, early, late] = await Promise.all([connect(node), connect(node), connect(node)]);
  const library =
    "#!lua name=lib\nredis.register_function('spin', function() while true do end end)";
  expect(await runner.ask(["FUNCTION", "LOAD", library])).toBe("lib");
  await early.send("MULTI", "INCR n");
  const killed = runner.send("FCALL spin 0");
  await expect.poll(() => late.send("PING")).toEqual([error("BUSY ")]);

  const aborted = error("EXECABORT .*BUSY ");
  const refused = ["+OK\r\n", error("BUSY ")];
  expect(await early.send("EXEC")).toEqual([aborted]);
  expect(await early.send("MULTI", "INCR n", "EXEC")).toEqual([...refused, aborted]);
  expect(await late.send("MULTI", "INCR n")).toEqual(refused);
  const [, running]: [string, unknown[]] = await early.ask("FUNCTION STATS");
  expect(running.slice(0, 4)).toEqual(["name", "spin", "command", ["FCALL", "spin", "0"]]);
  expect(running[5]).toBeGreaterThan(0);
  const status = await runInProcess(["status", "--node", `${node.host}:${node.port}`]);
  expect(status).toMatchObject({ code: 0, stderr: "" });

  expect(await early.send("FUNCTION KILL", "PING")).toEqual(["+OK\r\n", "+PONG\r\n"]);
  expect(await killed).toEqual([error("ERR Script killed")]);
  expect(await late.send("EXEC", "GET n")).toEqual([error("EXECABORT .*previous"), "$-1\r\n"]);
});
