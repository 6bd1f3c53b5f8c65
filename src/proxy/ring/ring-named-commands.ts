// The commands that a client of a ring may send which are not about its keys, where the nodes have servers behind them, and why some are
// refused.

import { NOT_IN_RING, RING_NAMED_COMMANDS as RING_NAMED } from "../../base/generated/commands.ts";
import type { CommandWay } from "../../store/commands/other-engines.ts";

/** The names, and the way of each, as NAMED_COMMANDS; the number of a name is its position, counted from 1. */
export const RING_NAMED_COMMANDS: readonly (readonly [name: string, way: CommandWay])[] =
  RING_NAMED;

/** Why a command, or one with its first argument, is refused, and what to do. */
const REASONS: ReadonlyMap<string, string> = new Map(NOT_IN_RING);

const OTHERS =
  "a ring with servers behind its nodes does not know it. Use only commands on keys, or let the nodes keep the data (data_store: embedded)";

/** Whether a ring refuses a subcommand for a reason of its own. */
export const isRefusedInRing = (name: string, subcommand: string): boolean =>
  REASONS.has(`${name} ${subcommand}`);

/** The error for a command that is refused; of one with a subcommand, both. */
export function refusalInRing(name: string): string {
  const reason = REASONS.get(name.toLowerCase()) ?? OTHERS;
  return `ERR '${name}' was not run, because ${reason}`;
}
