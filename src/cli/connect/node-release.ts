// Refuses a node whose release is too old for the operator commands.

import { OldNodeError } from "../refusals.ts";

/** Matches the releases before 0.9.0. */
const TOO_OLD = /^0\.[0-8]\./;

/** Returns the fields of the reply to INFO. */
export const infoFieldsOf = (text: string): Map<string, string> =>
  new Map(Array.from(text.matchAll(/^(\w+):(.*)$/gm), ([, name, value]) => [name!, value!]));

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
