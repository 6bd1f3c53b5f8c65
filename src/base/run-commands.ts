// The fixed numbers of the commands that a ring member's kernel forwards without implementing them.
// See assembly/kernel/ring/execute/run-commands.ts.

import { KERNEL_COMMANDS, SHORTCUT_COMMANDS } from "./generated/commands.ts";

export const FIRST_RUN_COMMAND = 122;

/** The commands that have a fixed number in a ring, by number. Unused numbers have "". */
export const NUMBERED_COMMANDS: readonly string[] = [
  ...KERNEL_COMMANDS.map((name) => (SHORTCUT_COMMANDS.includes(name) ? "" : name)),
  ...new Array<string>(FIRST_RUN_COMMAND - KERNEL_COMMANDS.length).fill(""),
  ...["multi", "exec", "blpop", "brpop", "bzpopmin", "bzpopmax"],
];

/** The commands whose permissions the kernel can check, by number. */
export const CHECKED_COMMANDS: readonly string[] = NUMBERED_COMMANDS.map(
  (name, number) => KERNEL_COMMANDS[number] ?? name,
);
