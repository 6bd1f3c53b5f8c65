// Lints the changed files, and runs the tests that are nearest to them.
// Usage: node tools/changed.mjs [commit]. The default is HEAD, which selects the uncommitted changes.
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { setUp } from "./steps.mjs";

// The imports below need the installed packages, and the tests need the generated files.
if (!(await setUp({ quiet: true, isChecked: false, scope: "modules" }))) process.exit(1);
const { failingImports, readModules } = await import("./imports.mjs");
const { nearestTests, usesBuild } = await import("./nearest-tests.mjs");

const git = (...args) => execFileSync("git", args, { encoding: "utf8" }).split("\0");
const passes = (...args) => spawnSync(process.execPath, args, { stdio: "inherit" }).status === 0;

const changed = [
  ...git("diff", "-z", "--name-only", process.argv[2] ?? "HEAD", "--"),
  ...git("ls-files", "-z", "--others", "--exclude-standard"),
].filter(existsSync);
const modules = readModules();
const results = [lint(), await test()];
process.exitCode = results.every(Boolean) ? 0 : 1;

function lint() {
  const faults = failingImports(modules);
  for (const fault of faults) console.error(fault);
  const biome = ["node_modules/@biomejs/biome/bin/biome", "check", "--error-on-warnings"];
  const hasKernelFiles = changed.some((path) => path.startsWith("assembly/"));
  return [
    faults.length === 0,
    changed.length === 0 || passes(...biome, "--no-errors-on-unmatched", ...changed),
    !hasKernelFiles || passes("tools/lint-kernel.mjs"),
  ].every(Boolean);
}

async function test() {
  const { selected, omitted } = nearestTests(modules, changed);
  if (selected.length === 0) {
    console.log("No unit test imports a changed file. `npm run check` runs all unit tests.");
    return true;
  }
  const needsBuild = selected.some((path) => usesBuild(modules, path));
  if (needsBuild && !(await setUp({ quiet: true }))) return false;
  const hasPassed = passes("node_modules/vitest/vitest.mjs", "run", ...selected);
  if (omitted > 0) {
    console.log(
      `${omitted} more test files import the changed files. \`npm run check\` runs them.`,
    );
  }
  return hasPassed;
}
