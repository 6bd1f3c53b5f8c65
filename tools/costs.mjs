// Reports the processor time of a run of .ci/run, and compares it with the budget. The times of files
// and tests are in <part>.<step>.costs, which test/processor-time.ts writes.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** The duration of a whole run on two slow cores. */
const BUDGET_MINUTES = 35;
/** The duration of a whole run with --full. */
const FULL_BUDGET_MINUTES = 235;

const HEAVIEST_FILES = 30;
const HEAVIEST_TESTS = 100;

/** Prints the processor time of the heaviest tests and files, and of each part. */
export function printCosts(folder, steps) {
  const files = steps.flatMap((step) => filesOf(folder, step));
  const tests = files.flatMap(({ name: file, tests }) =>
    tests.map(({ name, seconds }) => ({ name: `${file} > ${name}`, seconds })),
  );
  printTable("Processor time of the heaviest tests:", heaviest(tests, HEAVIEST_TESTS));
  printTable("Processor time of the heaviest files:", heaviest(files, HEAVIEST_FILES));
  const parts = [...new Set(steps.map(({ part }) => part))].map((name) => ({
    name,
    seconds: totalOf(steps.filter(({ part }) => part === name)),
  }));
  printTable("Processor time of the parts:", parts);
}

/** Prints the total. With `runSeconds`, the duration of a whole run, also checks the budget. */
export function printTotal(steps, runSeconds, isFull) {
  console.log(`Processor time in all: ${totalOf(steps)} s`);
  if (runSeconds === undefined) return;
  const minutes = runSeconds / 60;
  const mostMinutes = isFull ? FULL_BUDGET_MINUTES : BUDGET_MINUTES;
  const duration = `${minutes.toFixed(1)} minutes`;
  const budget = `the budget of ${mostMinutes} minutes`;
  console.log(
    minutes <= mostMinutes
      ? `The run took ${duration}, and is within ${budget}.`
      : `OVER BUDGET: the run took ${duration}, which exceeds ${budget}. Make the heaviest tests smaller: see "The budget" in CONTRIBUTING.md.`,
  );
}

function filesOf(folder, { part, name }) {
  const path = join(folder, `${name}.costs`);
  if (!existsSync(path)) return [];
  const lines = readFileSync(path, "utf8").trim().split("\n");
  return lines
    .map((line) => JSON.parse(line))
    .map(({ file, seconds, tests }) => ({ name: `${part}: ${file}`, seconds, tests }));
}

const totalOf = (steps) => steps.reduce((sum, { processorSeconds }) => sum + processorSeconds, 0);

const heaviest = (rows, count) =>
  rows.toSorted((one, other) => other.seconds - one.seconds).slice(0, count);

function printTable(title, rows) {
  if (rows.length === 0) return;
  console.log(title);
  for (const { name, seconds } of rows) console.log(`${seconds.toFixed(1).padStart(8)} s  ${name}`);
  console.log();
}
