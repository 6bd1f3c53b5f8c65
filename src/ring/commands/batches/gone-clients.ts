/** Keeps the writes of clients that have given up from being sent to an executor. */
import { RingletError } from "../../../base/errors.ts";
import { ABANDONED } from "../../../base/outcome-texts.ts";
import type { Origin } from "../../../engine/origin.ts";
import { tooLate } from "../ring-error.ts";

/** Some runs of a batch that has not been run belong to clients that are gone. */
class ClientsGone extends RingletError {
  constructor() {
    super("NOT_COORDINATING", ABANDONED);
  }
}

/** Some runs of a batch that has not been run would have to wait for a close beyond the deadline. */
class ChecksTooLong extends RingletError {
  constructor() {
    const { code, message } = tooLate();
    super(code, message);
  }
}

const isCheckedBeyond = (origin: Origin | undefined, deadline: number): boolean =>
  (origin?.checkEndsAt ?? Number.NEGATIVE_INFINITY) > deadline;

/** Returns true if an error of a batch applies to the run of this client. The others are sent again. */
export function failsRunOf(origin: Origin | undefined, error: unknown, deadline: number): boolean {
  if (error instanceof ClientsGone) return origin?.isGone === true;
  return !(error instanceof ChecksTooLong) || isCheckedBeyond(origin, deadline);
}

/** Throws or rejects if a run must not be sent. Returns a promise while a connection is being checked. */
export function requireClients(
  runs: readonly { readonly origin: Origin | undefined }[],
  deadline: number,
): Promise<void> | undefined {
  for (const { origin } of runs) {
    const checked = origin?.untilChecked();
    if (isCheckedBeyond(origin, deadline)) throw new ChecksTooLong();
    if (checked !== undefined) return checked.then(() => requireClients(runs, deadline));
    if (origin?.isGone === true) throw new ClientsGone();
  }
  return undefined;
}
