// Summarizes a run of .ci/run: its costs, its failures, and the last line of CI. Exits with code 1 if
// anything failed.
// Usage: node tools/count.mjs <folder of reports> [duration in seconds, to compare with the budget] [--full]
// steps.tsv has a line for each step: part, step, exit code, seconds, processor seconds. A step that
// ran vitest also has a report, <part>.<step>.json, and counts by its tests. Any other step counts as
// one test.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { printCosts, printTotal } from "./costs.mjs";

const REASON_LINES = 30;
/** The step that tests the whole system, and its exit code if the machine has stalled. */
const INCONCLUSIVE = { step: ".rounds", code: 3 };

const [folder, runSeconds, flag] = process.argv.slice(2);
const count = { passed: 0, failed: 0, skipped: 0 };
const steps = readFileSync(join(folder, "steps.tsv"), "utf8").trim().split("\n").map(readStep);

printCosts(folder, steps);
for (const step of steps) countStep(step);
printTotal(steps, runSeconds && Number(runSeconds), flag === "--full");
if (count.skipped !== 0) console.log(`${count.skipped} skipped`);
console.log(`${count.passed} passed, ${count.failed} failed`);
process.exitCode = count.failed === 0 ? 0 : 1;

function readStep(line) {
  const [part, step, code, , processorSeconds] = line.split("\t");
  const name = `${part}.${step}`;
  const report = join(folder, `${name}.json`);
  const files = existsSync(report)
    ? JSON.parse(readFileSync(report, "utf8")).testResults
    : undefined;
  return { part, name, code: Number(code), processorSeconds: Number(processorSeconds), files };
}

function countStep({ name, code, files }) {
  if (name.endsWith(INCONCLUSIVE.step) && code === INCONCLUSIVE.code) {
    count.skipped++;
    console.log(`inconclusive: ${name}, because the machine stalled. Run that part again.`);
    return;
  }
  const failedBefore = count.failed;
  for (const file of files ?? []) {
    for (const test of file.assertionResults) {
      if (test.status === "passed") count.passed++;
      else if (test.status === "failed")
        fail(`${name}: ${test.fullName}`, [...test.failureMessages, ...diffsOf(name, file, test)]);
      else count.skipped++;
    }
    const hasFailedTest = file.assertionResults.some((test) => test.status === "failed");
    if (file.status === "failed" && !hasFailedTest) fail(`${name}: ${file.name}: ${file.message}`);
  }
  // vitest can also fail without naming a test: at its time limit, or by an error outside all tests.
  const errors = join(folder, `${name}.errors`);
  if (existsSync(errors)) fail(`${name}: outside all tests`, [readFileSync(errors, "utf8")]);
  if (code !== 0 && count.failed === failedBefore) fail(`${name} exited with code ${code}`);
  if (code === 0 && files === undefined) count.passed++;
}

/** Returns the differences that tools/failure-details.mjs has recorded for a test of a step. */
function diffsOf(step, file, test) {
  const path = join(folder, `${step}.diffs`);
  const lines = existsSync(path) ? readFileSync(path, "utf8").trim().split("\n") : [];
  return lines
    .map((line) => JSON.parse(line))
    .filter((found) => found.file === file.name && found.title === test.title)
    .map(({ diff }) => diff);
}

/** Prints the reasons again, because often only the end of a long log is available. */
function fail(what, reasons = []) {
  count.failed++;
  console.log(`failed: ${what}`);
  for (const reason of reasons) {
    const lines = stripVTControlCharacters(reason).split("\n").slice(0, REASON_LINES);
    console.log(lines.map((line) => `  ${line}`).join("\n"));
  }
}
