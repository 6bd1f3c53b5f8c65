// Compares the commands that the kernel forwards in runs with the same commands on the host's path.

import { expect, it } from "vitest";
import { commands } from "../../../../src/commands/commands.ts";
import { encodeRequest } from "../../../../src/engine/kernel-driver.ts";
import { RunContext } from "../../../../src/ring/commands/batches/run-context.ts";
import { keysOfRun } from "../../../../src/ring/commands/claims/key-lists.ts";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { keyIndexes } from "../../../../src/store/key-indexes.ts";
import { type Command, type RingOptions, startRing, TWO_PER_RACK } from "./simulated-ring.ts";

/** Splits commands at semicolons. Each @ becomes a hash tag. */
const parse = (text: string, tag = "t"): string[][] =>
  text.split(";").map((line) => line.trim().replaceAll("@", `{${tag}}`).split(" "));
const hostCommands = ({ served }: SimNode) => served!.dispatcher.statistics.hostCommands.total;

const IN_RUNS = `MSETNX @a 1 @b 12; MSETEX 2 @c x @d y EX 100; RENAME @c @e; RENAME @c @e; COPY @e @f;
  BITOP OR @g @a @b; LCS @a @b; PFADD @p x; PFMERGE @q @p; OBJECT encoding @a; HSET @h f v; HSCAN @h 0;
  SADD @s 1 2; SMOVE @s @t 1; SUNIONSTORE @u @s @t; SINTERCARD 2 @u @t LIMIT 5; SORT @u DESC;
  ZADD @z 1 m 2 n; ZUNIONSTORE @y 2 @z @t WEIGHTS 2 3; ZDIFF 2 @y @z; ZMPOP 2 @none @y MIN;
  BZMPOP 0 1 @y MAX; RPUSH @l a b c d; BLMOVE @l @m LEFT RIGHT 0; LMPOP 1 @l LEFT; BRPOP @none @l 0;
  XADD @x 1-1 f v; XGROUP Create @x streams 0; XREADGROUP GROUP streams c COUNT 1 STREAMS @x >;
  XREAD STREAMS @x @none 0 0; XINFO GROUPS @x; JSON.MSET @j $ 1 @k $ 2; JSON.MGET @j @k $;
  INCR @a; INCR @h; SET @a 1 NX; SADD @s 2; SREM @s 2; ZADD @z 1 m; EXPIRE @a 100; DEL @b @none @g;
  EVAL return(redis.call("SET",KEYS[2],ARGV[1])) 2 @a @b @c`;

const NOT_IN_RUNS = `COPY a b DB 1; SORT a by w*; SORT a GET #; GEORADIUS a 0 0 1 m STOREDIST b;
  HSCAN a 17; XREAD BLOCK 0 STREAMS a 0; XREAD COUNT 1 a; ZUNION 3 a b; ZUNION 0 a; ZUNION -1 a;
  ZUNION 4294967297 a; xgroup|destroy x a g; XGROUP HELP; EVAL s 0 a; EVAL s 2 a; MOVE a 1`;

const RINGS: [string, RingOptions][] = [
  ["three members", { cluster: { hashTag: "{}" } }],
  ["six members", { cluster: { hashTag: "{}" }, places: TWO_PER_RACK }],
];

/** Logging every command turns the fast paths off. */
const ON_HOST: Command = ["CONFIG", "SET", "slowlog-log-slower-than", "0"];

it("the kernel finds the same keys as the host, or leaves a command to the host", async () => {
  const { store } = (await startRing()).nodes[0].served!.node;
  const context = new RunContext(store);
  const bytesOf = (words: string[]) => words.map((word) => Buffer.from(word));
  const keysInKernel = (words: string[]) => {
    const request = encodeRequest(bytesOf(words));
    const start = context.place(request);
    return keysOfRun(store, start, start + request.length);
  };
  for (const words of parse(IN_RUNS)) {
    const parent = commands.find(({ name }) => name === words[0]!.toLowerCase())!;
    const row = parent.subcommands?.find(({ name }) => name === words[1]!.toLowerCase()) ?? parent;
    const keys = keyIndexes(row, bytesOf(words)).map((index) => words[index]);
    expect(keysInKernel(words), words.join(" ")).toEqual(keys);
  }
  for (const words of parse(NOT_IN_RUNS)) expect(keysInKernel(words), words.join(" ")).toEqual([]);
});

it.each(RINGS)(
  "runs have the replies and notifications of the host, with %s",
  async (_, options) => {
    const { nodes, ask, world } = await startRing(options);
    const node = nodes[1];
    const events: string[] = [];
    node.served!.dispatcher.channels.deliver = (_kind, channel, text) =>
      events.push(`${Buffer.from(channel)} ${Buffer.from(text)}`);
    const runAll = async (classes: string) => {
      await ask(node, ["FLUSHALL"], ["CONFIG", "SET", "notify-keyspace-events", classes]);
      await world.advance(100);
      const before = hostCommands(node);
      const replies = await ask(node, ...parse(IN_RUNS));
      await world.advance(100);
      replies.push(await ask(node, ...parse(`MULTI; ${IN_RUNS}; BLPOP @none 0; EXEC`, "other")));
      await world.advance(100);
      return { replies, events: events.splice(0), usedHost: hostCommands(node) > before };
    };
    const [silent, notifying] = [await runAll(""), await runAll("KAn")];
    expect((await runAll("Km")).events).toContain("__keyspace@0__:{t}none keymiss");
    await ask(node, ON_HOST);
    const expected = await runAll("KAn");
    expect([expected.usedHost, expected.events.length > 50]).toEqual([true, true]);
    expect(notifying).toEqual({ ...expected, usedHost: false });
    expect(silent).toEqual({ replies: expected.replies, events: [], usedHost: false });
  },
);

it("sole replicas send notifications for the writes of all members' clients", async () => {
  const settings = { keyspaceEvents: "E$" };
  const { nodes, ask, world } = await startRing({ places: TWO_PER_RACK.slice(0, 2), settings });
  const changed: string[] = [];
  nodes[0].served!.dispatcher.channels.deliver = (_kind, _channel, key) =>
    changed.push(`${Buffer.from(key)}`);
  const keys = [..."abcdefgh"].map((letter) => letter.repeat(5));
  await ask(nodes[0], ...keys.map((key) => ["SET", key, "v"]));
  await world.advance(100);
  expect(changed.sort()).toEqual(keys);
});

it.each(RINGS)("tracks the keys of reads in runs, with %s", async (_, options) => {
  const { nodes, ask, connect, finish, world } = await startRing(options);
  const send = await connect(nodes[1]);
  await ask(nodes[0], ...parse("SET a 1; HSET h f v"));
  await finish(send(["CLIENT", "TRACKING", "ON"]));
  const { tracker } = [...nodes[1].served!.dispatcher.clients].find(
    ({ session }) => session.tracker,
  )!.session;
  const before = hostCommands(nodes[1]);
  const replies = await finish(send(...parse("GET a; HGET h f; MGET a bbbbb ccccc")));
  expect(replies).toEqual(["1", "v", ["1", null, null]]);
  expect(hostCommands(nodes[1])).toBe(before);
  await ask(nodes[0], ...parse("SET a 2; SET ccccc 1"));
  await world.advance(100);
  expect([[...tracker!.keys], tracker!.pending.heldBy]).toEqual([["h", "bbbbb"], 0]);
  await finish(send(...parse("CLIENT TRACKING ON OPTIN; GET a")));
  expect(tracker!.keys.has("a")).toBe(false);
});

it.each(RINGS)(
  "leaves only writes of cached keys to a tracking client's host, with %s",
  async (_, options) => {
    const { nodes, ask, connect, finish } = await startRing(options);
    const send = await connect(nodes[1]);
    await finish(send(["CLIENT", "TRACKING", "ON"]));
    await finish(send(["GET", "{t}cached"]));
    const before = hostCommands(nodes[1]);
    expect(await finish(send(...parse("SET @a 1; INCR @a; HSET @h f v")))).toEqual(["OK", 2, 1]);
    expect(hostCommands(nodes[1])).toBe(before);
    expect(await finish(send(...parse("SET @a 5; SET @cached 1")))).toEqual(["OK", "OK"]);
    expect(hostCommands(nodes[1])).toBe(before + 2);
    expect(await ask(nodes[0], ...parse("MGET @a @cached"))).toEqual([["5", "1"]]);
  },
);

it("a member with all keys answers SCAN and DBSIZE as the other members do for it", async () => {
  const { nodes, ask, world } = await startRing();
  const keys = Array.from({ length: 300 }, (_, i) => `key${i}`);
  await ask(nodes[0], ...keys.map((key) => ["SET", key, "v"]));
  await world.advance(100);
  const [size, random, first] = await ask(nodes[0], ...parse("DBSIZE; RANDOMKEY; SCAN 0 COUNT 40"));
  expect([size, keys.includes(random as string)]).toEqual([300, true]);
  let [cursor, found] = first as [string, string[]];
  expect(cursor).not.toBe("0");
  while (cursor !== "0") {
    const scan = ["SCAN", cursor, "COUNT", "40"];
    const [page] = (await ask(nodes[0], scan)) as [[string, string[]]];
    expect(await ask(nodes[1], scan)).toEqual([page]);
    cursor = page[0];
    found = [...found, ...page[1]];
  }
  expect(found.sort()).toEqual(keys.sort());
});
