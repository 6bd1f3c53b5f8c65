/** Tests a poll for the time that is on its way while an application advances its fake timers. */
import { expect, it } from "vitest";
import { ClockSync } from "../../../../src/strict/log/clock-sync.ts";
import { LogClock } from "../../../../src/strict/log/log-clock.ts";

const START_MS = 1_000_000;

it("the leader's answer from before an advance does not set a follower's clock back", () => {
  let fakeMs = 0;
  const wall = () => START_MS + fakeMs;
  const clock = new LogClock({ wall, monotonic: () => fakeMs, latest: () => 0 });
  clock.set(START_MS);
  const sync = new ClockSync({
    clock,
    runtime: { monotonic: () => 0, application: { fakeMonotonic: () => fakeMs } },
    member: { leader: "other", leads: false },
    polls: { send() {} },
    settings: new Map([["groupElectionMs", 1000]]),
  });
  sync.step();
  fakeMs += 500;
  const before = { time: START_MS, rewoundMs: 0, isGuess: false };
  sync.answered("other", { answers: 0, wall: START_MS, clock: before });
  expect(clock.read()).toBe(START_MS + 500);
});
