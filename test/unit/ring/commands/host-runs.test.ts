// Tests that scripts, transactions, JSON and the other commands of the host are sent in batches.

import { afterEach, describe, expect, it, vi } from "vitest";
import { RunExecutor } from "../../../../src/ring/commands/batches/run-executor.ts";
import { Executor } from "../../../../src/ring/commands/requests/executor.ts";
import { Forwarding } from "../../../../src/ring/commands/requests/forwarding.ts";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { breadth } from "../../../breadth.ts";
import { type Command, type RingOptions, startRing, TWO_PER_RACK } from "./simulated-ring.ts";

afterEach(() => {
  vi.restoreAllMocks();
});

type Step = readonly [Command, unknown];

const range = (length: number) => Array.from({ length }, (_, i) => i);
const error = (pattern: RegExp) => ({ error: expect.stringMatching(pattern) });
const commandsOf = (steps: readonly Step[]) => steps.map(([command]) => command);
const repliesOf = (steps: readonly Step[]) => steps.map(([, reply]) => reply);

const startSix = (options: RingOptions = {}) =>
  startRing({ places: TWO_PER_RACK, cluster: { hashTag: "{}" }, ...options });

const INCR = "return redis.call('INCR', KEYS[1])";
const LIBRARY = `#!lua name=counting
redis.register_function('increment', function(KEYS) ${INCR} end)`;
const LONG = "x".repeat(100_000);

/** One command of each kind that the kernel leaves to the host. */
const hostSteps = (tag: string): Step[] => [
  [["EVAL", INCR, "1", `{${tag}}n`], 1],
  [["FCALL", "increment", "1", `{${tag}}n`], 2],
  [["EVAL_RO", "return redis.call('GET', KEYS[1])", "1", `{${tag}}n`], "2"],
  [["JSON.SET", `${tag}j`, "$", '{"a":1}'], "OK"],
  [["JSON.NUMINCRBY", `${tag}j`, "$.a", "2"], "[3]"],
  [["JSON.GET", `${tag}j`, "$.a"], "[3]"],
  [["WATCH", `{${tag}}n`], "OK"],
  [["MULTI"], "OK"],
  [["INCR", `{${tag}}n`], "QUEUED"],
  [["RPUSH", `{${tag}}l`, "2", "1"], "QUEUED"],
  [["EXEC"], [3, 2]],
  [["SORT", `{${tag}}l`, "STORE", `{${tag}}sorted`], 2],
  [
    ["BLPOP", `{${tag}}sorted`, "1"],
    [`{${tag}}sorted`, "1"],
  ],
  [["MSET", ...range(8).flatMap((i) => [`${tag}${i}`, `${i}`])], "OK"],
  [["MGET", ...range(8).map((i) => `${tag}${i}`)], range(8).map(String)],
  [["DEL", ...range(8).map((i) => `${tag}${i}`)], 8],
  [["APPEND", `${tag}long`, LONG], LONG.length],
  [["GETRANGE", `${tag}long`, "0", "-1"], LONG],
  [["SADD", `${tag}s1`, "a"], 1],
  [["SUNION", ...range(8).map((i) => `${tag}s${i}`)], ["a"]],
];

/** Returns a function that lists the single requests and commands since this call. */
function watchSingleRequests(): () => string[] {
  const forwarded = [
    vi.spyOn(Forwarding.prototype, "read"),
    vi.spyOn(Forwarding.prototype, "write"),
  ];
  const executed = (["read", "write", "versions", "runOnce"] as const).map(
    (method) => [method, vi.spyOn(Executor.prototype, method)] as const,
  );
  return () => [
    ...forwarded
      .flatMap(({ mock }) => mock.calls.map(([request]) => request.kind))
      .filter((kind) => !kind.endsWith("Runs")),
    ...executed.flatMap(([method, { mock }]) => mock.calls.map(() => method)),
  ];
}

describe("single requests", () => {
  const SETUPS: readonly (readonly [string, Command])[] = [
    ["by default", ["PING"]],
    ["at DC_SAFE_QUORUM", ["RINGLET", "CONSISTENCY", "DC_SAFE_QUORUM", "DC_SAFE_QUORUM"]],
    ["at DC_EACH_SAFE_QUORUM", ["RINGLET", "CONSISTENCY", "DC_QUORUM", "DC_EACH_SAFE_QUORUM"]],
    ["with the pipeline order key", ["RINGLET", "PIPELINE-ORDER", "KEY"]],
    ["with tracking", ["CLIENT", "TRACKING", "ON"]],
    ["with keyspace notifications", ["CONFIG", "SET", "notify-keyspace-events", "KEA"]],
  ];

  async function singleRequests(setup: Command): Promise<string[]> {
    const { nodes, ask, world } = await startSix();
    await ask(nodes[0], ["FUNCTION", "LOAD", LIBRARY]);
    await world.advance(100);
    const listed = watchSingleRequests();
    // The two members are in different racks and store different keys. The first is an executor.
    for (const [i, node] of breadth([nodes[0], nodes[3]!], nodes).entries()) {
      const steps = hostSteps(`t${i}`);
      const [, ...replies] = await ask(node, setup, ...commandsOf(steps));
      expect(replies).toEqual(repliesOf(steps));
    }
    return listed();
  }

  it.each(SETUPS)("are never used in the latest ring format, %s", async (_, setup) => {
    expect(await singleRequests(setup)).toEqual([]);
  });

  it("are still used in ring format 1", async () => {
    const { nodes, ask } = await startSix({ settings: { formatUpgrade: "postpone" } });
    const listed = watchSingleRequests();
    const commands = [["EVAL", INCR, "1", "n"], ["WATCH", "n"], ["MULTI"], ["INCR", "n"], ["EXEC"]];
    for (const node of nodes) await ask(node, ...commands);
    expect(listed()).toEqual(expect.arrayContaining(["write", "transaction", "versions"]));
  });
});

describe("a pipeline of 100 commands", () => {
  const PIPELINES: readonly (readonly [string, (i: number) => Command[], Command?])[] = [
    ["scripts", (i) => [["EVAL", INCR, "1", `n${i}`]]],
    ["JSON writes", (i) => [["JSON.SET", `j${i}`, "$", "1"]]],
    ["transactions", (i) => [["MULTI"], ["INCR", `n${i}`], ["EXPIRE", `n${i}`, "9"], ["EXEC"]]],
    [
      "reads with keyspace notifications",
      (i) => [["GET", `n${i}`]],
      ["CONFIG", "SET", "notify-keyspace-events", "KEA"],
    ],
  ];

  it.each(PIPELINES)("needs at most two batches on three members: %s", async (_, make, setup) => {
    const { ask, replicasOf, network } = await startRing();
    const member = replicasOf("n")[1]!;
    await ask(member, setup ?? ["PING"], ...make(-1));
    const batches = vi.spyOn(RunExecutor.prototype, "execute");
    const writes = vi.spyOn(network, "copy");
    const replies = await ask(member, ...range(100).flatMap(make));
    expect(JSON.stringify(replies)).not.toContain("error");
    expect(batches.mock.calls.length).toBeLessThanOrEqual(2);
    expect(writes.mock.calls.length).toBeGreaterThan(2);
    expect(writes.mock.calls.length).toBeLessThanOrEqual(30);
  });

  it.each([
    ["INCR", (i: number) => ["INCR", `n${i}`]],
    ["EVAL", (i: number) => ["EVAL", INCR, "1", `n${i}`]],
    ["MGET", (i: number) => ["MGET", ...range(4).map((j) => `n${i}:${j}`)]],
  ])("needs one batch per replica set only in the order key: %s", async (_, make) => {
    const { ask, nodes } = await startSix();
    await ask(nodes[0], ...range(8).map(make));
    const batches = vi.spyOn(RunExecutor.prototype, "execute");
    await ask(nodes[0], ["RINGLET", "PIPELINE-ORDER", "key"], ...range(100).map(make));
    expect(batches.mock.calls.length).toBe(2);
    await ask(nodes[0], ...range(100).map(make));
    expect(batches.mock.calls.length).toBeGreaterThan(30);
  });
});

describe("the pipeline order", () => {
  /** Pipelines a write whose executor is far away and then another, and reads the second early. */
  async function isOvertaken(write: (key: string) => Command, setup: Command, options = {}) {
    let far: string | undefined;
    const latencyMs = (from: string, to: string) => (from === far || to === far ? 100 : 0.1);
    const { nodes, ask, connect, replicasOf, world, finish } = await startSix({
      latencyMs,
      ...options,
    });
    const [slow, ...near] = replicasOf("first") as [SimNode, ...SimNode[]];
    const second = range(20)
      .map((i) => `second${i}`)
      .find((key) => !replicasOf(key).includes(slow))!;
    await ask(nodes[0], write("first"), write(second), ["DEL", second]);
    far = slow.host;
    const send = await connect(near[0]!);
    const replies = send(setup, write("first"), write(second));
    await world.advance(50);
    const [exists] = await ask(near[1]!, ["EXISTS", second]);
    expect(JSON.stringify(await finish(replies))).not.toContain("error");
    return exists === 1;
  }

  describe.each([
    ["HSET", (key: string) => ["HSET", key, "f", "v"]],
    ["JSON.SET", (key: string) => ["JSON.SET", key, "$", "1"]],
  ])("of %s", (_, write) => {
    it("holds across keys by default", async () => {
      expect(await isOvertaken(write, ["PING"])).toBe(false);
    });

    it("does not hold across replica sets after RINGLET PIPELINE-ORDER KEY", async () => {
      expect(await isOvertaken(write, ["RINGLET", "PIPELINE-ORDER", "KEY"])).toBe(true);
    });

    it("follows the setting, until the connection chooses another", async () => {
      const options = { settings: { pipelineOrder: "key" } };
      expect(await isOvertaken(write, ["PING"], options)).toBe(true);
      expect(await isOvertaken(write, ["RINGLET", "PIPELINE-ORDER", "ALL"], options)).toBe(false);
    });
  });

  it.each(["ALL", "KEY"])("%s keeps the order of each key and of the replies", async (order) => {
    const { nodes, ask } = await startSix();
    const steps = range(breadth(60, 300)).flatMap((i): Step[] => {
      const [key, n] = [`n${i % 10}`, 3 * Math.floor(i / 10)];
      return [
        [["EVAL", INCR, "1", key], n + 1],
        [["INCR", key], n + 2],
        [["MULTI"], "OK"],
        [["INCR", key], "QUEUED"],
        [["EXEC"], [n + 3]],
        [
          ["MGET", key, "a", "b", "c"],
          [`${n + 3}`, null, null, null],
        ],
        ...(i % 7 === 0 ? [[["DBSIZE"], Math.min(i + 1, 10)] as const] : []),
      ];
    });
    const replies = await ask(nodes[1], ["RINGLET", "PIPELINE-ORDER", order], ...commandsOf(steps));
    expect(replies).toEqual(["OK", ...repliesOf(steps)]);
  });

  it("is reported, rejects unknown values, and returns to the default after RESET", async () => {
    const { nodes, ask } = await startRing();
    const order = (...words: string[]) => ["RINGLET", "PIPELINE-ORDER", ...words];
    expect(await ask(nodes[0], order("Key"), order(), order("any"), ["RESET"], order())).toEqual([
      "OK",
      "key",
      error(/all.*key/i),
      "RESET",
      "all",
    ]);
  });
});

it("fails only the failing commands of a batch", async () => {
  const { ask, replicasOf } = await startRing();
  const steps: Step[] = [
    [["EVAL", INCR, "1", "n"], 1],
    [["EVAL", "error('on purpose')", "1", "n"], error(/on purpose/)],
    [["EVALSHA", "0".repeat(40), "1", "n"], error(/^NOSCRIPT/)],
    [["JSON.SET", "n", "$", "1"], error(/type/i)],
    [["JSON.SET", "j", "$", "{"], error(/./)],
    [["MULTI"], "OK"],
    [["INCR"], error(/wrong number of arguments/)],
    [["EXEC"], error(/^EXECABORT/)],
    [["EVAL", INCR, "1", "n"], 2],
  ];
  expect(await ask(replicasOf("n")[1]!, ...commandsOf(steps))).toEqual(repliesOf(steps));
});

it("aborts a transaction whose watched key an earlier command of its batch has changed", async () => {
  const { connect, replicasOf, finish } = await startRing();
  const member = replicasOf("n")[1]!;
  const clients = [await connect(member), await connect(member)];
  for (const send of clients) await finish(send(["WATCH", "n"]));
  const batches = vi.spyOn(RunExecutor.prototype, "execute");
  const sent = clients.map((send) => send(["MULTI"], ["INCR", "n"], ["EXEC"]));
  const results = (await finish(Promise.all(sent))).map((replies) => replies[2]);
  expect(results).toEqual(expect.arrayContaining([[1], null]));
  expect(batches).toHaveBeenCalledTimes(1);
});
