// The memory of search indexes in a Durable Object that wakes, under workerd.
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { newDirectory } from "../system/helpers/killed-under-load.ts";
import { until } from "../system/helpers/until.ts";
import { NO_KEEP_ALIVE, workerStarter } from "./package/workerd.ts";

type Command = readonly (string | number)[];
type Answer = { readonly result?: unknown; readonly error?: string };

const CREATE = ["FT.CREATE", "i", "PREFIX", 1, "d", "SCHEMA", "t", "TEXT"];
const COUNT = ["FT.SEARCH", "i", "*", "LIMIT", 0, 0];
const OOM = expect.stringMatching(/^OOM/);

/** Documents whose words are all different, so that the index is much larger than the data. */
const documents = (from: number, count: number): Command[] =>
  Array.from({ length: count }, (_, i) => {
    const words = Array.from({ length: 100 }, (_, word) => `${from + i}x${word}`);
    return ["HSET", `d${from + i}`, "t", words.join(" ")];
  });

/** Starts an object with the smallest isolate, which gets its commands over HTTP. */
async function startObject(context: TestContext) {
  const [port] = (await freePorts(1)) as [number];
  const script = fileURLToPath(new URL("../smoke/search-object/worker.mjs", import.meta.url));
  const options = { script, port, folder: await newDirectory() };
  const worker = (await workerStarter(context, options, { ISOLATE: "16mb" }))();
  onTestFinished(() => void worker.process.kill("SIGKILL"));
  const post = async (path: string, commands: unknown) => {
    const headers = { ...NO_KEEP_ALIVE, authorization: "Bearer pass" };
    const request = { method: "POST", headers, body: JSON.stringify(commands) };
    return (await fetch(`http://127.0.0.1:${port}${path}`, request)).json();
  };
  const replyOf = ({ result, error }: Answer) => error ?? result;
  const run = async (...command: Command) => replyOf(await post("/", command));
  const send = async (commands: Command[], path = "/pipeline"): Promise<unknown[]> =>
    (await post(path, commands)).map(replyOf);
  await until(() => run("PING").then(Boolean, () => false));
  return {
    run,
    send,
    wake: () => fetch(`http://127.0.0.1:${port}/one`, { method: "POST", body: "reset" }),
    isDeferred: async () => String(await run("INFO", "search")).includes("deferred_indexes:1"),
  };
}

it("an object that is filled across wakes keeps the memory of its index free", async (context) => {
  const { run, send, wake, isDeferred } = await startObject(context);
  await send([["CONFIG", "SET", "maxmemory", "4mb"], CREATE, ...documents(0, 20)]);
  let stored = 20;
  for (let batch = 0; batch < 3; batch++) {
    await wake();
    await send(documents(stored, 20));
    stored += 20;
    expect(await isDeferred()).toBe(true);
  }
  await wake();
  // The first command after a wake already has to leave that memory.
  expect(await run("SETRANGE", "large", 3_000_000, "x")).toEqual(OOM);
  expect(await run("SETRANGE", "large", 1_000_000, "x")).toBe(1_000_001);
  expect(await run(...COUNT)).toEqual([stored]);
  await run("FT.DROPINDEX", "i");
  expect(await run("SETRANGE", "large", 2_000_000, "x")).toBe(2_000_001);
});

it("documents that are rewritten across wakes do not fill an object", async (context) => {
  const { run, send, wake } = await startObject(context);
  await send([["CONFIG", "SET", "maxmemory", "2mb"], CREATE, ...documents(0, 20)]);
  for (let round = 0; round < 12; round++) {
    await wake();
    expect(await send(documents(0, 20))).toEqual(new Array(20).fill(0));
    await expect.poll(() => run("INFO", "search")).toContain("building_indexes:0");
  }
});

it("a full object has its whole index after a wake, and serves deletions", async (context) => {
  const { run, send, wake, isDeferred } = await startObject(context);
  await run(...CREATE);
  // One transaction is accepted before its documents are indexed, and exceeds the limit by far.
  expect(await send(documents(0, 1200), "/multi-exec")).not.toContainEqual(OOM);
  expect(await run(...COUNT)).toEqual([1200]);
  await expect.poll(() => run("SETRANGE", "large", 100_000, "x")).toEqual(OOM);
  await wake();
  expect(
    await send([
      ["HLEN", "d0"],
      ["SET", "k", "v"],
    ]),
  ).toEqual([1, OOM]);
  expect(await isDeferred()).toBe(true);
  const script = "return redis.call('FT.SEARCH', 'i', '*', 'LIMIT', 0, 0)";
  expect(await run("EVAL", script, 0)).toEqual([1200]);
  expect(await run("HGET", "d0", "t")).toMatch(/^0x0 /);
  expect(await run("ECHO", "x".repeat(900_000))).toHaveLength(900_000);
  await wake();
  expect(await run("DEL", ...documents(1, 1199).map(([, key]) => key!))).toBe(1199);
  await expect.poll(() => run("SET", "k", "v")).toBe("OK");
  expect(await send([COUNT], "/multi-exec")).toEqual([[1]]);
});

it("an index that never fitted stays incomplete after a wake", async (context) => {
  const { run, send, wake } = await startObject(context);
  await send([["CONFIG", "SET", "maxmemory", "2mb"], ...documents(0, 800), CREATE]);
  const incomplete = expect.stringMatching(/^OOM the index is incomplete/);
  expect(await run(...COUNT)).toEqual(incomplete);
  await wake();
  expect(await send([COUNT], "/multi-exec")).toEqual([incomplete]);
  expect(await run("FT.DROPINDEX", "i")).toBe("OK");
});
