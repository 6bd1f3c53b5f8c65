// The type that describes a command that only Redis backends implement.

import type { Command } from "../../store/command.ts";

/**
 * A command that only Redis backends implement, which clients can send to nodes in proxy mode. If
 * the embedded store later implements the command, move its definition to its own file in the
 * folder of its command family. A command whose effect on keys depends on its arguments counts as a
 * write.
 */
export type ServerCommand = Pick<
  Command,
  | "name"
  | "arity"
  | "flags"
  | "keys"
  | "findKeys"
  | "cursor"
  | "changesValue"
  | "redisServer"
  | "dynomite"
>;
