// Tests rings with one replica of each key, whose members run commands without batches or looks.

import { afterEach, describe, expect, it, vi } from "vitest";
import { RunBatches } from "../../../../src/ring/commands/batches/run-batches.ts";
import { Looks } from "../../../../src/ring/commands/claims/looks.ts";
import { isError, type Reply } from "../../../../src/sim/client/replies.ts";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { breadth } from "../../../breadth.ts";
import { type Command, type RingOptions, startRing } from "./simulated-ring.ts";

afterEach(() => vi.restoreAllMocks());

const placeAt = (n: number, tokens = "", rack = "rack1") => ({
  host: `10.0.1.${n}`,
  datacenter: "dc1",
  rack,
  tokens,
});

/** Starts two members in one rack. `owner` stores the hash tag {a}, and `other` the tag {b}. */
async function startPair(options: RingOptions = {}) {
  const ring = await startRing({
    places: [placeAt(1, "0"), placeAt(2, String(2 ** 31))],
    cluster: { hash: "slot", hashTag: "{}" },
    ...options,
    settings: { pipelineOrder: "key", ...options.settings },
  });
  await ring.until(() => ring.nodes.every((node) => storeOf(node).ordersWrites));
  const [owner, other] = [ring.replicasOf("{a}")[0]!, ring.replicasOf("{b}")[0]!];
  expect(owner).not.toBe(other);
  return { ...ring, owner, other };
}

const storeOf = (node: SimNode) => node.served!.node.store;
const tombstonesOf = (node: SimNode) =>
  storeOf(node).kernel.tombstoneCount(0) + storeOf(node).counter("removedElements");
const numbers = (length: number) => Array.from({ length }, (_, i) => i);
const errorOf = (reply: Reply | undefined) => (isError(reply) ? reply.error : reply);

/** Increments a key that the script does not declare. */
const UNDECLARED = "return redis.call('INCR', KEYS[1] .. ':undeclared')";
const LEVELS = ["dc_one", "dc_quorum", "dc_safe_quorum", "dc_each_safe_quorum"] as const;

describe.each(LEVELS)("a sole replica at %s", (level) => {
  const settings = { readConsistency: level, writeConsistency: level };
  const commands: Command[] = [
    ["INCR", "{a}n"],
    ["RPUSH", "{a}list", "x", "y"],
    ["LMOVE", "{a}list", "{a}done", "LEFT", "RIGHT"],
    ["MSET", "{a}1", "1", "{a}2", "2"],
    ["RENAME", "{a}1", "{a}3"],
    ["MGET", "{a}1", "{a}2", "{a}3"],
    ["EVAL", UNDECLARED, "1", "{a}n"],
    ["MULTI"],
    ["INCR", "{a}n"],
    ["EVAL", UNDECLARED, "1", "{a}n"],
    ["EXEC"],
    ["DEL", "{a}2", "{a}3", "{a}4"],
    ["LRANGE", "{a}done", "0", "-1"],
  ];
  const replies = [1, 2, "x", "OK", "OK", [null, "2", "1"], 1, "OK", "QUEUED", "QUEUED", [2, 2], 2];

  it("runs the commands, scripts and transactions of its clients without a batch", async () => {
    const { ask, owner } = await startPair({ settings });
    const runs = vi.spyOn(RunBatches.prototype, "add");
    const entries = vi.spyOn(RunBatches.prototype, "addEntries");
    expect(await ask(owner, ...commands)).toEqual([...replies, ["x"]]);
    expect([runs.mock.calls.length, entries.mock.calls.length]).toEqual([0, 0]);
  });

  it("runs those of another member's clients without a look or frames", async () => {
    const { ask, owner, other } = await startPair({ settings });
    const looks = vi.spyOn(Looks.prototype, "look");
    const frames = vi.spyOn(storeOf(owner), "beginEffects");
    expect(await ask(other, ...commands)).toEqual([...replies, ["x"]]);
    expect([looks.mock.calls.length, frames.mock.calls.length]).toEqual([0, 0]);
  });
});

describe.each(["dc_one", "dc_quorum"] as const)("a sole replica at %s", (level) => {
  const start = ({ settings, ...options }: RingOptions = {}) =>
    startPair({
      ...options,
      settings: { readConsistency: level, writeConsistency: level, ...settings },
    });

  it("refuses a script's command on a key of another member, however often it runs", async () => {
    const { ask, owner, other } = await start();
    const script = ["EVAL", "return redis.call('SET', '{b}', 1)", "1", "{a}"];
    for (const node of [owner, other]) {
      const replies = await ask(node, ...numbers(300).map(() => script));
      expect(new Set(replies.map(errorOf))).toEqual(
        new Set([expect.stringContaining("the script uses a key with other owners")]),
      );
    }
    expect([storeOf(owner), storeOf(other)].map(({ databases }) => databases[0]!.size)).toEqual([
      0, 0,
    ]);
  });

  it("waits for the earlier commands of a pipeline in the order `all`", async () => {
    const ring = await start({ latencyMs: () => 20, settings: { pipelineOrder: "all" } });
    const pipeline = await ring.connect(ring.owner);
    const replies = pipeline(["GET", "{b}"], ["INCR", "{a}"]);
    await ring.world.advance(40);
    expect(storeOf(ring.owner).databases[0]!.size).toBe(0);
    expect(await ring.finish(replies)).toEqual([null, 1]);
  });

  it.each(["owner", "other"] as const)(
    "fails EXEC at the %s if a watched key was created and deleted",
    async (at) => {
      const ring = await start();
      const client = await ring.connect(ring[at]);
      const transaction = () => ring.finish(client(["MULTI"], ["SET", "{a}", "1"], ["EXEC"]));
      await ring.finish(client(["WATCH", "{a}"]));
      await ring.ask(ring.owner, ["SET", "{a}", "1"], ["DEL", "{a}"]);
      await ring.ask(ring.owner, ...numbers(2000).map((i) => ["SET", `{a}${i}`, "1", "PX", "1"]));
      await ring.world.advance(5000);
      expect(tombstonesOf(ring.owner)).toBeLessThan(20);
      expect((await transaction())[2]).toBeNull();
      await ring.finish(client(["WATCH", "{a}"]));
      await ring.ask(ring.owner, ["SET", "{a}other", "1"], ["DEL", "{a}other"]);
      expect((await transaction())[2]).toEqual(["OK"]);
    },
  );

  it("deletes a whole collection that was written while another member's DEL was on its way", async () => {
    const ring = await start({
      latencyMs: (from, to) => (from === "10.9.9.9" || to === "10.9.9.9" ? 0.1 : 20),
    });
    const [atOwner, atOther] = [await ring.connect(ring.owner), await ring.connect(ring.other)];
    await ring.finish(atOwner(["SADD", "{a}", "old"]));
    const deleted = atOther(["DEL", "{a}"]);
    await ring.world.advance(10);
    await ring.finish(atOwner(["SADD", "{a}", "new"]));
    const sizes = new Set<Reply | undefined>();
    while (!sizes.has(0)) sizes.add((await ring.finish(atOwner(["SCARD", "{a}"])))[0]);
    expect([sizes, await ring.finish(deleted)]).toEqual([new Set([2, 0]), [1]]);
  });

  it("serves blocked clients of both members in their order", async () => {
    const { ask, connect, finish, world, owner, other } = await start();
    const popped = [];
    for (const node of [other, owner]) {
      popped.push((await connect(node))(["BLPOP", "{a}", "0"]));
      await world.advance(50);
    }
    await ask(owner, ["RPUSH", "{a}", "first"]);
    expect(await finish(popped[0]!)).toEqual([["{a}", "first"]]);
    await ask(owner, ["EVAL", "redis.call('RPUSH', KEYS[1], 'second')", "1", "{a}"]);
    expect(await finish(popped[1]!)).toEqual([["{a}", "second"]]);
  });

  it.each(["owner", "other"] as const)(
    "accepts writes through the %s again as soon as DEL has freed memory",
    async (at) => {
      const ring = await start({ settings: { maxMemoryBytes: 200_000 } });
      const set = (prefix: string) => (i: number) => ["SET", `{a}${prefix}${i}`, "1"];
      const replies = await ring.ask(ring[at], ...numbers(4000).map(set("old")));
      const stored = replies.filter((reply) => reply === "OK").length;
      expect(errorOf(replies.at(-1))).toMatch(/^OOM command not allowed/);
      const refused = await ring.ask(ring[at], ["MULTI"], set("old")(9999), ["EXEC"]);
      expect(errorOf(refused[2])).toMatch(/^EXECABORT .*OOM/);
      await ring.ask(ring[at], ...numbers(1000).map((i) => ["DEL", `{a}old${stored - 1 - i}`]));
      const again = await ring.ask(ring[at], ...numbers(900).map(set("new")));
      expect(new Set(again)).toEqual(new Set(["OK"]));
    },
  );

  it("passes the longest error for a full member on to the clients of another member", async () => {
    const { ask, owner, other } = await start({ settings: { maxMemoryBytes: 200_000 } });
    const error = "OOM ".padEnd(256, "0123456789");
    for (const store of [owner, other].map(storeOf)) {
      store.setCeilingError(error);
      store.kernel.setCeiling(2 ** 30, 2);
    }
    storeOf(owner).setMaxMemory(1, "noeviction");
    const replies = await ask(other, ...numbers(20).map((i) => ["SET", `{a}${i}`, "1"]));
    expect(new Set(replies.map(errorOf))).toEqual(new Set([error]));
  });

  it("reports a full disk as MISCONF to the clients of another member", async () => {
    const { ask, owner, other } = await start();
    storeOf(owner).refuseWrites("MISCONF the disk is full");
    const writes: Command[] = [
      ["SET", "{a}", "1"],
      ["SET", "{a}", "x".repeat(300_000)],
      ["MSET", "{a}1", "1", "{a}2", "2"],
      ["INCR", "{a}"],
      ["RPUSH", "{a}", "x"],
    ];
    for (const write of writes) expect(errorOf((await ask(other, write))[0])).toMatch(/^MISCONF /);
  });

  it("frees expired keys and popped elements within seconds", async () => {
    const { ask, world, owner } = await start();
    const each = numbers(2000);
    await ask(owner, ...each.map((i) => ["SET", `{a}${i}`, "1", "PX", "100"]));
    await ask(owner, ["RPUSH", "{a}", "last", ...each.map(String)], ["RPOP", "{a}", "2000"]);
    await world.advance(4000);
    expect([tombstonesOf(owner), storeOf(owner).databases[0]!.size]).toEqual([0, 1]);
  });

  it("evicts keys without --cache, and then refuses a second rack", async () => {
    const { ask, owner } = await start({
      areChanging: true,
      settings: { maxMemoryBytes: 400_000, maxMemoryPolicy: "allkeys-lru" },
    });
    const replies = await ask(owner, ...numbers(10_000).map((i) => ["INCR", `{a}${i}`]));
    expect(new Set(replies)).toEqual(new Set([1]));
    expect(storeOf(owner).counter("usedBytes")).toBeLessThanOrEqual(400_000);
    const { memberRequests } = owner.served!.node.ring!.keeper;
    const joining = { address: { host: "10.0.1.9", port: 8101 }, rack: "rack2" };
    await expect(memberRequests.join(joining)).rejects.toThrow("a further rack adds replicas");
  });

  it("answers with errors, and never with nil, while it restarts", async () => {
    const ring = await start({ disks: true });
    const { owner, other } = ring;
    await ring.ask(other, ["SET", "{a}", "1"], ["HSET", "{a}hash", "field", "1"]);
    const client = await ring.connect(other);
    const reads = [
      ["GET", "{a}"],
      ["HGET", "{a}hash", "field"],
      ["MGET", "{a}", "{b}"],
    ];
    const seen = new Set<string>();
    owner.crash("process");
    for (let round = 0; round < 100; round++) {
      if (round === 20) owner.start();
      for (const reply of await ring.finish(client(...reads)))
        seen.add(isError(reply) ? "error" : JSON.stringify(reply));
      await ring.world.advance(10);
    }
    expect(seen).toEqual(new Set(["error", '"1"', '["1",null]']));
    owner.crash("process");
    await ring.world.advance(100);
    for (const reply of await ring.finish(client(...reads, ["INCR", "{a}"])))
      expect(errorOf(reply)).toContain(
        "the only member that stores the key, is down or restarting",
      );
  });

  it("has the same data after a crash, while keys come and go and files are rewritten", async () => {
    const ring = await start({
      disks: true,
      settings: { rewriteMinBytes: 4096, fsync: "always" },
    });
    const pick = (length: number) => Math.floor(Math.random() * length);
    const choices = (n: number, item: string): Command[] => [
      ["INCR", `{a}string${n}`],
      ["DEL", `{a}string${n}`, `{a}${["list", "set"][pick(2)]}${n}`],
      ["RPUSH", `{a}list${n}`, item],
      ["LPOP", `{a}list${n}`, "2"],
      ["SADD", `{a}set${n}`, item],
      ["SREM", `{a}set${n}`, "0", "1", "2"],
      ["EXPIREAT", `{a}set${n}`, "9000000000"],
      ["RENAME", `{a}list${n}`, `{a}list${pick(4)}`],
      ["EVAL", "redis.call('DEL', KEYS[1]) redis.call('SADD', KEYS[1], 3)", "1", `{a}set${n}`],
    ];
    const reads = numbers(4).flatMap((n) => [
      ["GET", `{a}string${n}`],
      ["LRANGE", `{a}list${n}`, "0", "-1"],
      ["SMISMEMBER", `{a}set${n}`, "0", "1", "2", "3"],
      ["EXPIRETIME", `{a}set${n}`],
    ]);
    for (let round = 0; round < breadth(3, 100); round++) {
      const clients = [await ring.connect(ring.owner), await ring.connect(ring.other)];
      for (let turn = 0; turn < 40; turn++) {
        const commands = numbers(8).map(() => choices(pick(4), String(pick(4)))[pick(9)]!);
        await ring.finish(clients[pick(2)]!(...commands));
      }
      const before = await ring.ask(ring.owner, ...reads);
      ring.owner.crash("power");
      ring.owner.start();
      await ring.whole();
      expect(await ring.ask(ring.owner, ...reads)).toEqual(before);
    }
  });
});

it.each(LEVELS.slice(0, breadth(2, 3)))(
  "a join at %s loses no write of a sole replica",
  async (level) => {
    const ring = await startPair({
      // The clients never pause, so the latency sets the number of rounds.
      latencyMs: () => breadth(6, 2),
      areChanging: true,
      settings: { readConsistency: level, writeConsistency: level },
    });
    const tags = numbers(12).map((i) => `{${i}}`);
    const errors: Reply[] = [];
    let rounds = 0;
    let isOver = false;
    const load = async (pipeline: Awaited<ReturnType<typeof ring.connect>>) => {
      const commands = tags.flatMap((tag) => [
        ["INCR", `${tag}n`],
        ["LPUSH", `${tag}list`, "x"],
        ["EVAL", UNDECLARED, "1", `${tag}n`],
        ["SET", `${tag}gone`, "x"],
        ["DEL", `${tag}gone`],
      ]);
      for (; !isOver; rounds++) errors.push(...(await pipeline(...commands)).filter(isError));
    };
    const connections = [await ring.connect(ring.owner), await ring.connect(ring.other)];
    const clients = connections.map(load);
    await ring.until(() => rounds > 3);
    const joined = ring.cluster.join(placeAt(3));
    await ring.until(() => ring.cluster.document?.members.length === 3 && ring.cluster.isWhole);
    const roundsAtEnd = rounds;
    await ring.until(() => rounds > roundsAtEnd + 3);
    isOver = true;
    await ring.finish(Promise.all(clients));
    expect(errors).toEqual([]);
    expect(tags.filter((tag) => ring.replicasOf(tag)[0] === joined)).not.toEqual([]);
    for (const tag of tags) {
      const reads = [
        ["MGET", `${tag}n`, `${tag}n:undeclared`, `${tag}gone`],
        ["LLEN", `${tag}list`],
      ];
      expect(await ring.ask(joined, ...reads)).toEqual([[`${rounds}`, `${rounds}`, null], rounds]);
    }
  },
);
