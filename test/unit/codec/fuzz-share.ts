/**
 * Fuzzes the codec against the reference parsers. RINGLET_FUZZ_INPUTS sets the inputs per parser
 * (default 20,000, and 100,000 in full CI), and RINGLET_FUZZ_SEED selects them.
 */
import { afterAll, expect, it } from "vitest";
import { type FuzzResult, fuzzReport, runFuzz } from "../../fuzz/run-fuzz.ts";
import { fuzzTargets } from "../../fuzz/targets.ts";

const inputs = Number(process.env.RINGLET_FUZZ_INPUTS ?? 20_000);
const seed = Number(process.env.RINGLET_FUZZ_SEED ?? 1);

/** Milliseconds that one input may take, by far. */
const TIMEOUT_PER_INPUT_MS = 1;

/** The targets are divided among test files, because together they outlast a part of CI. */
const SHARES = 3;

/** Defines the tests for one share of the targets. */
export function fuzzShare(share: 1 | 2 | 3): void {
  const targets = fuzzTargets().filter((_, at) => at % SHARES === share - 1);
  const results: FuzzResult[] = [];
  afterAll(() => {
    console.log(`fuzz, seed ${seed}:\n${fuzzReport(results)}`);
  });

  it.each(targets.map((target) => [target.name, target] as const))(
    "agree on %s",
    { timeout: 60_000 + inputs * TIMEOUT_PER_INPUT_MS },
    (_, target) => {
      const result = runFuzz(target, inputs, seed);
      results.push(result);
      expect(result.failures.join("\n")).toBe("");
    },
  );
}
