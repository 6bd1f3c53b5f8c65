// Runs the checks that every commit should pass: type checking, then lint in parallel with the unit
// tests, which include the layer rules. Arguments are passed to vitest.
import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { killTools, runTool, ToolError } from "./run-tool.mjs";
import { setUp } from "./steps.mjs";

// Building src/ also type-checks it.
if (!(await setUp({ quiet: true }))) process.exit(1);

/** Runs a check and resolves to its error output, or "" if it passed. */
const found = (script, ...args) =>
  runTool(process.execPath, [script, ...args]).then(
    () => "",
    (error) => {
      if (error instanceof ToolError) return error.message;
      throw error;
    },
  );

const lint = Promise.all([
  found("node_modules/@biomejs/biome/bin/biome", "check", "--error-on-warnings", "."),
  found("tools/lint-imports.mjs"),
  found("tools/lint-kernel.mjs"),
]);

const tests = spawn(
  process.execPath,
  [
    ...["node_modules/vitest/vitest.mjs", "run", "--project", "unit*"],
    // Unit tests never wait for I/O, so extra workers would only load all modules again.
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
const faults = (await lint).filter(Boolean).join("\n");
if (faults !== "") process.stderr.write(`${faults}\n`);
process.exitCode = code === 0 && faults === "" ? 0 : 1;
