// Checks how CI measures and reports its processor time and its failures.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, it, onTestFinished } from "vitest";

function temporaryFolder(parent = tmpdir()): string {
  const folder = mkdtempSync(join(parent, "ringlet-costs-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

const count = (...args: string[]) =>
  spawnSync(process.execPath, ["tools/count.mjs", ...args], { encoding: "utf8" });

/** Summarizes a run in which `npm test` took 100 s, and the system tests `systemSeconds`. */
function summarize(systemSeconds: number, ...runSeconds: string[]) {
  const folder = temporaryFolder();
  const steps = ["quick\tquick\t0\t60\t100", `system\tsystem\t0\t600\t${systemSeconds}`];
  writeFileSync(join(folder, "steps.tsv"), `${steps.join("\n")}\n`);
  const tests = [
    { name: "is light", seconds: 1 },
    { name: "is heavy", seconds: 7 },
  ];
  const file = { file: "test/system/one.test.ts", seconds: 9, tests };
  writeFileSync(join(folder, "system.system.costs"), `${JSON.stringify(file)}\n`);
  const { status, stdout } = count(folder, ...runSeconds);
  return { status, stdout, closing: stdout.trim().split("\n").slice(-3) };
}

it("prints the heaviest tests, the parts, and the total", () => {
  const { stdout, closing } = summarize(900, "1200");
  expect(stdout).toMatch(
    /heaviest tests:\n +7\.0 s .*one\.test\.ts > is heavy\n +1\.0 s .*is light/,
  );
  expect(stdout).toMatch(/parts:\n +100\.0 s +quick\n +900\.0 s +system\n/);
  expect(closing).toEqual([
    "Processor time in all: 1000 s",
    expect.stringMatching(/^The run took 20\.0 minutes, and is within the budget/),
    "2 passed, 0 failed",
  ]);
});

it("reports a run over the budget, and does not fail it", () => {
  const { status, closing } = summarize(900, "2400");
  expect(closing.slice(1)).toEqual([
    expect.stringContaining("OVER BUDGET: the run took 40.0 minutes, which exceeds"),
    "2 passed, 0 failed",
  ]);
  expect(status).toBe(0);
});

it("gives a run with --full 235 minutes", () => {
  const verdict = (seconds: string) => summarize(9000, seconds, "--full").closing[1];
  expect(verdict("10000")).toContain("is within the budget of 235 minutes.");
  expect(verdict("14400")).toContain("OVER BUDGET: the run took 240.0 minutes, which exceeds");
});

it.for([
  [0, "1 passed, 0 failed"],
  [1, "0 passed, 1 failed"],
  [2, "0 passed, 1 failed"],
  [3, "0 passed, 0 failed"],
] as const)("counts the exit code %i of the whole-system test as '%s'", ([code, lastLine]) => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, "steps.tsv"), `whole\trounds\t${code}\t100\t80\n`);
  const { stdout } = count(folder);
  expect(stdout.trim().split("\n").at(-1)).toBe(lastLine);
  expect(stdout.includes("inconclusive: whole.rounds")).toBe(code === 3);
});

it("applies no budget to a partial run", () => {
  expect(summarize(4900).stdout).not.toMatch(/budget/i);
});

it("repeats the expected and the received value of a failed test at the end", () => {
  const folder = temporaryFolder(resolve("build"));
  writeFileSync(join(folder, "vitest.config.mjs"), "export default {};");
  writeFileSync(
    join(folder, "one.test.mjs"),
    `import { expect, it } from "vitest";
     it("fails", () => expect("new").toMatchInlineSnapshot('"old"'));`,
  );
  const reporters = [`--reporter=${resolve("tools/failure-details.mjs")}`, "--reporter=json"];
  const flags = [...reporters, `--outputFile.json=${join(folder, "unit.unit.json")}`];
  const vitest = resolve("node_modules/vitest/vitest.mjs");
  spawnSync(process.execPath, [vitest, "run", ...flags], { cwd: folder });
  writeFileSync(join(folder, "steps.tsv"), "unit\tunit\t1\t1\t1\n");
  const { stdout } = count(folder);
  expect(stdout).toMatch(/failed: unit\.unit: fails\n.*Expected.*old.*Received.*new.*1 failed\n$/s);
});

it.runIf(process.platform === "linux")("charges a test for the processes that it starts", () => {
  const folder = temporaryFolder(resolve("build"));
  const setupFiles = [resolve("test/processor-time.ts")];
  writeFileSync(
    join(folder, "vitest.config.mjs"),
    `export default ${JSON.stringify({ test: { setupFiles } })};`,
  );
  writeFileSync(
    join(folder, "one.test.mjs"),
    `import { execFileSync } from "node:child_process";
     import { it } from "vitest";
     const spin = "while (process.cpuUsage().user + process.cpuUsage().system < 200_000);";
     it("starts a process", () => void execFileSync(process.execPath, ["-e", spin]));
     it("follows", () => {});`,
  );
  const costs = join(folder, "costs");
  spawnSync(process.execPath, [resolve("node_modules/vitest/vitest.mjs"), "run"], {
    cwd: folder,
    env: { ...process.env, RINGLET_TEST_COSTS: costs },
  });
  const { file, tests } = JSON.parse(readFileSync(costs, "utf8"));
  expect([file, tests.map(({ name }) => name)]).toEqual([
    "one.test.mjs",
    ["starts a process", "follows"],
  ]);
  expect(tests[0].seconds).toBeGreaterThan(0.15);
});
