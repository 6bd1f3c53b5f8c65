// The negative controls of the autopilot's histories, which tools/histories.mjs --autopilot runs.
import { expect, it, onTestFinished, vi } from "vitest";
import { Bootstrapper } from "../../src/autopilot/bootstrap.ts";
import type { NodeSabotage } from "../../src/sim/cluster.ts";
import { breadth } from "../breadth.ts";
import { type AutopilotRunOptions, runAutopilot } from "../sim/autopilot/autopilot-run.ts";
import { runBootstrap } from "../sim/autopilot/bootstrap-run.ts";
import { platformUnderTest } from "../unit/sim/platform.ts";
import { settle } from "../unit/sim/settle.ts";

const parts = { seed: "1", platform: platformUnderTest(), settle };

async function failingCheckers(options: Partial<AutopilotRunOptions>): Promise<string[]> {
  const { problems } = await runAutopilot({ ...parts, ...options });
  return problems.map(({ checker }) => checker);
}

// The next control tests the same checker.
if (breadth(false, true)) {
  it("detects the second cluster that expect allows after the first deployment", async () => {
    const episodes = ["new instances start behind a partition"] as const;
    const override = { bootstrap: { expect: 1 } };
    expect(await failingCheckers({ episodes, override })).toContain("second cluster");
  });
}

it("detects the second cluster of a proposer that waits for no pledges", async () => {
  const { decide } = Bootstrapper.prototype;
  const spy = vi.spyOn(Bootstrapper.prototype, "decide");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: Bootstrapper, survey) {
    const decision = decide.call(this, survey);
    return this.proposal ?? decision;
  });
  const found: string[] = [];
  for (let seed = 1; seed <= 200 && found.length === 0; seed++) {
    const { problems } = await runBootstrap({ ...parts, seed: String(seed) });
    found.push(...problems.map(({ checker }) => checker));
  }
  expect(found).toEqual(["second cluster"]);
});

it("detects the majority that a bad release takes with it in a rollout without pacing", async () => {
  const episodes = ["a bad release is rolled back"] as const;
  expect(await failingCheckers({ episodes })).toEqual([]);
  expect(await failingCheckers({ episodes, minReadyMs: 0 })).toContain("liveness");
});

// The previous control tests the same checker, and system/autopilot/stopping.test.ts repeats signals.
if (breadth(false, true)) {
  it("detects the owners that a repeated stop request kills", async () => {
    const episodes = ["all owners are asked to stop several times"] as const;
    expect(await failingCheckers({ episodes })).toEqual([]);
    const override = { diesOnRepeatedStop: true };
    expect(await failingCheckers({ episodes, override })).toContain("liveness");
  });
}

it("detects the writes that are lost if successors copy nothing", async () => {
  const episodes = ["all owners stop together"] as const;
  const sabotage: NodeSabotage = {
    ring: ({ keeper }) => Object.defineProperty(keeper.copies, "hasNewRanges", { value: true }),
  };
  // About one seed in ten loses no write.
  let found: string[] = [];
  for (let seed = 1; seed <= 4 && !found.includes("loss"); seed++) {
    found = await failingCheckers({ seed: String(seed), episodes, override: { sabotage } });
  }
  expect(found).toContain("loss");
});
