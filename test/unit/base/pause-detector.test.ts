/** Tests how the pauses of the process are reported to users with different thresholds. */
import { expect, it } from "vitest";
import { PauseDetector } from "../../../src/base/pause-detector.ts";

it("omits the part of a gap that exceeds each user's threshold", () => {
  const pauses = new PauseDetector();
  pauses.tick(5000);
  expect(pauses.runningMs(150)).toBe(0);
  pauses.tick(5100);
  expect([pauses.runningMs(150), pauses.runningMs(200)]).toEqual([100, 100]);
  pauses.tick(8000);
  expect([pauses.runningMs(150), pauses.runningMs(200), pauses.gapMs]).toEqual([150, 200, 2900]);
});

it("reports a pause once to each watch, whether input or the tick comes first", () => {
  const pauses = new PauseDetector();
  const [early, late, tolerant] = [pauses.watch(500), pauses.watch(500), pauses.watch(1000)];
  pauses.tick(0);
  expect(early.take(700)).toBe(700);
  pauses.tick(700);
  expect([early, late, late, tolerant].map((watch) => watch.take(700))).toEqual([0, 700, 0, 0]);
});

it("does not take the sleep of an idle node for a pause", () => {
  const pauses = new PauseDetector();
  const watch = pauses.watch(500);
  pauses.tick(0);
  pauses.stop();
  expect(watch.take(60_000)).toBe(0);
  pauses.start(60_000);
  pauses.tick(60_100);
  expect([watch.take(60_100), pauses.gapMs]).toEqual([0, 100]);
});
