// Lua scripts and the shared memory of Durable Objects, under workerd with a stopped clock.
import { createHash } from "node:crypto";
import { fileURLToPath } from "node:url";
import { afterAll, beforeEach, expect, it } from "vitest";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import type { RingletProcess } from "../system/helpers/harness.ts";
import { newDirectory } from "../system/helpers/killed-under-load.ts";
import { until } from "../system/helpers/until.ts";
import { workerStarter } from "./package/workerd.ts";

const COUNT = "return redis.call('INCR', KEYS[1])";
const LOADED = "return ARGV[1]";
const LIBRARY = "#!lua name=lib\nredis.register_function('seven', function() return 7 end)";
const digestOf = (code: string) => createHash("sha1").update(code).digest("hex");

let port: number;
let worker: RingletProcess | undefined;

/** Runs commands on the object called `name`. "reset" discards the object's instance. */
async function send(name: string, ...commands: (string[] | "reset")[]): Promise<unknown[]> {
  const body = JSON.stringify(commands);
  const answer = await fetch(`http://127.0.0.1:${port}/${name}`, { method: "POST", body });
  return (await answer.json()) as unknown[];
}

// Each test has a new isolate, because the objects of other tests would use its memory.
beforeEach(async (context) => {
  worker?.process.kill("SIGKILL");
  [port] = (await freePorts(1)) as [number];
  const script = fileURLToPath(new URL("../smoke/lua-object/worker.mjs", import.meta.url));
  worker = (await workerStarter(context, { script, port, folder: await newDirectory() }))();
  await until(() => send("none").then(Boolean, () => false));
});
afterAll(() => void worker?.process.kill("SIGKILL"));

it("an object runs scripts, aborts endless ones, and has them after a restart", async () => {
  const loaded = await send(
    "one",
    ["EVAL", COUNT, "1", "count"],
    ["SCRIPT", "LOAD", LOADED],
    ["FUNCTION", "LOAD", LIBRARY],
    ["EVAL", "redis.call('INCR', 'count') while true do pcall(error) end", "0"],
    ["EVAL", "local s = 'x' while true do s = s .. s end", "0"],
    ["EVAL", "local a = os.clock() for i = 1, 3e6 do end return tostring(os.clock() - a)", "0"],
  );
  expect(loaded).toEqual([
    1,
    digestOf(LOADED),
    "lib",
    expect.stringMatching(/ran for too long .* the script was undone/),
    expect.stringContaining("(script-memory)"),
    "0",
  ]);

  await send("one", "reset");
  const calls = [
    ["EVALSHA", digestOf(COUNT), "1", "count"],
    ["EVALSHA", digestOf(LOADED), "0", "text"],
    ["FCALL", "seven", "0"],
  ];
  expect(await send("one", ...calls)).toEqual([2, "text", 7]);

  await send("one", ["SCRIPT", "FLUSH"], "reset");
  const missing = expect.stringContaining("NOSCRIPT");
  expect(await send("one", ...calls)).toEqual([missing, missing, 7]);

  expect(await send("plain", ["EVAL", "return 1", "0"])).toEqual([
    expect.stringContaining("scripts: false"),
  ]);
});

it("30 small objects run scripts in one isolate, also after each has restarted", async () => {
  const names = Array.from({ length: 30 }, (_, index) => `small-${index}`);
  const use = (name: string) =>
    send(name, ["HSET", "hash", "a", "b"], ["EVAL", COUNT, "1", "count"]);
  for (const name of names) expect(await use(name)).toEqual([1, 1]);
  for (const name of names) {
    await send(name, "reset");
    expect(await use(name)).toEqual([0, 2]);
  }
});

it("a restarted object does not count the memory of its previous instance", async () => {
  const fill = (from: number) => [
    "EVAL",
    `local s = ('x'):rep(1e3):rep(200) for i = ${from}, ${from + 24} do redis.call('SET', i, s) end`,
    "0",
  ];
  await send("large", ...Array.from({ length: 9 }, (_, index) => fill(index * 25)), "reset");
  expect(await send("large", ["DBSIZE"], ["SET", "more", "data"])).toEqual([225, "OK"]);
});
