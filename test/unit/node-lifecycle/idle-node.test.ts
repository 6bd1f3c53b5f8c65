// An idle standalone node sleeps until its next deadline. The tests count timer wake-ups.
import { mock } from "node:test";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import type { Timer } from "../../../src/base/runtime.ts";
import { RingletNode } from "../../../src/node-lifecycle/node.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { type TestClient, TestNode } from "../server/node-under-test.ts";
import { openKernel } from "../store/store-under-test.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** The test runtime has no watchClock(), so a sleeping node checks the clock once a minute. */
const CHECKS_PER_DAY = 1440;

function open(...settings: ConstructorParameters<typeof TestNode>) {
  const node = new TestNode(...settings);
  return { node, runtime: node.runtime, store: node.served.node.store, client: node.connect() };
}

/** Returns a function that counts the new notifications of `event`. */
function listen(node: TestNode, event: string): () => number {
  const listener = node.connect();
  listener.run("CONFIG", "SET", "notify-keyspace-events", "EA");
  listener.run("PSUBSCRIBE", `__keyevent@*__:${event}`);
  return () => listener.take().split("pmessage").length - 1;
}

function fill(client: TestClient, count: number, command: (index: number) => (string | number)[]) {
  client.send(...Array.from({ length: count }, (_, index) => command(index)));
  expect(client.take()).not.toContain("-ERR");
}

describe("an idle standalone node", () => {
  test("runs no maintenance for a day if its 1,000 keys expire at the end of that day", async () => {
    const { node, runtime, store, client } = open();
    const expired = listen(node, "expired");
    fill(client, 1000, (index) => ["SET", `key:${index}`, "v", "PX", DAY_MS]);
    await runtime.advance(DAY_MS - 1);
    expect(runtime.wakeUps).toBeLessThan(CHECKS_PER_DAY + 10);
    expect([expired(), store.databases[0]!.size]).toEqual([0, 1000]);
    await runtime.advance(1);
    expect([expired(), store.databases[0]!.size]).toEqual([1000, 0]);
  });

  test.each([
    ["key", "expired", (name: string, ms: number) => ["SET", name, "v", "PX", ms]],
    [
      "field",
      "hexpired",
      (name: string, ms: number) => ["HSETEX", "h", "PX", ms, "FIELDS", 1, name, "v"],
    ],
  ])("reports each %s at the time of its expiry", async (_, event, write) => {
    const { node, runtime, client } = open();
    const expired = listen(node, event);
    client.run("SELECT", 9);
    fill(client, 1000, (index) => write(`name:${index}`, (index + 1) * 86_400));
    for (let index = 0; index < 1000; index++) {
      await runtime.advance(86_399);
      const early = expired();
      await runtime.advance(1);
      expect([index, early, expired()]).toEqual([index, 0, 1]);
    }
    // Each expiry also has two tasks at the end of the turn, which deliver the notification.
    expect(runtime.wakeUps).toBeLessThan(CHECKS_PER_DAY + 3 * 1000 + 10);
  });

  test("wakes earlier after a command has set an earlier expiry", async () => {
    const { node, runtime, client } = open();
    const expired = listen(node, "expired");
    client.run("SET", "key", "v", "PX", DAY_MS);
    await runtime.advance(HOUR_MS);
    client.run("PEXPIRE", "key", 5000);
    await runtime.advance(5000);
    expect(expired()).toBe(1);
  });

  test("finds the next expiry in a table that takes several rounds to sweep", async () => {
    const { runtime, store, client } = open();
    fill(client, 60_000, (index) => ["SET", index, "v", "PX", index === 7 ? HOUR_MS : DAY_MS]);
    await runtime.advance(HOUR_MS - 1);
    expect(runtime.wakeUps).toBeLessThan(100);
    await runtime.advance(1000);
    expect(store.databases[0]!.size).toBe(59_999);
    expect(store.databases[0]!.meanTimeToLive).toBeGreaterThan(22 * HOUR_MS);
  });

  test("notices a jump of the wall clock in either direction", async () => {
    const { runtime, store, client } = open();
    client.run("SET", "key", "v", "PX", HOUR_MS);
    await runtime.advance(1000);
    runtime.jumpMs = -DAY_MS;
    await runtime.advance(2 * HOUR_MS);
    expect(store.databases[0]!.size).toBe(1);
    runtime.jumpMs = 0;
    await runtime.advance(60_000);
    expect(store.databases[0]!.size).toBe(0);
  });

  test("ends a blocking command at its timeout, and then applies the idle timeout", async () => {
    const { runtime, client } = open({ idleTimeoutSeconds: 7200 });
    client.send(["BLPOP", "list", 3600]);
    await runtime.advance(HOUR_MS - 1);
    expect(client.take()).toBe("");
    await runtime.advance(1);
    expect(client.take()).toBe("*-1\r\n");
    await runtime.advance(2 * HOUR_MS);
    expect(client.closed).toBe(true);
    expect(runtime.wakeUps).toBeLessThan(200);
  });

  test("applies the idle timeout to a client that connects during the sleep", async () => {
    const { node, runtime } = open({ idleTimeoutSeconds: 10 });
    await runtime.advance(HOUR_MS);
    const silent = node.connect();
    await runtime.advance(9999);
    expect(silent.closed).toBe(false);
    await runtime.advance(1);
    expect(silent.closed).toBe(true);
  });

  test("applies settings that change without a command", async () => {
    const { node, runtime, store, client } = open({ activeExpiry: false });
    client.run("SET", "key", "v", "PX", 1000);
    await runtime.advance(HOUR_MS);
    expect(store.databases[0]!.size).toBe(1);
    node.served.node.settings.set("activeExpiry", true);
    await runtime.advance(100);
    expect(store.databases[0]!.size).toBe(0);
    fill(client, 1000, (index) => ["SET", index, "v".repeat(1000)]);
    await runtime.advance(HOUR_MS);
    store.setMaxMemory(500_000, "allkeys-random");
    await runtime.advance(1000);
    expect(store.counter("usedBytes")).toBeLessThanOrEqual(500_000);
  });

  test("compacts the memory of expired keys before it sleeps again", async () => {
    const { runtime, store, client } = open();
    const value = "v".repeat(1000);
    fill(client, 20_000, (index) => ["SET", index, value, "PX", index % 10 ? HOUR_MS : DAY_MS]);
    expect(store.counter("segments")).toBeGreaterThan(19);
    await runtime.advance(2 * HOUR_MS);
    expect(store.counter("segments")).toBeLessThan(8);
    expect(runtime.wakeUps).toBeLessThan(200);
  });

  test("reports a rate of 0 after a sleep, and the new rate soon after", async () => {
    const { runtime, client } = open();
    const rate = () => Number(/ops_per_sec:(\d+)/.exec(client.raw("INFO", "stats"))![1]);
    const load = async () => {
      for (let round = 0; round < 20; round++) {
        fill(client, 100, () => ["GET", "key"]);
        await runtime.advance(100);
      }
    };
    await load();
    await runtime.advance(2000);
    expect(rate()).toBe(0);
    await load();
    expect(rate()).toBe(1000);
  });

  test("stays awake for a listener that states no deadline", async () => {
    const { node, runtime } = open();
    await runtime.advance(HOUR_MS);
    const listener = vi.fn();
    node.served.node.onTick(listener);
    await runtime.advance(1000);
    expect(listener).toHaveBeenCalledTimes(10);
  });
});

describe("a node on Node.js with fake timers", () => {
  function openWithKey(expiresInMs: number) {
    vi.useFakeTimers();
    const node = new RingletNode({
      runtime: nodeRuntime,
      kernel: openKernel("types"),
      log: SILENT,
      settings: {},
    });
    onTestFinished(() => node.close().then(() => void vi.useRealTimers()));
    const [database] = node.store.databases;
    node.updateClock();
    database!.set(node.store.place(Uint8Array.of(1)), Uint8Array.of(2), Date.now() + expiresInMs);
    return database!;
  }

  test("waits for an expiry beyond 2^31 ms, and then has no fake timer left", () => {
    const database = openWithKey(100 * DAY_MS);
    vi.advanceTimersByTime(100 * DAY_MS - 1);
    expect(database.size).toBe(1);
    vi.advanceTimersByTime(1);
    expect([database.size, vi.getTimerCount()]).toEqual([0, 0]);
  });

  test("stops its rounds under the mock timers of node:test", () => {
    mock.timers.enable({ apis: ["setInterval"] });
    onTestFinished(() => mock.timers.reset());
    const task = vi.fn(() => timer.cancel());
    const timer: Timer = nodeRuntime.application!.every(100, task);
    mock.timers.tick(1000);
    expect(task).toHaveBeenCalledOnce();
  });

  test.each([
    ["awake", 0],
    ["asleep", 300],
  ])("removes expired keys if the fake timers are removed while it is %s", async (_, ms) => {
    const database = openWithKey(500);
    vi.advanceTimersByTime(ms);
    vi.useRealTimers();
    await expect.poll(() => database.size).toBe(0);
  });
});
