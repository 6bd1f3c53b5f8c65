import type { Command } from "../command.ts";

/**
 * A command that only Redis servers have: clients may send it to nodes with servers behind them.
 * When the embedded store gets the command, its row moves to a file of its own in the folder of its
 * family. A command whose arguments change what it does to keys counts as a write.
 */
export type ServerCommand = Pick<
  Command,
  "name" | "arity" | "flags" | "keys" | "findKeys" | "cursor" | "redisServer" | "dynomite"
>;

export const FIRST_TWO = { first: 1, last: 2, step: 1 } as const;
