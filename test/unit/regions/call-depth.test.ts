import { expect, it, vi } from "vitest";
import { CallDepth } from "../../../src/regions/call-depth.ts";

it("makes a deep call from the alarm, or without it if the alarm is late", async () => {
  const after = vi.fn((_ms: number, _task: () => void) => ({ cancel() {} }));
  const [requestAlarm, releaseAlarm] = [vi.fn(), vi.fn()];
  const depth = new CallDepth({ runtime: { after }, requestAlarm, releaseAlarm });
  const call = () => depth.call(async (level) => level);
  depth.noteEvent(9);
  expect(await call()).toBe(10);

  depth.noteEvent(10);
  const waiting = Promise.all([call(), call()]);
  expect(requestAlarm).toHaveBeenCalledOnce();
  depth.noteAlarm();
  expect(await waiting).toEqual([2, 2]);

  depth.noteEvent(10);
  const late = call();
  after.mock.lastCall![1]();
  expect(await late).toBe(11);
  expect(releaseAlarm).toHaveBeenCalledTimes(2);
});

it("waits for a late alarm if Cloudflare would refuse the call", async () => {
  const after = vi.fn((_ms: number, _task: () => void) => ({ cancel() {} }));
  const depth = new CallDepth({ runtime: { after }, requestAlarm() {}, releaseAlarm() {} });
  depth.noteEvent(16);
  const late = depth.call(async (level) => level);
  after.mock.lastCall![1]();
  depth.noteAlarm();
  expect(await late).toBe(2);

  // A lost alarm must not block the ledger's alarms for good.
  depth.noteEvent(16);
  void depth.call(async () => {});
  after.mock.lastCall![1]();
  after.mock.lastCall![1]();
  expect(depth.awaitsAlarm).toBe(false);
});
