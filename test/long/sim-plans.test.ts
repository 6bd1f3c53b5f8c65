// Replays simulator runs that once found a bug. They are saved as plans, so they do not depend on
// what a seed generates.
import { readdirSync, readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { drawPlan, type RunPlan } from "../../src/sim/plan.ts";
import { runSimulation } from "../../src/sim/run.ts";
import { Trace } from "../../src/sim/trace.ts";
import { breadth } from "../breadth.ts";
import { platformUnderTest } from "../unit/sim/platform.ts";
import { settle } from "../unit/sim/settle.ts";

interface SavedPlan {
  readonly found: string;
  readonly seed: string;
  readonly plan: RunPlan;
}

const platform = platformUnderTest();
const folder = new URL("../sim/plans/", import.meta.url);
/** Only the full run replays these slow plans. */
const SLOW = [
  // Unit tests cover this rule.
  "split-write-keeps-its-deadline.json",
  // refused-write-sent-again-1.json replays the same bug on a smaller ring.
  "refused-write-sent-again-2.json",
  "refused-write-sent-again-3.json",
  // These pass even without their fixes, so they test no more than further seeds do.
  "copied-from-afar-and-not-told.json",
  "write-everywhere-meets-flushall.json",
  "write-lost-with-its-link.json",
];
const omitted = breadth(SLOW, []);
const files = readdirSync(folder).filter(
  (name) => name.endsWith(".json") && !omitted.includes(name),
);

describe("a saved plan that once found a bug", () => {
  // These tests do not read the hash of the delivered bytes. A spy would retain all those bytes.
  const { bytes } = Trace.prototype;
  beforeAll(() => {
    Trace.prototype.bytes = () => {};
  });
  afterAll(() => {
    Trace.prototype.bytes = bytes;
  });

  it.each(files)("now passes: %s", async (file) => {
    const saved: SavedPlan = JSON.parse(readFileSync(new URL(file, folder), "utf8"));
    const { problems, operations } = await runSimulation({ ...saved, platform, settle });
    expect(problems).toEqual([]);
    expect(operations.length).toBeGreaterThan(0);
  });
});

describe("a plan that is saved as JSON", () => {
  it("replays the same run as its seed", async () => {
    const seed = "a seed";
    const small = { shape: { east: 3 }, disks: true, workload: { valueBytes: 100 } };
    const options = { durationMs: 300, focus: { ...small, clients: { count: 3, thinkMs: 10 } } };
    const plan: RunPlan = JSON.parse(JSON.stringify(drawPlan(seed, options)));
    const drawn = await runSimulation({ seed, platform, settle, ...options });
    const replayed = await runSimulation({ seed, platform, settle, plan });
    expect(plan.faults).not.toEqual([]);
    expect(replayed.hash).toBe(drawn.hash);
  });
});
