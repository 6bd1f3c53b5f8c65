/** Negative controls for the checks of the true time, in every simulator with strict databases. */
import { afterAll, expect, it } from "vitest";
import { nodeCommands } from "../../src/runtime/node/all-commands.ts";
import { loadTypes } from "../../src/runtime/node/wasm/kernel.ts";
import { breadth } from "../breadth.ts";
import type { runAutopilot } from "../sim/autopilot/autopilot-run.ts";
import type { runOperators } from "../sim/operators/operators-run.ts";
import type { shardsRunner } from "../sim/shards/shards-run.ts";
import type { runStrict } from "../sim/strict/strict-run.ts";
import { type Change, Mutants } from "../unit/mutant.ts";
import { platformUnderTest } from "../unit/sim/platform.ts";
import { settle } from "../unit/sim/settle.ts";

const file = "strict/log/clock-sync.ts";
const BEHIND = /the strict time is -\d+ ms from the right clocks/;
const GONE = /a key is gone before its true expiry/;

const BROKEN = {
  "a member continues from the last entry": [
    BEHIND,
    {
      file,
      from: "this.#parts.clock.applied(time);",
      to: "this.#parts.clock.set(time); this.#parts.clock.applied(time);",
    },
    { file, from: "if (!other) return;", to: "return;" },
  ],
  "a restarted cluster trusts its fastest clock": [
    GONE,
    { file, from: "const time = agreed ??", to: "const time = Math.max(...times.values()) ??" },
  ],
  // Whole nodes refuse a clock that is wrong enough for the previous control.
  "a follower's time is an hour ahead": [
    GONE,
    { file, from: "other.time, other.time + roundTripMs", to: "other.time + 3_600_000" },
  ],
} satisfies Record<string, [RegExp, ...Change[]]>;

// A mutant has its own RingletError, which a script engine from outside it would not recognize.
const nodes = () => ({ platform: { ...platformUnderTest(), scripts: undefined }, settle });
const makeKernel = loadTypes;

const RUNS = {
  strict: (mutant, seed) =>
    (mutant.runStrict as typeof runStrict)({ seed, makeKernel, durable: true, durationMs: 100 }),
  shards: (mutant, seed) => (mutant.shardsRunner as typeof shardsRunner)({ makeKernel })(seed),
  operators: (mutant, seed) =>
    (mutant.runOperators as typeof runOperators)({
      ...nodes(),
      seed,
      commands: nodeCommands,
      mode: "strict",
      actions: [],
    }),
  autopilot: (mutant, seed) =>
    (mutant.runAutopilot as typeof runAutopilot)({
      ...nodes(),
      seed,
      episodes: [],
      checksTime: true,
    }),
} satisfies Record<string, (mutant: Record<string, unknown>, seed: string) => unknown>;

const CONTROLS: [keyof typeof RUNS, keyof typeof BROKEN][] = [
  ["strict", "a member continues from the last entry"],
  ["strict", "a restarted cluster trusts its fastest clock"],
  ["shards", "a member continues from the last entry"],
  ["shards", "a restarted cluster trusts its fastest clock"],
  ["operators", "a member continues from the last entry"],
  ["operators", "a follower's time is an hour ahead"],
  ["autopilot", "a member continues from the last entry"],
  ["autopilot", "a follower's time is an hour ahead"],
];

const mutants = new Mutants("true-time");
afterAll(() => mutants.remove());

it.each(breadth(CONTROLS.slice(0, 2), CONTROLS))(
  "%s histories detect that %s",
  async (kind, rule) => {
    const [finding, ...changes] = BROKEN[rule];
    const mutant = await mutants.load(changes, `test/sim/${kind}/${kind}-run.ts`);
    let found = "";
    // Every fifth history of shards ends with restarts.
    for (let seed = 5; seed <= 80 && !finding.test(found); seed += 5) {
      found = JSON.stringify((await RUNS[kind](mutant, String(seed))).problems);
    }
    expect(found).toMatch(finding);
  },
);
