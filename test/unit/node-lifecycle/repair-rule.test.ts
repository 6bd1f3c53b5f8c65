// How long a member of a ring must keep tombstones.
import { expect, it } from "vitest";
import { Settings } from "../../../src/base/settings/settings.ts";
import { requireTimeToSettle } from "../../../src/node-lifecycle/repair-rule.ts";

it("a member does not start if repairSettleMs is too short for the allowed clock skew", () => {
  expect(() => requireTimeToSettle(new Settings())).not.toThrow();
  const settings = { maxStampAheadMs: 1000, repairSettleMs: 3999 };
  expect(() => requireTimeToSettle(new Settings(settings))).toThrow(
    "repairSettleMs: must be at least 4000 ms",
  );
  expect(() =>
    requireTimeToSettle(new Settings({ ...settings, repairSettleMs: 4000 })),
  ).not.toThrow();
});
