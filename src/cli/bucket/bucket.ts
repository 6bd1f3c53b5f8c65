// Runs `ringlet bucket status` and `restore`, with progress, interruption and the CLI's errors.

import { Progress } from "../../backup/progress.ts";
import { RingletError } from "../../base/errors.ts";
import { type Environment, UsageError } from "../arguments/given.ts";
import type { Paint } from "../output/colours.ts";
import { CannotSnapshotError } from "../refusals.ts";
import { ProgressLines } from "../snapshot/progress.ts";
import type { BucketOptions } from "./bucket-options.ts";
import { restore } from "./restore.ts";
import { status } from "./status.ts";

const SIGNALS = ["SIGINT", "SIGTERM"] as const;

/** Resolves to the output and the exit code. Rejects with UsageError or CannotSnapshotError. */
export async function bucket(
  options: BucketOptions,
  environment: Environment,
  paint: Paint,
): Promise<{ readonly text: string; readonly code: number }> {
  const lines = new ProgressLines(process.stderr);
  const controller = new AbortController();
  const { signal } = controller;
  const job = { environment, progress: new Progress(lines), signal };
  const interrupt = () => controller.abort();
  for (const name of SIGNALS) process.once(name, interrupt);
  try {
    if (options.action === "status") return await status(options, job, paint);
    return { text: await restore(options, job), code: 0 };
  } catch (cause) {
    if (signal.aborted) {
      throw new CannotSnapshotError(
        `the ${options.action === "status" ? "check" : "restore"} was interrupted before it had finished. It is safe to run the command again`,
        { cause },
      );
    }
    if (!(cause instanceof RingletError)) throw cause;
    if (cause.code === "BAD_SETTING") throw new UsageError(cause.message, { cause });
    throw new CannotSnapshotError(`${cause.code}: ${cause.message}`, { cause });
  } finally {
    for (const name of SIGNALS) process.off(name, interrupt);
    lines.clear();
  }
}
