// Estimates the memory of a command that outlasts its call: a blocking command or a change stream.

import type { CommandRow } from "../engine/command-table.ts";
import type { Arguments } from "../store/arguments.ts";

/** An argument is stored for checks of permissions, in the parsed command, and in an index of keys. */
const COPIES = 3;
/** The objects around those copies. A change stream has two arguments for each key. */
const ARGUMENT_BYTES = { blocking: 1000, other: 350 } as const;

export function lastingBytes({ facts }: CommandRow, args: Arguments): number {
  const kind = facts.flags.includes("blocking") ? "blocking" : "other";
  return args.totalBytes * COPIES + args.length * ARGUMENT_BYTES[kind];
}
