// What every commit should pass: types, lint, and the unit tests with the layer rules, all at the same time. Arguments are those of
// vitest.
import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { killTools, runTool, ToolError } from "./run-tool.mjs";
import { setUp } from "./steps.mjs";

// This builds src/, and so checks the types there.
if (!(await setUp({ quiet: true }))) process.exit(1);

/** Resolves with what a check has found, "" for nothing. */
const found = (script, ...args) =>
  runTool(process.execPath, [script, ...args]).then(
    () => "",
    (error) => {
      if (error instanceof ToolError) return error.message;
      throw error;
    },
  );

const lint = found("node_modules/@biomejs/biome/bin/biome", "check", "--error-on-warnings", ".");

const tests = spawn(
  process.execPath,
  [
    ...["node_modules/vitest/vitest.mjs", "run", "--project", "unit"],
    // Unit tests wait for nothing: more workers would only load all modules once more.
    ...["--maxWorkers", String(Math.max(2, availableParallelism()))],
    ...process.argv.slice(2),
  ],
  { stdio: "inherit" },
);
for (const signal of ["SIGINT", "SIGTERM"]) {
  process.on(signal, () => {
    killTools(signal);
    tests.kill(signal);
  });
}
const code = await new Promise((resolve) => tests.on("close", resolve));
const faults = await lint;
if (faults !== "") process.stderr.write(`${faults}\n`);
process.exitCode = code === 0 && faults === "" ? 0 : 1;
