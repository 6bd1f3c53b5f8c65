/** Keeps the writes of clients that have given up from being sent to an executor. */
import { RingletError } from "../../../base/errors.ts";
import { ABANDONED } from "../../../base/outcome-texts.ts";
import type { Origin } from "../../../engine/origin.ts";

/** Some runs of a batch that has not been run belong to clients that are gone. */
export class ClientsGone extends RingletError {
  constructor() {
    super("NOT_COORDINATING", ABANDONED);
  }
}

/** Throws or rejects with ClientsGone. Returns a promise while a connection is being checked. */
export function requireClients(
  runs: readonly { readonly origin: Origin | undefined }[],
): Promise<void> | undefined {
  for (const { origin } of runs) {
    const checked = origin?.untilChecked();
    if (checked !== undefined) return checked.then(() => requireClients(runs));
    if (origin?.isGone === true) throw new ClientsGone();
  }
  return undefined;
}
