// Describes how a command accesses its keys, using the flags of Redis's key specifications.

import type { CommandRow } from "../../../engine/command-table.ts";
import type { KeyFlag } from "../../../store/commands/command.ts";

/**
 * Returns the flags of the key at `position` among the command's keys, counting from 0. `options`
 * holds the arguments in lower case, if they are known.
 */
export function keyFlagsOf(
  row: CommandRow,
  position: number,
  options: readonly string[] = [],
): readonly string[] {
  if (row.fullName === "set" && options.includes("get")) return READ_AND_UPDATE;
  const flags = row.facts.keyFlags ?? [row.write ? UPDATE : READ];
  return flags[Math.min(position, flags.length - 1)]!;
}

const READ: readonly KeyFlag[] = ["RO", "access"];
const UPDATE: readonly KeyFlag[] = ["RW", "update"];
const READ_AND_UPDATE: readonly KeyFlag[] = ["RW", "access", "update"];
