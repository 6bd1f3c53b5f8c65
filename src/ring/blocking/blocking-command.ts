// Reads from the arguments of a blocking command what it waits for. The client's member needs that
// to queue the client, and may not store the keys.

import { readStreamOptions } from "../../commands/stream/read-options.ts";
import { readSeconds } from "../../commands/waiting.ts";
import type { CommandRow } from "../../engine/command-table.ts";
import type { Arguments } from "../../store/arguments.ts";
import { CommandError } from "../../store/command.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import type { Wanted } from "./messages.ts";

export interface BlockingCommand extends Pick<Wanted, "type" | "group" | "count" | "minIdleMs"> {
  /** The indexes of the arguments that are awaited keys. */
  readonly keys: readonly number[];
  /** The timeout in ms. 0 waits forever. */
  readonly timeoutMs: number;
}

/**
 * Returns undefined for a command that does not block. That includes a command with an invalid
 * timeout, option or number of keys, which reports its error when it runs.
 */
export function readBlocking(row: CommandRow, args: Arguments): BlockingCommand | undefined {
  if (!row.facts.flags.includes("blocking")) return undefined;
  try {
    const name = row.fullName;
    return name === "xread" || name === "xreadgroup" ? readStreams(name, args) : readPop(row, args);
  } catch (error) {
    if (error instanceof CommandError) return undefined;
    throw error;
  }
}

function readStreams(name: "xread" | "xreadgroup", args: Arguments): BlockingCommand | undefined {
  const { keys, count, timeoutMs, group, minIdleMs } = readStreamOptions(args, name);
  if (timeoutMs === undefined) return undefined;
  return {
    type: "stream",
    group: group?.name,
    count: count || ALL_ENTRIES,
    keys,
    timeoutMs,
    minIdleMs,
  };
}

/** The count of a stream reader without COUNT. It is finite, unlike the result for a lost group. */
const ALL_ENTRIES = 2 ** 32 - 1;

function readPop(
  { fullName, facts, keyspace }: CommandRow,
  args: Arguments,
): BlockingCommand | undefined {
  const keys = keyIndexes(keyspace!, args.copy());
  if (keys.length === 0) return undefined;
  const last = args.length - 1;
  const popsSeveral = fullName === "blmpop" || fullName === "bzmpop";
  const moves = fullName === "blmove" || fullName === "brpoplpush";
  // The keys are followed by the end to pop from, and optionally by COUNT and its value.
  const hasCount = popsSeveral && last === keys.at(-1)! + 3;
  return {
    type: facts.group === "list" ? "list" : "zset",
    group: undefined,
    count: hasCount ? Number(args.word(last)) || 1 : 1,
    keys: moves ? keys.slice(0, 1) : keys,
    timeoutMs: readSeconds({ args }, popsSeveral ? 1 : last),
  };
}
