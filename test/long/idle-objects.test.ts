// Durable Objects in workerd that need more memory together than their isolate has.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeEach, expect, it } from "vitest";
import { breadth } from "../breadth.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import type { RingletProcess } from "../system/helpers/harness.ts";
import { until } from "../system/helpers/until.ts";
import { encoded, RawClient } from "./hibernation/harness.ts";
import { NO_KEEP_ALIVE, workerStarter } from "./package/workerd.ts";

const MIB = 1024 ** 2;
const folder = mkdtempSync(join(tmpdir(), "ringlet-idle-"));
let worker: RingletProcess | undefined;
let address: string;

beforeEach(async (context) => {
  if (worker !== undefined) return;
  const [port] = (await freePorts(1)) as [number];
  const script = fileURLToPath(new URL("../smoke/idle-objects/worker.mjs", import.meta.url));
  address = `127.0.0.1:${port}`;
  worker = (await workerStarter(context, { script, port, folder }))();
  await until(() => fetch(`http://${address}/`).then(Boolean, () => false));
});

afterAll(async () => {
  worker?.process.kill("SIGKILL");
  await worker?.ended;
  rmSync(folder, { recursive: true });
  expect(worker?.stderr ?? "").not.toMatch(/on behalf of a different/);
});

/** Runs a command over HTTP, and resolves to its result or its error. */
async function run(object: string, ...command: unknown[]): Promise<unknown> {
  const response = await fetch(`http://${address}/${object}`, {
    method: "POST",
    headers: { ...NO_KEEP_ALIVE, authorization: "Bearer secret" },
    body: JSON.stringify(command),
  });
  const { result, error } = (await response.json()) as { result: unknown; error?: string };
  return error ?? result;
}

const call = (object: string, ...methodAndArgs: unknown[]) =>
  run(`${object}/call`, ...methodAndArgs);
const connect = (object: string, ...commands: string[]) =>
  RawClient.open(`ws://${address}/${object}/client`, "AUTH secret", ...commands);
const info = async (object: string, field: string) =>
  new RegExp(`^${field}:(\\w+)`, "m").exec(String(await run(object, "INFO", "everything")))![1];

/** Uses more objects than fit, which unloads every other object that is idle. */
async function crowd(): Promise<void> {
  for (let i = 0; i < 6; i++) expect(await run(`tight/crowd${i}`, "SET", "key", 1)).toBe("OK");
}

it("more objects than fit all answer, at once and in turn", { timeout: 600_000 }, async () => {
  const users = Array.from({ length: breadth(50, 1000) }, (_, i) => `user/${i}`);
  for (let at = 0; at < users.length; at += 100) {
    const some = users.slice(at, at + 100);
    const counts = await Promise.all(some.map((user) => run(user, "INCR", "visits")));
    expect(counts).toEqual(some.map(() => 1));
  }
  for (const user of users) expect(await call(user, "execute", ["INCR", "visits"])).toBe(2);
});

it("objects grow and load into the memory of idle neighbours, and unloading writes no row", async () => {
  const objects = ["tight/a", "tight/b", "tight/c"];
  const keys = Array.from({ length: 12 }, (_, i) => `key${i}`);
  for (const object of objects) {
    for (const key of keys) expect(await run(object, "SETRANGE", key, 999_999, "x")).toBe(1e6);
  }
  for (const object of objects) {
    const rows = await call(object, "rows");
    expect(await run(object, "EXISTS", ...keys)).toBe(keys.length);
    // The count starts again if the platform has evicted the object meanwhile.
    expect([rows, 0]).toContain(await call(object, "rows"));
  }
});

it("a command reaches more shards than fit at once", async () => {
  const keys = Array.from({ length: 100 }, (_, i) => `key${i}`);
  expect(await run("shards/16", "MSET", ...keys.flatMap((key) => [key, key]))).toBe("OK");
  expect(await run("shards/16", "MGET", ...keys)).toEqual(keys);
});

it("an unloaded object keeps its sockets, settings and alarm", async () => {
  const object = "tight/sockets";
  const channel = "__keyevent@0__:expired";
  const client = await connect(
    object,
    "CONFIG SET notify-keyspace-events Ex",
    "SET lease 1 EX 3600",
    `SUBSCRIBE ${channel}`,
  );
  await expect.poll(() => call(object, "alarmTime")).not.toBeNull();
  const alarm = await call(object, "alarmTime");
  const first = await info(object, "run_id");
  await until(async () => {
    await crowd();
    return (await info(object, "run_id")) !== first;
  });
  expect(await call(object, "alarmTime")).toBe(alarm);
  await run(object, "PEXPIRE", "lease", 2000);
  await crowd();
  expect(await client.take(/lease $/)).toBe(`*3 $7 message $22 ${channel} $5 lease `);
});

it("an object stays loaded while it has state that is not stored", async () => {
  const blocked = call("tight/blocked", "execute", ["BLPOP", "jobs", 0]);
  await expect.poll(() => info("tight/blocked", "blocked_clients")).toBe("1");
  const queued = await connect("tight/queued");
  queued.send(encoded("MULTI") + encoded("INCR count"));
  await queued.take(/QUEUED $/);
  await connect("tight/paused", "CLIENT PAUSE 600000 WRITE");
  await run("tight/full", "SET", "key", "stored");
  await call("tight/full", "setFull", true);
  expect(await call("tight/full", "set", "key", "in memory")).not.toBe("OK");
  const paused = await info("tight/paused", "run_id");

  await crowd();
  await run("tight/blocked", "RPUSH", "jobs", "job");
  expect(await blocked).toHaveLength(2);
  expect(await queued.run("EXEC")).toBe("*1 :1");
  expect(await info("tight/paused", "run_id")).toBe(paused);
  expect(await run("tight/full", "GET", "key")).toBe("in memory");
});

it("a member with one key takes at most 6 MiB, and its restart writes few rows", async () => {
  const member = "member/one";
  expect(await run(member, "INCR", "count")).toBe(1);
  expect(Number(await info(member, "kernel_memory_bytes"))).toBeLessThanOrEqual(6 * MIB);
  await call(member, "reset");
  expect(await run(member, "GET", "count")).toBe("1");
  await expect.poll(() => call(member, "rows")).toBeGreaterThan(0);
  expect(await call(member, "rows")).toBeLessThanOrEqual(8);
});
