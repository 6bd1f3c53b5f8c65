// Builds the help texts of `ringlet` and of each command.

import { type Flag, usageOf, variableOf } from "../../base/settings/flag.ts";
import { RINGLET_VERSION } from "../../base/version.ts";
import { wrapAlways } from "../output/wrap.ts";
import { COMMAND_NAMES, COMMANDS, type Command, type CommandName } from "./commands.ts";

/** Returns the output of `ringlet --help`. */
export function helpText(): string {
  const most = Math.max(...COMMAND_NAMES.map((name) => name.length));
  const commands = COMMAND_NAMES.map(
    (name) => `  ringlet ${name.padEnd(most)}  ${COMMANDS[name].summary}\n`,
  );
  return `ringlet ${RINGLET_VERSION}: a replicated Redis. For flags, run ringlet <command> --help.
${commands.join("")}Quick start:
  ringlet serve             a standalone node on 127.0.0.1:8102
  ringlet serve redis.conf  a node with the settings and data of your Redis
  ringlet dev               a test cluster of three nodes on this machine
  ringlet serve --bind 10.0.0.1 --peers 10.0.0.1,10.0.0.2,10.0.0.3 --data ./data
                            a cluster member; run it on each machine, with
                            RINGLET_CLUSTER_SECRET and RINGLET_REQUIREPASS set
`;
}

/**
 * Returns the output of `ringlet <command> --help`: the most common flags, or all flags if
 * `isWhole` is set.
 */
export function commandHelp(name: CommandName, isWhole: boolean): string {
  const command: Command = COMMANDS[name];
  const { summary, flags, first, actions, examples, usage = "[flags]" } = command;
  const isShort = first !== undefined && !isWhole;
  const shown = isShort ? first.map((flag) => flags.find((one) => one.name === flag)!) : flags;
  const choices = actions?.join("|");
  const action = command.runsWithoutAction === true ? `[${choices}]` : choices;
  const notes = [
    ...(command.notes ?? []),
    ...(isShort
      ? [
          `These are ${shown.length} of ${flags.length} flags: ringlet ${name} --help all lists the others.`,
        ]
      : []),
    ...(shown.some(({ value }) => value === "bytes")
      ? ["Bytes may have a unit: kb, mb, gb (powers of 1024), k, m, g (powers of 1000)."]
      : []),
  ];
  return [
    `${["ringlet", name, action, usage].filter(Boolean).join(" ")}\n`,
    `${summary}\n`,
    "Examples:",
    ...examples.map((example) => `  ${example}`),
    "\nFlags:",
    ...shown.map(flagText),
    ...(notes.length === 0 ? [] : [`${notes.map((note) => wrapAlways(note)).join("\n")}\n`]),
  ].join("\n");
}

const INDENT = "      ";

function flagText(flag: Flag): string {
  const variable = flag.flagOnly === true ? "" : ` Variable: ${variableOf(flag.name)}.`;
  const details = `${flag.description} Default: ${flag.default}.${variable}`;
  return `  ${usageOf(flag)}\n${wrapAlways(INDENT + details, INDENT)}\n`;
}
