import { expect, it } from "vitest";
import { readOptions } from "../../whole-system/options.ts";
import { FAULT_KINDS, MODES, planOf } from "../../whole-system/plan.ts";

const seedsOf = (line: string) => [...readOptions(line.split(" ")).plans()].map(({ seed }) => seed);

it("two decks of consecutive seeds begin with every kind of fault in every mode", () => {
  const count = FAULT_KINDS.length * MODES.length;
  const plans = Array.from({ length: count }, (_, i) => planOf(12_345 * count + i));
  expect(new Set(plans.map(({ mode, faults }) => `${mode} ${faults[0]!.kind}`)).size).toBe(count);
});

it("four decks kill and restart the members of every mode with and without disks", () => {
  const plans = Array.from({ length: 4 * FAULT_KINDS.length }, (_, seed) => planOf(seed));
  const without = plans.filter(({ hasDisks }) => !hasDisks);
  const names = without.map(({ mode, faults }) => `${mode} ${faults.map(({ kind }) => kind)}`);
  expect(names.sort()).toEqual(["ring kill", "ring restart", "strict kill", "strict restart"]);
  expect(seedsOf("--seed 0 --runs 4 --no-disks")).toEqual(without.map(({ seed }) => seed));
});

it("a second fault begins while the first lasts, and only a third of the rounds have one", () => {
  const pairs = Array.from({ length: 900 }, (_, seed) => planOf(seed).faults).filter(
    ({ length }) => length === 2,
  );
  expect(pairs.length).toBeGreaterThan(250);
  expect(pairs.length).toBeLessThan(350);
  expect(pairs.filter(([first, second]) => second!.afterMs > first!.durationMs)).toEqual([]);
});

it("the options select seeds by list, count, mode and fault", () => {
  expect(seedsOf("--seed 7,3,20")).toEqual([7, 3, 20]);
  expect(seedsOf("--seed 7 --runs 3")).toEqual([7, 8, 9]);
  expect(seedsOf("--seed 11 --runs 2 --mode ring")).toEqual([13, 14]);
  expect(seedsOf("--seed 7 --minutes 0")).toEqual([]);
  const [seed] = seedsOf("--seed 0 --fault full-disk");
  expect(planOf(seed!).faults.map(({ kind }) => kind)).toContain("full-disk");
  expect(() => seedsOf("--fault flood")).toThrow("--fault must be one of: kill, ");
  expect(() => seedsOf("--seed 1e3")).toThrow('--seed needs a whole number, but got "1e3"');
});
