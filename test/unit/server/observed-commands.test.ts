// Tests that MONITOR and the command logs see every command of a strict pipeline, which stays batched.
import { describe, expect, it, vi } from "vitest";
import { latin1 } from "../../../src/base/latin1.ts";
import { leadingWords, splitRequests } from "../../../src/engine/split-requests.ts";
import {
  LATENCY_MS,
  MODES,
  requests,
  start,
  strict,
  times,
} from "../doors/resp/cluster-clients.ts";
import { bytesOf } from "../store/harness.ts";

/** Returns the commands in the output of MONITOR, in the notation of requests(). */
const shownIn = (output: string): string =>
  [...output.matchAll(/\] (.*)\r\n/g)]
    .map(([, words]) => words!.replaceAll('"', ""))
    .filter((command) => command !== "ECHO end")
    .join(", ");

const PIPELINES = [
  times(30, "SET key# #, GET key#"),
  times(15, "INCR n#, PUBLISH news #"),
  times(15, "CLIENT REPLY SKIP, INCR n#"),
];
const TRANSACTIONS = `${times(15, "MULTI, INCR n, GET n, EXEC")}, BLPOP empty 0.01, GET n`;

describe.each(MODES.slice(1))("in %s", (name, options) => {
  it("MONITOR shows each command once, and adds no round trips", async () => {
    const { world, nodes, connect, ask } = await start(options);
    const [monitor, client] = [connect(nodes[0]), connect(nodes[0])];
    expect(monitor.raw("MONITOR")).toBe("+OK\r\n");
    const isSharded = name === "strict shards";
    for (const pipeline of isSharded ? PIPELINES : [...PIPELINES, TRANSACTIONS]) {
      const startMs = world.nowMs;
      await ask(client, pipeline);
      expect((world.nowMs - startMs) / (2 * LATENCY_MS), pipeline).toBeLessThan(14);
      expect(shownIn(monitor.take()).toUpperCase()).toBe(pipeline.toUpperCase());
    }
  });
});

it("MONITOR shows long reads, tracked clients and its own client's commands once", async () => {
  const { world, nodes, connect, ask } = await start(strict(false));
  const [monitor, client] = [connect(nodes[0]), connect(nodes[0])];
  await ask(client, `SET large ${"v".repeat(400_000)}, HELLO 3`);
  monitor.raw("MONITOR");
  const reads = times(8, "GET large, STRLEN key#");
  await ask(client, `${reads}, SET`);
  expect(shownIn(monitor.take())).toBe(reads);
  await ask(client, "CLIENT TRACKING ON, GET key0");
  monitor.take();
  const [writes, startMs] = [times(30, "SET key# v"), world.nowMs];
  await ask(client, writes);
  expect((world.nowMs - startMs) / (2 * LATENCY_MS)).toBeLessThan(10);
  expect(shownIn(monitor.take())).toBe(writes);
  expect(shownIn(await ask(monitor, "INCR a, INCR b, INCR c"))).toBe("INCR a, INCR b, INCR c");
});

it("a log with the threshold 0 takes each command with its own size, and adds no round trips", async () => {
  const { world, nodes, connect, ask } = await start(strict(false));
  const client = connect(nodes[1]);
  const pipeline = `${times(20, "SET key# #")}, GET key19, INCR key9`;
  const commands = pipeline.split(", ");
  const sizes = {
    "large-request": commands.map((command) => requests(command).length),
    "large-reply": [...Array(20).fill(5), 8, 5],
    slow: commands.map(() => expect.any(Number)),
  };
  for (const [type, setting] of [
    ["large-request", "commandlog-request-larger-than"],
    ["large-reply", "commandlog-reply-larger-than"],
    ["slow", "slowlog-log-slower-than"],
  ] as const) {
    await ask(client, `CONFIG SET ${setting} 0 latency-monitor-threshold 1`);
    const log = nodes[1].served!.dispatcher.timings.logs[type];
    log.reset();
    const startMs = world.nowMs;
    await ask(client, pipeline);
    expect((world.nowMs - startMs) / (2 * LATENCY_MS)).toBeLessThan(6);
    const entries = log.newest(100).slice(1).reverse();
    expect(entries.map(({ words }) => words.join(" "))).toEqual(commands);
    expect(entries.map(({ value }) => value)).toEqual(sizes[type]);
    await ask(client, `CONFIG SET ${setting} -1`);
  }
});

it("slow commands of the kernel are logged as the most likely cause among them", async () => {
  const { nodes, connect, ask, roundTrips } = await start(strict(false));
  const { strict: databases, timings } = nodes[1].served!.dispatcher;
  let now = 0;
  vi.spyOn(databases!.machine.timer.log, "now").mockImplementation(() => (now += 20));
  await ask(connect(nodes[0]), "INCR n, LREM a 0 x, LREM a 0 x, JSON.SET j . 1, SET k v");
  await roundTrips(2);
  expect(timings.logs.slow.newest(9).map(({ words }) => words.join(" "))).toEqual([
    "SET k v",
    "JSON.SET j . 1",
    "LREM a 0 x ... (batch of 2 lrem, 1 incr)",
  ]);
});

it("inline requests are shown with the arguments that the kernel reads", () => {
  const input = `set "a \\"b\\x41\\n" 'c\\d'\r\n${requests("GET *")}get\tk ""\n`;
  expect(
    splitRequests(bytesOf(input)).map((one) => leadingWords(one).words.map((word) => latin1(word))),
  ).toEqual([
    ["set", 'a "bA\n', "c\\d"],
    ["GET", "*"],
    ["get", "k", ""],
  ]);
});
