// ready() warns of a long wait, but not of each short step that follows it.
import { expect, it, onTestFinished, vi } from "vitest";
import { readyMethod } from "../../../src/runtime/node/until-ready.ts";
import { webRuntime } from "../../../src/runtime/web/web-runtime.ts";
import { monitorWith } from "../health/monitor-under-test.ts";

it("ready() warns about a second reason for waiting only if that reason also persists", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const warnings: string[] = [];
  const never = new Promise(() => {});
  const log = { warn: (text: string) => warnings.push(text) };
  const { after, every } = webRuntime.application;
  const runtime = { after, every, monotonic: () => performance.now() };
  const node = { traps: { onTrap() {} }, log, runtime };
  const strict = { isReady: false, own: { standstill: {} }, whenReady: () => never };
  let facts: object = { strictDelay: "no leader" };
  void readyMethod({ node, strict, state: {}, closed: never, health: monitorWith(() => facts) })();
  await vi.advanceTimersByTimeAsync(20_000);
  expect(warnings).toEqual([expect.stringContaining("no leader")]);

  facts = { isFenced: true };
  await vi.advanceTimersByTimeAsync(4000);
  expect(warnings).toHaveLength(1);
  await vi.advanceTimersByTimeAsync(20_000);
  expect(warnings.slice(1)).toEqual([expect.stringContaining("until it has copied")]);
});
