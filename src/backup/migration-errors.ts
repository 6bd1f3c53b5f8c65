// The errors of following a Redis or Valkey server.

import { messageOf, RingletError } from "../base/errors.ts";
import { RdbError } from "../rdb/rdb-error.ts";

/** An error that stops a migration or a replica. docs/reference/snapshots.md lists the codes. */
export class MigrationError extends RingletError {}

/** The source cannot be reached, or has refused a command. Trying again may help. */
export class SourceError extends MigrationError {}

/** The target would miss data after a cut-over at this moment. The migration can continue. */
export class UnsafeCutover extends Error {}

/** It is unknown which commands the target has applied, so the data must be copied again. */
export class UnknownOutcome extends Error {}

/** Returns the error for a target that has data, or the marker of an earlier migration. */
export function targetNotEmpty(address: string, hasMarker: boolean): MigrationError {
  const what = hasMarker ? "an earlier migration" : "keys or functions";
  return new MigrationError(
    "MIGRATION_TARGET_NOT_EMPTY",
    `the target at ${address} is not empty: it has ${what}. Nothing was changed. To delete all its data, add --replace. To copy out of this server instead, give it with --from`,
  );
}

/** Returns a server's text as a part of a one-line message. */
export const shortClause = (text: string): string =>
  text
    .slice(0, 400)
    .replace(/\p{Cc}/gu, " ")
    .replace(/[.\s]+$/, "");

/** Returns why following has failed, as a part of a one-line message. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof RdbError)) return messageOf(error);
  // The message of a refused command says that nothing was written, which holds only for imports.
  if (typeof error.cause === "string") return `the target says: ${shortClause(error.cause)}`;
  const reason = error.message.replace(/,? and save (it )?again/, "");
  return `the source's snapshot cannot be loaded: ${reason}`;
}
