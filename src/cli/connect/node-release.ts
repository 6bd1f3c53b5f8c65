// Refuses a node whose release is too old for the operator commands.

import { OldNodeError } from "../refusals.ts";

/** Matches the releases before 0.9.0. */
const TOO_OLD = /^0\.[0-8]\./;

/**
 * Returns the refusal of a node with these INFO fields, or undefined if its release is supported.
 * Redis, Valkey and a node that hides its version from the user are never refused.
 */
export function releaseRefusal(
  at: string,
  info: ReadonlyMap<string, string>,
): OldNodeError | undefined {
  const version = info.get("ringlet_version") ?? "";
  return TOO_OLD.test(version) ? new OldNodeError(at, `Ringlet ${version}`) : undefined;
}
