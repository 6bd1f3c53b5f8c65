// Tests which clock the parts of a node use under an application's fake timers.
import { afterEach, expect, it, vi } from "vitest";
import { RingWait } from "../../../src/proxy/ring/ring-waits.ts";
import { Retention } from "../../../src/ring/anti-entropy/retention.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";

const HOUR_MS = 3_600_000;

afterEach(() => void vi.useRealTimers());

it("recognizes the Date of setSystemTime() without fake timers", () => {
  const { fakeNow, realNow } = nodeRuntime.application!;
  vi.setSystemTime(1000);
  expect(fakeNow()).toBe(1000);
  expect(realNow()).toBeGreaterThanOrEqual(Math.floor(performance.timeOrigin));
  vi.useRealTimers();
  expect(fakeNow()).toBe(undefined);
});

it("a blocking command in a ring with backends polls in real time, and times out in fake time", async () => {
  vi.useFakeTimers();
  let polls = 0;
  const run = async () => {
    if (++polls === 3) vi.advanceTimersByTime(HOUR_MS);
    return Buffer.from("$-1\r\n");
  };
  const parts = { run, runtime: nodeRuntime, session: { protocol: 2 }, blockedRetryMs: () => 1 };
  const wait = new RingWait({ timeoutMs: HOUR_MS, tries: [{ name: "lpop", args: [] }] }, parts);
  expect(Buffer.from(await wait.reply).toString()).toBe("*-1\r\n");
  expect(polls).toBe(3);
});

it("a cache frees tombstones only after its replicas have really been connected for long", () => {
  const [self, other] = [{ index: 0 }, { index: 1 }];
  const peer = { session: { openedAt: 0 }, since: 0, state: { fenced: false } };
  const kernel = { assumeEvictions() {} };
  const store = { kernel, now: 0, newestStamp: 0n, databases: [], counter: () => 0 };
  const settings = { cache: true, repairSettleMs: 60_000 };
  let realMs = 0;
  const retention = new Retention({
    ring: { topology: { self }, onRequest: () => {} },
    runtime: { monotonic: () => realMs },
    store,
    settings: { get: (name) => settings[name] },
    peers: { of: () => peer, all: [] },
    catchingUp: { isBehind: false },
    isOwed: () => false,
  });
  const ranges = [{ number: 0, members: [self, other] }];
  const records = { stepMs: 1, hasDead: true, horizon: () => 0n, follow: vi.fn(async () => {}) };
  retention.setRanges(ranges, records);
  store.now += HOUR_MS;
  retention.tick();
  expect(records.follow).not.toHaveBeenCalled();
  store.now += 60_000;
  realMs += 60_000;
  retention.tick();
  expect(records.follow).toHaveBeenCalledOnce();
});
