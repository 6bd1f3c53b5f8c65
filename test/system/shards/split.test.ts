// `ringlet shard split` over sockets. The cluster has one rack, so a shard is one member.
import { expect, it } from "vitest";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { serveInProcess } from "../cluster/in-process.ts";
import type { ClusterMember } from "../helpers/cluster-harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { asClusterClient, HIGH, LOW, slotOf, slotsAt } from "./sharded-cluster.ts";
import { addSpares, atRest, shardCommand, startOneShard } from "./splitting.ts";

const KEYS = Array.from({ length: 3000 }, (_, index) => `key:${index}`);
const LIBRARY =
  "#!lua name=lib\nredis.register_function('read', function(k) return redis.call('GET', k[1]) end)";
const SCRIPT = "return redis.call('INCR', KEYS[1])";

const run = async (member: ClusterMember, ...words: string[]) =>
  decodeReply((await asClusterClient(member, words))[0]!);

it("a split gives a spare member half of the slots, with their keys and the shard's scripts", async () => {
  const first = await startOneShard(1, [], []);
  const [old] = first.members as [ClusterMember];
  expect(await shardCommand(old, "split", "0")).toEqual({
    code: 1,
    output: expect.stringMatching(/nothing was changed: .* none in dc1\/r1\. .* higher --members/),
  });
  const cluster = await addSpares(first);
  const added = cluster.members[1]!;
  expect((await shardCommand(added, "status")).output).toContain(`Spare: 127.0.0.1:${added.port}`);
  expect((await shardCommand(old, "split", "7")).output).toContain("the only shard is 0");
  expect((await shardCommand(old, "cancel")).output).toContain("no shard is being split");

  await asClusterClient(old, ...KEYS.map((key) => ["SET", key, key]));
  await run(old, "SET", `${HIGH}lease`, "held", "EX", "1000");
  await run(old, "FUNCTION", "LOAD", LIBRARY);
  const digest = (await run(old, "SCRIPT", "LOAD", SCRIPT)) as string;
  await run(old, "FT.CREATE", "index", "SCHEMA", "name", "TAG", "text", "TEXT");
  await run(old, "FT.SYNUPDATE", "index", "group", "car", "auto");
  await run(old, "FT.DICTADD", "words", "cart");
  for (const tag of [LOW, HIGH]) await run(old, "HSET", `${tag}document`, "name", "same");
  await run(old, "HSET", `${HIGH}document`, "text", "auto");

  expect(await shardCommand(added, "split", "0")).toEqual({
    code: 0,
    output: expect.stringContaining("Shard 0 is split. The new shard 1 has the slots 8192-16383."),
  });
  const expectHalves = async () => {
    for (const [member, isHigh] of [
      [old, false],
      [added, true],
    ] as const) {
      const own = KEYS.filter((key) => slotOf(key) >= 8192 === isHigh);
      expect(((await run(member, "KEYS", "key:*")) as string[]).sort()).toEqual(own.sort());
      expect(await run(member, "GET", own[0]!)).toBe(own[0]);
      expect(await run(member, "FT.SEARCH", "index", "car", "NOCONTENT")).toEqual([
        1,
        `${HIGH}document`,
      ]);
      expect(
        await run(member, "FT.SPELLCHECK", "index", "aut|car", "TERMS", "INCLUDE", "words"),
      ).toEqual([
        ["TERM", "aut", [["0.5", "auto"]]],
        ["TERM", "car", [["0", "cart"]]],
      ]);
    }
  };
  await expectHalves();
  expect(await run(added, "TTL", `${HIGH}lease`)).toBeGreaterThan(900);
  expect(await run(added, "FCALL", "read", "1", `${HIGH}lease`)).toBe("held");
  expect(await run(added, "EVALSHA", digest, "1", `${HIGH}counter`)).toBe(1);
  expect((await asClusterClient(old, ["GET", `${HIGH}lease`]))[0]).toContain(`:${added.port}`);
  expect(await slotsAt(old)).toEqual([
    { from: 0, to: 8191, ports: [old.port] },
    { from: 8192, to: 16383, ports: [added.port] },
  ]);

  await atRest(old);
  const status = async () =>
    (await runInProcess(["status", "--node", `127.0.0.1:${added.port}`])).stdout;
  // The health reports of the members travel by gossip.
  await expect
    .poll(status)
    .toMatch(/^At risk: both members are up, but shard 0 has only one voter/);
  expect(await status()).toMatch(new RegExp(`\n1 +8192-16383 +127.0.0.1:${added.port} +\\d+ `));

  for (const member of cluster.members) await member.stop();
  await Promise.all(cluster.members.map((member) => member.start()));
  await cluster.ready();
  await expectHalves();
  expect(await run(added, "GET", `${HIGH}counter`)).toBe("1");
});

it("a node without strict shards refuses to split, and says which clusters can", async () => {
  const node = await serveInProcess();
  expect(await shardCommand(node, "split", "0")).toEqual({
    code: 1,
    output: expect.stringMatching(/standalone node, and nothing was changed.*--strict-shards/),
  });
  expect(await shardCommand(node, "split")).toMatchObject({ code: 2 });
});
