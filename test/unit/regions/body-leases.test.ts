// The memory for request bodies in a Worker. test/long/store-client tests it in workerd.
import { expect, it } from "vitest";
import { BodyLeases } from "../../../src/runtime/workers/body-leases.ts";

it("frees the memory of a cancelled request, but not that of a slow request", () => {
  let now = 0;
  const timers: (() => void)[] = [];
  const every = (_: number, task: () => void) => {
    timers.push(task);
    return { cancel() {} };
  };
  const leases = new BodyLeases({ monotonic: () => now, every });
  const [slow, cancelled, next] = [leases.open(), leases.open(), leases.open()];
  expect([slow.grow(6, 10), cancelled.grow(4, 10), next.grow(1, 10)]).toEqual([true, true, false]);
  now = 6000;
  timers[0]!();
  expect([next.grow(5, 10), next.grow(4, 10)]).toEqual([false, true]);
  slow.end();
  expect(next.grow(10, 10)).toBe(true);
});
