// Runs a command line of `ringlet`: selects the subcommand, prints its result and chooses the exit
// code.

import { withoutPasswords } from "../base/shown-text.ts";
import { RINGLET_VERSION } from "../base/version.ts";
import { formatDiagnostic } from "../conf/diagnostic.ts";
import { group } from "./admin/group.ts";
import { makeStrict } from "./admin/make-strict.ts";
import { member } from "./admin/member.ts";
import { recover } from "./admin/recover.ts";
import { repair } from "./admin/repair.ts";
import { unknownVariables } from "./arguments/environment.ts";
import { type Environment, UsageError } from "./arguments/given.ts";
import { type Invocation, readInvocation } from "./arguments/options.ts";
import { paintOf } from "./output/colours.ts";
import {
  CannotAskError,
  CannotManageError,
  CannotMigrateError,
  CannotServeError,
  CannotSnapshotError,
  CannotStartError,
} from "./refusals.ts";

/** A command that needs a process of its own, because it handles signals or reads the keyboard. */
export type ProcessInvocation = Extract<Invocation, { command: "serve" | "dev" | "cli" }>;

/** The standard output or the standard error. */
export interface Output {
  readonly isTTY?: boolean;
  readonly hasColors?: () => boolean;
  write(text: string): unknown;
}

/** The process in which a command runs. */
export interface Host {
  readonly env: Environment;
  readonly stdout: Output;
  readonly stderr: Output;
  /** Runs a command that takes over the process, and returns its exit code. */
  takeOver(invocation: ProcessInvocation): Promise<number>;
}

/**
 * Runs a command and returns its exit code: 0 for success, 1 if the command failed or was
 * interrupted while running, 2 if it could not start. Throws only unexpected errors.
 */
export async function run(args: readonly string[], host: Host): Promise<number> {
  try {
    const invocation = readInvocation(args, host.env);
    // `serve` writes these warnings to its log instead.
    const { command } = invocation;
    if (command !== "serve" && command !== "help" && command !== "version") {
      const running = command === "test-conf" ? "serve" : command;
      for (const sentence of unknownVariables(host.env, running)) {
        host.stderr.write(`ringlet: warning: ${sentence}\n`);
      }
    }
    return await runInvocation(invocation, host);
  } catch (error) {
    if (!isExpected(error)) throw error;
    host.stderr.write(`ringlet: ${withoutPasswordsOf(args, error.message)}\n`);
    // A refusal by the node is a failure (1), not a usage error (2).
    const isRefused = [CannotSnapshotError, CannotManageError, CannotMigrateError].some(
      (type) => error instanceof type,
    );
    return isRefused ? 1 : 2;
  }
}

/** A message may repeat an argument that has a password, such as a URL in the place of a file. */
const withoutPasswordsOf = (args: readonly string[], message: string): string =>
  args
    .map((arg) => arg.replace(/^--[\w-]+=/, ""))
    .reduce((text, value) => text.replaceAll(value, () => withoutPasswords(value)), message);

async function runInvocation(invocation: Invocation, host: Host): Promise<number> {
  const { env, stdout, stderr } = host;
  const paint = paintOf(stdout);
  const note = (text: string) => void stderr.write(`ringlet: note: ${text}\n`);
  switch (invocation.command) {
    case "help": {
      const { commandHelp, helpText } = await import("./arguments/help.ts");
      stdout.write(
        invocation.of === undefined ? helpText() : commandHelp(invocation.of, invocation.isWhole),
      );
      return 0;
    }
    case "version":
      stdout.write(`${RINGLET_VERSION}\n`);
      return 0;
    case "serve":
    case "dev":
    case "cli":
      return await host.takeOver(invocation);
    case "test-conf": {
      const { path, pool } = invocation.confFile;
      const { warnings } = invocation.options;
      const { checkFiles } = await import("./serve/check-files.ts");
      await checkFiles(invocation.options);
      const lines = warnings.map((warning) => `${formatDiagnostic(path, warning)}\n`);
      stderr.write(lines.join(""));
      const name = pool === undefined ? path : `with pool '${pool}'`;
      stdout.write(`configuration file ${name} is valid\n`);
      return 0;
    }
    case "group":
      stdout.write(await group(invocation.options, note));
      return 0;
    case "member":
      stdout.write(await member(invocation.options, note));
      return 0;
    case "recover":
      await recover(invocation.options, (text) => stdout.write(text));
      return 0;
    case "make-strict":
      stdout.write(await makeStrict(invocation.options));
      return 0;
    case "shard": {
      const { shard } = await import("./admin/shard.ts");
      await shard(invocation.options, (text) => stdout.write(text));
      return 0;
    }
    case "snapshot": {
      const { snapshot } = await import("./snapshot/snapshot.ts");
      stdout.write(`${await snapshot(invocation.options, stderr)}\n`);
      return 0;
    }
    case "bucket": {
      const { bucket } = await import("./bucket/bucket.ts");
      const { text, code } = await bucket(invocation.options, env, paint);
      stdout.write(text);
      return code;
    }
    case "migrate": {
      const { migrate } = await import("./snapshot/migrate.ts");
      stdout.write(`${await migrate(invocation.options, stderr)}\n`);
      return 0;
    }
    case "compare": {
      const { compare } = await import("./compare/compare.ts");
      const { text, code } = await compare(invocation.options, stderr);
      stdout.write(text);
      return code;
    }
    case "repair": {
      const { text, isWhole } = await repair(invocation.options);
      stdout.write(text);
      return isWhole ? 0 : 1;
    }
    case "ring": {
      const [{ askRing }, { ringText }] = await Promise.all([
        import("./connect/ask.ts"),
        import("./status/ring.ts"),
      ]);
      stdout.write(ringText(await askRing(invocation.options), paint));
      return 0;
    }
    case "status": {
      const [{ askReport }, { reportText }] = await Promise.all([
        import("./connect/ask.ts"),
        import("./status/status.ts"),
      ]);
      const report = await askReport({ ...invocation.options, withGrowth: true });
      stdout.write(reportText(report, paint, invocation.isVerbose, stdout.isTTY));
      return 0;
    }
  }
}

/**
 * Returns true for errors whose message tells the user what to do, so that no stack trace is
 * needed.
 */
function isExpected(error: unknown): error is Error {
  return [
    UsageError,
    CannotServeError,
    CannotStartError,
    CannotAskError,
    CannotSnapshotError,
    CannotManageError,
    CannotMigrateError,
  ].some((type) => error instanceof type);
}
