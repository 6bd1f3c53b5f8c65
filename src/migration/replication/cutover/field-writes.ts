// Finds the hash fields that a command of the replication stream writes.

import { keyword } from "../../../backup/aof/rewrite.ts";
import { latin1 } from "../../../base/latin1.ts";
import type { Command } from "../../../native-snapshot/commands/read-commands.ts";

/**
 * - replaces: the result does not depend on the old field.
 * - renews: only the expiry changes, and only if the field exists.
 * - modifies: the result depends on the old value or expiry.
 */
export type FieldEffect = "replaces" | "renews" | "modifies";

export interface FieldWrite {
  readonly effect: FieldEffect;
  /** The names have one character for each byte. */
  readonly fields: readonly string[];
  /** True if the command has the option GT or LT. */
  readonly comparesTimes?: boolean;
}

/** Returns undefined for a command that writes no field. `name` is in lower case. */
export function fieldWriteOf(name: string, command: Command): FieldWrite | undefined {
  const from = (first: number, step: number, end = command.length) =>
    command.slice(first, end).flatMap((field, at) => (at % step === 0 ? latin1(field) : []));
  if (name === "hset" || name === "hmset") return { effect: "replaces", fields: from(2, 2) };
  if (name === "hdel") return { effect: "replaces", fields: from(2, 1) };
  if (name === "hsetnx") return { effect: "replaces", fields: from(2, 1, 3) };
  if (name.startsWith("hincrby")) return { effect: "modifies", fields: from(2, 1, 3) };

  const listAt = command.findIndex((_, at) => at > 1 && keyword(command, at) === "fields");
  if (listAt < 0) return undefined;
  const step = name === "hsetex" ? 2 : 1;
  const end = listAt + 2 + step * Number(keyword(command, listAt + 1));
  const fields = from(listAt + 2, step, end);
  const isOption = (at: number) => at > 1 && (at < listAt || at >= end);
  const has = (...options: string[]) =>
    command.some((_, at) => isOption(at) && options.includes(keyword(command, at)));
  if (name === "hgetdel") return { effect: "replaces", fields };
  if (name === "hsetex") {
    return { effect: has("keepttl", "fnx", "fxx", "nx", "xx") ? "modifies" : "replaces", fields };
  }
  return { effect: "renews", fields, comparesTimes: has("gt", "lt") };
}
