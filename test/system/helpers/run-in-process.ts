// Runs `ringlet` commands in the test's process, which saves the start of Node.js and of the modules.
import { SILENT } from "../../../src/base/logger.ts";
import { type ProcessInvocation, run } from "../../../src/cli/run.ts";
import { breadth } from "../../breadth.ts";
import { type Ending, type RunOptions, runRinglet } from "./harness.ts";
import { inMemory } from "./in-memory.ts";
import { startWith } from "./in-process.ts";

/**
 * Like runRinglet(), for every command except `dev`, `cli` and a `serve` that is not refused. Breadth
 * runs use real processes.
 */
export const runInProcess = breadth(runHere, runRinglet);

/** Runs a command in this process even in breadth runs, for a test that replaces the clock. */
export async function runHere(
  args: readonly string[],
  { env = {}, cwd, hasDefaultStorage }: Pick<RunOptions, "env" | "cwd" | "hasDefaultStorage"> = {},
): Promise<Ending> {
  const before = process.cwd();
  const output = { stdout: "", stderr: "" };
  const writerOf = (name: keyof typeof output) => ({
    write(text: string) {
      output[name] += text;
    },
  });
  const host = { env, stdout: writerOf("stdout"), stderr: writerOf("stderr"), takeOver };
  if (cwd !== undefined) process.chdir(cwd);
  try {
    const code = await run(hasDefaultStorage ? args : inMemory(args), host);
    return { ...output, code, signal: null };
  } finally {
    if (cwd !== undefined) process.chdir(before);
  }
}

async function takeOver(invocation: ProcessInvocation): Promise<never> {
  if (invocation.command === "serve") await (await startWith(invocation.options, SILENT)).close();
  throw new Error(`ringlet ${invocation.command} was not refused, so it needs a real process`);
}
