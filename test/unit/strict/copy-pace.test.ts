/** How long a member rests while it gives its state. */
import { expect, it } from "vitest";
import { CopyPace } from "../../../src/strict/copy-pace.ts";

it("rests only while clients write, and less with each second", () => {
  const pace = new CopyPace(500, 10);
  pace.tick(11);
  expect(pace.restMs(600)).toBe(0);
  pace.tick(100);
  expect([600, 1600, 2600, 3600, 60_000].map((now) => pace.restMs(now))).toEqual([8, 5, 2, 0, 0]);
  pace.tick(100);
  expect(pace.restMs(600)).toBe(0);
});
