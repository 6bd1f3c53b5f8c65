// Runs `ringlet` commands in the test's process, which saves the start of Node.js and of the modules.
// It mirrors src/cli/main.ts, so each command also needs a test with a real process.
import { SILENT } from "../../src/base/logger.ts";
import { group } from "../../src/cli/admin/group.ts";
import { makeStrict } from "../../src/cli/admin/make-strict.ts";
import { member } from "../../src/cli/admin/member.ts";
import { recover } from "../../src/cli/admin/recover.ts";
import { shard } from "../../src/cli/admin/shard.ts";
import { UsageError } from "../../src/cli/arguments/given.ts";
import { readInvocation } from "../../src/cli/arguments/options.ts";
import { bucket } from "../../src/cli/bucket/bucket.ts";
import { askReport, askRing } from "../../src/cli/connect/ask.ts";
import { PLAIN } from "../../src/cli/output/colours.ts";
import {
  CannotAskError,
  CannotManageError,
  CannotServeError,
  CannotSnapshotError,
} from "../../src/cli/refusals.ts";
import { checkFiles } from "../../src/cli/serve/check-files.ts";
import { snapshot } from "../../src/cli/snapshot/snapshot.ts";
import { ringText } from "../../src/cli/status/ring.ts";
import { reportText } from "../../src/cli/status/status.ts";
import { breadth } from "../breadth.ts";
import { type Ending, type RunOptions, runRinglet } from "./harness.ts";
import { startWith } from "./in-process.ts";

/**
 * Like runRinglet(), for the commands that manage a node or a bucket, and for a `serve` that must be
 * refused. Breadth runs use real processes.
 */
export const runInProcess = breadth(runHere, runRinglet);

/** The expected errors, with the exit codes that src/cli/main.ts gives them. */
const EXIT_CODES = [
  [UsageError, 2],
  [CannotServeError, 2],
  [CannotAskError, 2],
  [CannotManageError, 1],
  [CannotSnapshotError, 1],
] as const;

type Environment = NonNullable<RunOptions["env"]>;
type Output = { code: number; stdout: string; stderr: string };

/** Runs a command in this process even in breadth runs, for a test that replaces the clock. */
export async function runHere(
  args: readonly string[],
  { env = {}, cwd }: Pick<RunOptions, "env" | "cwd"> = {},
): Promise<Ending> {
  const before = process.cwd();
  const output = { code: 0, stdout: "", stderr: "" };
  if (cwd !== undefined) process.chdir(cwd);
  try {
    await run(args, env, output);
  } catch (error) {
    const [, code] = EXIT_CODES.find(([type]) => error instanceof type) ?? [];
    if (code === undefined) throw error;
    output.code = code;
    output.stderr += `ringlet: ${(error as Error).message}\n`;
  } finally {
    if (cwd !== undefined) process.chdir(before);
  }
  return { ...output, signal: null };
}

async function run(args: readonly string[], env: Environment, output: Output): Promise<void> {
  const print = (text: string) => {
    output.stdout += text;
  };
  const note = (text: string) => {
    output.stderr += `ringlet: note: ${text}\n`;
  };
  const call = readInvocation(args, env);
  switch (call.command) {
    case "group":
      return print(await group(call.options, note));
    case "member":
      return print(await member(call.options, note));
    case "recover":
      return void (await recover(call.options, print));
    case "make-strict":
      return print(await makeStrict(call.options));
    case "shard":
      return void (await shard(call.options, print));
    case "ring":
      return print(ringText(await askRing(call.options), PLAIN));
    case "snapshot":
      return print(`${await snapshot(call.options, { write: () => {} })}\n`);
    case "status": {
      const report = await askReport({ ...call.options, withGrowth: true });
      return print(reportText(report, PLAIN, call.isVerbose));
    }
    case "bucket": {
      const { text, code } = await bucket(call.options, env, PLAIN);
      output.code = code;
      return print(text);
    }
    case "serve":
      await (await startWith(call.options, SILENT)).close();
      break;
    case "test-conf":
      await checkFiles(call.options);
      break;
  }
  throw new Error(`ringlet ${call.command} was not refused, so it needs a real process`);
}
