// Tests the transactions, blocking pops and other commands of the host that the kernel forwards in runs.

import { expect, it } from "vitest";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { CALM_PATH } from "../../../../src/sim/network.ts";
import { recordStamp } from "../../../../src/store/replication/record-frames.ts";
import { type Command, type RingOptions, startRing, TWO_PER_RACK } from "./simulated-ring.ts";

const lines = (...texts: string[]): Command[] => texts.map((text) => text.split(" "));
const multi = (...texts: string[]) => lines("MULTI", ...texts, "EXEC");
const done = (...replies: unknown[]) => ["OK", ...replies.map(() => "QUEUED"), replies];
const error = (pattern: RegExp) => ({ error: expect.stringMatching(pattern) });
const hostCommands = ({ served }: SimNode) => served!.dispatcher.statistics.hostCommands.total;

const ONE_RACK = TWO_PER_RACK.slice(0, 2);

it.each<[string, RingOptions]>([
  ["at DC_QUORUM", {}],
  ["at DC_ONE", { settings: { readConsistency: "dc_one", writeConsistency: "dc_one" } }],
  ["with several owners", { places: TWO_PER_RACK }],
  ["with sole replicas, ordered by key", { places: ONE_RACK, settings: { pipelineOrder: "key" } }],
])("runs transactions without the host %s", async (_, options) => {
  const { nodes, ask } = await startRing({ cluster: { hashTag: "{}" }, ...options });
  for (const node of nodes) {
    const keys = [..."abcdefgh"].map((letter) => `{${letter.repeat(5)}${node.host}}`);
    const before = hostCommands(node);
    const replies = await ask(
      node,
      ...keys.flatMap((k) => [
        ...multi(`INCR ${k}`, `LPUSH ${k} x`, `ZADD ${k}z 1.2345678901234567e100 m`),
        ["INCR", k],
        ...multi(`GET ${k}`, `ZSCORE ${k}z m`),
      ]),
    );
    const each = [...done(1, error(/^WRONGTYPE/), 1), 2, ...done("2", "1.2345678901234567e+100")];
    expect(replies).toEqual(keys.flatMap(() => each));
    expect(hostCommands(node)).toBe(before);
    const [statistics] = await ask(node, ["INFO", "commandstats"]);
    expect(statistics).toContain("cmdstat_exec:calls=16,");
    expect(statistics).toMatch(/cmdstat_lpush:calls=8,.*failed_calls=8/);
  }
});

it("replicates the writes of each transaction with one stamp", async () => {
  const { nodes, ask, world } = await startRing();
  await ask(nodes[1], ...multi("SET a 1", "INCR b"), ...multi("SET c 1", "DEL c", "SET c 2"));
  await world.advance(100);
  for (const node of nodes) {
    const { store } = node.served!.node;
    const [a, b, c] = [..."abc"].map((key) => recordStamp(store, 0, Buffer.from(key))!.stamp);
    expect([a === b, c! > a!]).toEqual([true, true]);
    const replies = await ask(node, ...lines("RINGLET CONSISTENCY DC_ONE DC_ONE", "MGET a b c"));
    expect(replies[1]).toEqual(["1", "1", "2"]);
  }
});

it.each(["all", "key"] as const)(
  "runs each transaction once if long replies end a run, in the order %s",
  async (pipelineOrder) => {
    const options = { places: ONE_RACK, cluster: { hashTag: "{}" }, settings: { pipelineOrder } };
    const { nodes, ask, replicasOf } = await startRing(options);
    const keys = [..."abcdefgh"].map((letter) => `{${letter.repeat(5)}}`);
    expect(new Set(keys.map((key) => replicasOf(key)[0])).size).toBe(2);
    const value = "v".repeat(300_000);
    await ask(nodes[0], ...keys.map((key) => ["SET", key, value]));
    const commands = keys.flatMap((k) => multi(`INCR ${k}n`, `GET ${k}`, `INCR ${k}n`));
    expect(await ask(nodes[0], ...commands)).toEqual(keys.flatMap(() => done(1, value, 2)));
  },
);

it("applies WATCH, permissions and the rule for hash tags", async () => {
  const { nodes, ask } = await startRing({ cluster: { hashTag: "{}" } });
  const [node] = nodes;
  expect(
    await ask(node, ...lines("WATCH k", "INCR k"), ...multi("INCR k"), ...multi("INCR k")),
  ).toEqual(["OK", 1, "OK", "QUEUED", null, ...done(2)]);
  const execAs = async (rules: string, key: string) => {
    const logIn = lines(`ACL SETUSER u reset on >p ${rules}`, "AUTH u p");
    return (await ask(node, ...logIn, ...multi("INCR k", `INCR ${key}`))).at(-1);
  };
  expect(await execAs("~k* +@all", "other")).toEqual(error(/^EXECABORT/));
  expect(await execAs("~k* +@all -exec", "k")).toEqual(error(/^EXECABORT.*NOPERM/));
  const hostExecs = node.served!.dispatcher.table.get("exec")!.counters.calls;
  const execsBefore = hostExecs.total;
  expect(await execAs("~k* +@all", "k2")).toEqual([3, 1]);
  expect(hostExecs.total).toBe(execsBefore);
  expect(node.served!.dispatcher.ring!.crossTag!.counters.get("multi")?.total).toBe(1);
  await ask(node, ["CONFIG", "SET", "require-hash-tags", "yes"]);
  expect(await execAs("~k* +@all", "k2")).toEqual(error(/^EXECABORT/));
});

it("fails only EXEC if there is no quorum", async () => {
  const { nodes, ask, separate } = await startRing();
  separate(nodes[0], nodes[1]);
  separate(nodes[0], nodes[2]);
  const failure = error(/quorum/i);
  const replies = await ask(nodes[0], ...multi("INCR a", "GET a"), ["INCR", "a"]);
  expect(replies).toEqual(["OK", "QUEUED", "QUEUED", failure, failure]);
});

it.each<[string, RingOptions]>([
  ["three replicas", {}],
  ["a sole replica", { places: ONE_RACK }],
])("a pop in a pipeline blocks the later commands, with %s", async (_, options) => {
  const ring = await startRing({ cluster: { hashTag: "{}" }, ...options });
  const { ask, connect, finish, world } = ring;
  for (const node of ring.nodes) {
    const send = await connect(node);
    const early = send(...lines("LPUSH q a", "BRPOP q 0", "BRPOP q 0", "SET {q}done 1"));
    await world.advance(100);
    expect(await ask(node, ["DEL", "{q}done"])).toEqual([0]);
    await ask(node, ["LPUSH", "q", "b"]);
    expect(await finish(early)).toEqual([1, ["q", "a"], ["q", "b"], "OK"]);
    expect(await ask(node, ["DEL", "{q}done"])).toEqual([1]);
  }
});

it("pops available elements in the run of the earlier commands", async () => {
  const { nodes, ask } = await startRing();
  const before = hostCommands(nodes[1]);
  const commands = lines("RPUSH q a b", "BLPOP e q 0", "BRPOP q -1", "ZADD z 1 m", "BZPOPMIN z 0");
  const replies = await ask(nodes[1], ...commands);
  expect(replies).toEqual([2, ["q", "a"], error(/negative/), 1, ["z", "m", "1"]]);
  expect(hostCommands(nodes[1])).toBe(before);
});

it("a pop in a run does not overtake a blocked client", async () => {
  // With jitter, the woken client's pop can arrive later, and then rightly finds nothing.
  const path = { ...CALM_PATH, jitterMs: 0 };
  const { nodes, ask, connect, finish, world } = await startRing({ path });
  const blocked = (await connect(nodes[1]))(["BRPOP", "q", "0"]);
  await world.advance(100);
  expect(await ask(nodes[1], ...lines("LPUSH q a", "BRPOP q 1"))).toEqual([1, null]);
  expect(await finish(blocked)).toEqual([["q", "a"]]);
});

it("forwards ordinary commands of the host in runs, and counts them", async () => {
  const { nodes, ask, world } = await startRing();
  const before = hostCommands(nodes[1]);
  const replies = await ask(
    nodes[1],
    ...lines(
      "Json.Set j $ [1]",
      "SADD s a",
      "SRANDMEMBER s 2",
      "SUNION s t",
      "JSON.ARRAPPEND j $ 2",
    ),
    ...multi("INCRBYFLOAT f 1.5", "INCRBYFLOAT s 1", "JSON.GET j"),
  );
  expect(replies).toEqual([
    "OK",
    1,
    ["a"],
    ["a"],
    [2],
    ...done("1.5", error(/^WRONGTYPE/), "[1,2]"),
  ]);
  expect(hostCommands(nodes[1])).toBe(before);
  const [noGroup, arity, info] = await ask(
    nodes[1],
    ...lines("XPENDING x g", "JSON.GET", "INFO all"),
  );
  expect([noGroup, arity]).toEqual([error(/^NOGROUP/), error(/wrong number/)]);
  expect(info).toMatch(/cmdstat_incrbyfloat:calls=2,.*failed_calls=1/);
  expect(info).toMatch(/cmdstat_xpending:calls=1,.*errorstat_NOGROUP:count=1/s);
  await world.advance(100);
  for (const node of nodes) {
    const reads = lines("RINGLET CONSISTENCY DC_ONE DC_ONE", "JSON.GET j", "GET f");
    expect(await ask(node, ...reads)).toEqual(["OK", "[1,2]", "1.5"]);
  }
});

it("sends a long read of a run again through the host", async () => {
  const { nodes, ask } = await startRing();
  const before = hostCommands(nodes[1]);
  const commands = lines("SADD s a", "SRANDMEMBER s -200000", "SREM s a");
  const [added, drawn, removed] = await ask(nodes[1], ...commands);
  expect([added, (drawn as unknown[]).length, removed]).toEqual([1, 200_000, 1]);
  expect(hostCommands(nodes[1])).toBeGreaterThan(before);
});
