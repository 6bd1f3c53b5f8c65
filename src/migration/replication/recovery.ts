// Decides whether all data is copied again after a failure of the target.

import { MigrationError, reasonOf, UnknownOutcome } from "../../backup/migration-errors.ts";
import type { Progress } from "../../backup/progress.ts";
import { NoAnswerError } from "../../backup/rdb/node-connection.ts";
import { replyError } from "../../client/plain-reply.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { sleep } from "../../runtime/node/real-time.ts";
import { isTemporary } from "./target-writer.ts";

/** Following stops after this many unknown outcomes without catching up in between. */
const MAX_COPIES = 5;
/** The time that a ring gets to finish or drop the commands whose outcome is unknown. */
const RECOVERY_MS = 1000;

export class Recovery {
  readonly #progress: Progress;
  #failedCopies = 0;

  constructor(progress: Progress) {
    this.#progress = progress;
  }

  /** Resolves when a new copy may start. Rejects if a new copy would not help. */
  async after(error: unknown, startOver?: () => void): Promise<void> {
    if (!isUnknownOutcome(error)) throw error;
    if (++this.#failedCopies === MAX_COPIES) {
      throw new MigrationError(
        "MIGRATION_TARGET_LOST",
        `the target failed ${MAX_COPIES} times in a row. The last time, ${reasonOf(error)}`,
      );
    }
    this.#progress.note(`${reasonOf(error)}. All data is copied again`);
    startOver?.();
    await sleep(RECOVERY_MS);
  }

  /** Records that the target has caught up. */
  reset(): void {
    this.#failedCopies = 0;
  }
}

function isUnknownOutcome(error: unknown): error is Error {
  if (error instanceof UnknownOutcome || error instanceof NoAnswerError) return true;
  const isRefusal = error instanceof RdbError && error.code === "RDB_REFUSED";
  return isRefusal && typeof error.cause === "string" && isTemporary(replyError(error.cause));
}
