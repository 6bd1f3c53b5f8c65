// Tests the scripts and the watched transactions that the kernel forwards in runs.

import { createHash } from "node:crypto";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { runKernelOf } from "../../../../src/ring/commands/batches/run-kernel.ts";
import { Scripts } from "../../../../src/scripts/scripts.ts";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { recordStamp } from "../../../../src/store/replication/record-frames.ts";
import { strictRing } from "../../cluster/membership/strict-ring.ts";
import { QUORUM, SIX } from "../simulated-ring.ts";
import { type Command, type RingOptions, startRing } from "./simulated-ring.ts";

const lines = (...texts: string[]): Command[] => texts.map((text) => text.split(" "));
const multi = (...commands: Command[]) => [["MULTI"], ...commands, ["EXEC"]];
const error = (pattern: RegExp) => ({ error: expect.stringMatching(pattern) });
const hostCommands = ({ served }: SimNode) => served!.dispatcher.statistics.hostCommands.total;
const digestOf = (script: string) => createHash("sha1").update(script).digest("hex");

const FORMAT_UPGRADES = ["auto", "postpone"] as const;
const INCR = "return redis.call('INCR', KEYS[1])";
const GET = "return redis.call('GET', KEYS[1])";
const UNDECLARED = "redis.call('INCR', KEYS[1]) return redis.call('INCR', 'other')";
const LIBRARY = `#!lua name=counting
redis.register_function('increment', function(KEYS) ${INCR} end)
redis.register_function{function_name='read', flags={'no-writes'}, callback=function(KEYS) ${GET} end}`;

/** Starts a ring, and connects to a member that is not the executor. */
async function start(options: RingOptions = {}) {
  const ring = await startRing({ cluster: { hashTag: "{}" }, ...options });
  const [executor, member] = ring.replicasOf("n") as [SimNode, SimNode];
  const pipeline = await ring.connect(member);
  const send = (...commands: Command[]) => ring.finish(pipeline(...commands));
  /** Returns the replies, and the number of commands that the member's host has handled. */
  const counting = async (...commands: Command[]) => {
    const before = hostCommands(member);
    const replies = await send(...commands);
    return { replies, onHost: hostCommands(member) - before };
  };
  return { ...ring, executor, member, send, counting };
}

/** Returns the calls and failures in INFO, without the times. */
const countsIn = (info: unknown) =>
  `${info}`
    .split("\r\n")
    .filter((line) => /^(cmdstat_(eval|fcall|multi|exec|incr|watch)|errorstat_)/.test(line))
    .map((line) => line.replace(/usec.*,rejected/, "rejected"))
    .sort();

it("has the replies and statistics that these commands have on the host", async () => {
  const runIn = async (usesRuns: boolean) => {
    const { ask, counting, executor, member, send, world } = await start();
    runKernelOf(member.served!.node.store).allowRunCommands(usesRuns);
    await ask(executor, ["FUNCTION", "LOAD", LIBRARY], ["SCRIPT", "LOAD", GET]);
    await world.advance(100);
    const scripts = await counting(
      ["EVAL", INCR, "1", "n"],
      ["EVALSHA", digestOf(INCR).toUpperCase(), "1", "n"],
      ["FCALL", "increment", "1", "n"],
      ["EVAL", UNDECLARED, "1", "n"],
      ["EVAL", "return redis.error_reply('CUSTOM on purpose')", "1", "n"],
      ["EVAL_RO", INCR, "1", "n"],
      ["EVALSHA_RO", digestOf(GET), "1", "n"],
      ["FCALL_RO", "read", "1", "n"],
      ...multi(["INCR", "n"], ["EVALSHA", digestOf(INCR), "1", "n"]),
      ...multi(["EVAL", UNDECLARED, "1", "n"], ["FCALL", "increment", "1", "n"]),
    );
    const watched = await counting(
      ...lines("WATCH n", "INCR n"),
      ...multi(["INCR", "n"], ["EVAL", INCR, "1", "n"]),
      ...lines("WATCH n", "GET n"),
      ...multi(["INCR", "n"]),
      ...multi(["INCR", "n"]),
    );
    const [missing, info] = await send(["EVALSHA", "0".repeat(40), "1", "n"], ["INFO", "all"]);
    const crossTag = [...member.served!.dispatcher.ring!.crossTag!.counters];
    return {
      onHost: [scripts.onHost, watched.onHost],
      seen: [scripts.replies, watched.replies, missing, countsIn(info), crossTag],
    };
  };
  const [inRuns, onHost] = [await runIn(true), await runIn(false)];
  expect(inRuns.seen).toEqual(onHost.seen);
  expect(inRuns.seen[1]).toEqual([
    ...["OK", 7, "OK", "QUEUED", "QUEUED", null],
    ...["OK", "7", "OK", "QUEUED", [8], "OK", "QUEUED", [9]],
  ]);
  expect(inRuns.seen[3]).toEqual(
    expect.arrayContaining(["errorstat_CUSTOM:count=1", "errorstat_NOSCRIPT:count=1"]),
  );
  expect(inRuns.onHost).toEqual([0, 2]);
  expect(onHost.onHost[0]).toBeGreaterThan(10);
});

it.each(FORMAT_UPGRADES)(
  "caches a forwarded script on the client's member, with format-upgrade %s",
  async (formatUpgrade) => {
    const { send } = await start({ settings: { formatUpgrade } });
    const scripts = ["return 0", "return 1", "return 2", "return 3", "no Lua", "return 5"];
    const call = (name: string, index: number) => [name, scripts[index]!, "1", "n"];
    await send(["SET", "n", "*"], call("EVAL", 0));
    await send(call("eval_ro", 1));
    await send(...multi(["GET", "n"], call("EVAL", 2)));
    await send(["EVAL", scripts[3]!, "0"]);
    expect(await send(call("EVAL", 4))).toEqual([error(/compiling/)]);
    await send(["MULTI"], call("EVAL", 5), ["DISCARD"]);
    const exists = ["SCRIPT", "EXISTS", ...scripts.map(digestOf)];
    expect(await send(exists)).toEqual([[1, 1, 1, 1, 0, 0]]);
    expect(await send(["SCRIPT", "FLUSH"], call("EVAL", 3), exists)).toEqual([
      "OK",
      3,
      [0, 0, 0, 1, 0, 0],
    ]);
  },
);

it("finds a script after EVAL with other owners, and beside strict databases", async () => {
  const ring = await strictRing(SIX, { ...QUORUM, strictDatabases: "1" });
  const client = await ring.connect(ring.nodes[0]!);
  await client.run("SELECT 1", `SCRIPT|LOAD|${GET}`, "SELECT 0", `EVAL|${INCR}|1|n`);
  const digests = [INCR, GET, "other"].map(digestOf);
  expect(await client.run(`SCRIPT EXISTS ${digests.join(" ")}`)).toEqual([1, 1, 0]);
  for (const key of "abcdefgh") expect(await client.run(`EVALSHA ${digests[0]} 1 ${key}`)).toBe(1);
});

describe("a script in a run", () => {
  it("is sent with its source if only the client's member has cached it", async () => {
    const { counting, member } = await start();
    const pin = (script: string) =>
      member.served!.dispatcher.scripts!.pin(digestOf(script), Buffer.from(script));
    pin(INCR);
    pin(GET);
    const call = ["EVALSHA", digestOf(INCR), "1", "n"];
    expect(await counting(["INCR", "n"], call)).toEqual({ replies: [1, 2], onHost: 1 });
    expect(await counting(call)).toEqual({ replies: [3], onHost: 0 });
    const { replies } = await counting(...multi(["INCR", "n"], call.with(1, digestOf(GET))));
    expect(replies.at(-1)).toEqual([4, "4"]);
  });

  it("replicates its writes with one stamp of their own", async () => {
    const { nodes, send, world } = await start();
    const both = "redis.call('SET', KEYS[1], 1) redis.call('SET', KEYS[2], 1)";
    await send(["SET", "{t}a", "1"], ["EVAL", both, "2", "{t}b", "{t}c"], ["SET", "{t}d", "1"]);
    await world.advance(100);
    for (const { served } of nodes) {
      const stampOf = (key: string) => recordStamp(served!.node.store, 0, Buffer.from(key))!.stamp;
      const [a, b, c, d] = [..."abcd"].map((key) => stampOf(`{t}${key}`));
      expect([a! < b!, b === c, c! < d!]).toEqual([true, true, true]);
    }
  });

  it("is not refused for the size of earlier writes if it only reads", async () => {
    const { executor, send } = await start();
    // No setting lowers the limit for a script's writes below 96 MiB.
    const { store } = executor.served!.node;
    const { kernel } = store;
    const effectsAbove = { value: () => kernel.effectsAbove(1000) };
    Object.assign(store, { kernel: Object.create(kernel, { effectsAbove }) });
    const append = ["APPEND", "n", "x".repeat(2000)];
    const read = ["EVAL_RO", "return 1", "1", "n"];
    expect(await send(append, read)).toEqual([2000, 1]);
    expect((await send(append, ...multi(read))).at(-1)).toEqual([1]);
    expect((await send(...multi(append, read))).at(-1)).toEqual([6000, 1]);
    const write = ["EVAL", "redis.call('APPEND', KEYS[1], 'x')", "1", "n"];
    expect(await send(write)).toEqual([error(/script was undone/)]);
  });

  it.each(["DC_ONE", "DC_QUORUM"])("leaves a replica without Lua at %s", async (level) => {
    const { member, send, world } = await start();
    const { dispatcher, node } = member.served!;
    dispatcher.scripts = node.store.scripts = undefined;
    await world.advance(2000);
    await send(["SET", "n", "1"], ["RINGLET", "CONSISTENCY", level]);
    await world.advance(100);
    const read = ["EVAL_RO", GET, "1", "n"];
    expect(await send(read)).toEqual(["1"]);
    expect(await send(["GET", "n"], read, ["EVAL", INCR, "1", "n"])).toEqual(["1", "1", 2]);
  });

  it("stays with the host if its client has ever subscribed", async () => {
    const { counting, send } = await start();
    await send(["SUBSCRIBE", "news"], ["UNSUBSCRIBE"], ["INCR", "n"]);
    expect(await counting(["EVAL", INCR, "1", "n"])).toEqual({ replies: [2], onHost: 1 });
  });
});

it.each(FORMAT_UPGRADES)(
  "runs a script once if it returns an error, with format-upgrade %s",
  async (formatUpgrade) => {
    const { send } = await start({ settings: { formatUpgrade } });
    const evaluate = vi.spyOn(Scripts.prototype, "evaluate");
    onTestFinished(() => evaluate.mockRestore());
    const codes = ["BUSY", "LOADING", "TRYAGAIN", "NOSCRIPT", "NOPERM", "OOM", "MISCONF"];
    for (const first of ["", "redis.call('PUBLISH', 'c', 'm')", "redis.call('INCR', KEYS[1])"]) {
      for (const code of codes) {
        evaluate.mockClear();
        const script = `${first} return redis.error_reply('${code} locked')`;
        expect(await send(["EVAL", script, "1", "n"])).toEqual([{ error: `${code} locked` }]);
        expect(evaluate.mock.calls.length, script).toBe(1);
      }
    }
    expect(await send(["GET", "n"])).toEqual([`${codes.length}`]);
  },
);

describe("a watched transaction in a run", () => {
  const INCREMENT = multi(["INCR", "{t}n"]);

  it("is aborted by any change of a watched key, and unwatches the keys", async () => {
    const { ask, counting, executor, send } = await start();
    const changes = [
      lines("SET {t}w 1", "DEL {t}w"),
      lines("HSET {t}w f 1"),
      lines("HSET {t}w f 2"),
      lines("DEL {t}w"),
    ];
    for (const [i, change] of changes.entries()) {
      await send(["WATCH", "{t}other", "{t}w"]);
      await ask(executor, ...change);
      expect(await counting(...INCREMENT, ...INCREMENT)).toEqual({
        replies: ["OK", "QUEUED", null, "OK", "QUEUED", [i + 1]],
        onHost: 0,
      });
    }
  });

  it("sees the writes of earlier runs in its batch", async () => {
    const { connect, finish, member, send, world } = await start();
    const other = await connect(member);
    await send(["HSET", "{t}w", "f", "1"], ["WATCH", "{t}w"]);
    await world.advance(100);
    const written = other(["HSET", "{t}w", "f", "2"]);
    const replies = await send(...INCREMENT);
    expect([await finish(written), replies[2]]).toEqual([[0], null]);
  });

  it("still watches its keys if the executor returns it", async () => {
    const { ask, executor, send } = await start();
    await send(["WATCH", "{t}n"]);
    await ask(executor, ["INCR", "{t}n"]);
    expect((await send(...multi(["EVALSHA", "0".repeat(40), "1", "{t}n"])))[2]).toBeNull();
  });

  it("counts as a cross-tag command if a watched key has another hash tag", async () => {
    const { member, send } = await start();
    expect((await send(["WATCH", "w"], ...INCREMENT))[3]).toEqual([1]);
    expect(member.served!.dispatcher.ring!.crossTag!.counters.get("multi")?.total).toBe(1);
    await send(["CONFIG", "SET", "require-hash-tags", "yes"]);
    expect((await send(["WATCH", "w"], ...INCREMENT))[3]).toEqual(error(/^EXECABORT/));
  });
});
