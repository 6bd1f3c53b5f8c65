// Tests when a blocked node or member passes its health checks, in virtual time.
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { COMPUTING_CHECK_MS } from "../../../src/cli/members/calls.ts";
import { MemberProbes, type Readiness } from "../../../src/cli/members/member-probes.ts";
import {
  answerWhileBusy,
  LAST_ANSWER,
  MAX_BUSY_MS,
  MainThreadWatch,
  SAMPLE_MS,
} from "../../../src/cli/probes/busy.ts";

describe("the watch of the main thread", () => {
  function start() {
    const watch = new MainThreadWatch();
    const sample = { atMs: 0, heartbeats: 0, processorMs: 0 };
    /** Lets time pass with a share of a core in use, and returns whether the node is busy then. */
    const run = (ms: number, { share = 1, responds = false, stepMs = SAMPLE_MS } = {}) => {
      for (let passed = 0; passed < ms; passed += stepMs) {
        sample.atMs += stepMs;
        sample.processorMs += share * stepMs;
        sample.heartbeats += Number(responds);
        watch.add({ ...sample });
      }
      return watch.isBusy;
    };
    expect(run(1000, { responds: true })).toBe(false);
    return run;
  }

  it("treats a command as a hang after the limit, which starts again with the next command", () => {
    const run = start();
    expect([run(500), run(MAX_BUSY_MS - 500), run(SAMPLE_MS)]).toEqual([true, true, false]);
    expect([run(SAMPLE_MS, { responds: true }), run(500)]).toEqual([false, true]);
  });

  it("accepts a small share of a core, but not a command that has stopped computing", () => {
    const run = start();
    expect([run(5000, { share: 0.05 }), run(1000, { share: 0.005 })]).toEqual([true, false]);
  });

  it("does not take a pause of the whole process for a long command", () => {
    expect(start()(10_000, { stepMs: 10_000, share: 0.1 })).toBe(false);
  });
});

it("a draining node fails all probes during a long command", () => {
  const answers = [LAST_ANSWER.passed, LAST_ANSWER.draining];
  expect(answerWhileBusy("/healthz", answers)).toEqual([503, "draining\n"]);
});

it("the supervisor answers for a member that computes, until the limit", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const probes = new MemberProbes(() =>
    setTimeout(() => probes.measured(true), COMPUTING_CHECK_MS),
  );
  const isReady = async (reported = new Promise<Readiness>(() => {})) => {
    const answer = probes.answer("/readyz", reported, 3000);
    await vi.advanceTimersByTimeAsync(3000);
    return (await answer)?.isReady;
  };
  await isReady(Promise.resolve({ isReady: true, reason: "" }));
  expect(await isReady()).toBe(true);
  await vi.advanceTimersByTimeAsync(MAX_BUSY_MS);
  expect(await isReady()).toBeUndefined();
  await isReady(Promise.resolve({ isReady: false, reason: "fenced" }));
  expect(await isReady()).toBe(false);
});
