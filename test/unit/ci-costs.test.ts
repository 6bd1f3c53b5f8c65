// Checks how CI measures and reports its processor time.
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
  const args = ["tools/count.mjs", folder, ...runSeconds];
  const { status, stdout } = spawnSync(process.execPath, args, { encoding: "utf8" });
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
  const { stdout } = spawnSync(process.execPath, ["tools/count.mjs", folder], { encoding: "utf8" });
  expect(stdout.trim().split("\n").at(-1)).toBe(lastLine);
  expect(stdout.includes("inconclusive: whole.rounds")).toBe(code === 3);
});

it("applies no budget to a partial run", () => {
  expect(summarize(4900).stdout).not.toMatch(/budget/i);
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
