// Chooses the commands of the host that the kernel forwards in runs, as the client sent them. Only
// their executor decodes them. The client's member checks and counts them in its kernel.

import { COMMAND_NUMBERS } from "../../../base/command-numbers.ts";
import { fromLatin1 } from "../../../base/latin1.ts";
import { KEY_LAYOUT, RUN_COMMAND } from "../../../base/layouts/runs.ts";
import { RING_FORMAT } from "../../../base/ring-format.ts";
import { commands } from "../../../commands/commands.ts";
import { type Command, type KeyRange, runsScripts } from "../../../store/command.ts";
import type { EmbeddedStore } from "../../../store/embedded-store.ts";
import { FIRST_KEY_OF_SCRIPT } from "../script-words.ts";
import { runKernelOf } from "./run-kernel.ts";

/** The kernel's ring kinds of a read and of a write. */
const KIND = { read: 1, effect: 3 } as const;

/** The range defaults to that of the command's row. */
interface KeyLayout extends Partial<KeyRange> {
  readonly kind: keyof typeof KEY_LAYOUT;
}

/** The commands whose keys depend on their arguments. */
const VARIABLE_KEYS: readonly (readonly [KeyLayout, readonly string[]])[] = [
  [{ kind: "options" }, ["copy", "georadius", "georadiusbymember", "sort", "sort_ro"]],
  [
    { kind: "counted", first: 2, step: 1 },
    ["lmpop", "sintercard", "zdiff", "zinter", "zintercard", "zmpop", "zunion"],
  ],
  [{ kind: "counted", first: 2, step: 2 }, ["msetex"]],
  [{ kind: "counted", first: 3, step: 1 }, ["blmpop", "bzmpop"]],
  [{ kind: "countedAfterTarget", first: 3 }, ["zdiffstore", "zinterstore", "zunionstore"]],
  [{ kind: "streams", step: 1 }, ["xread", "xreadgroup"]],
];

/** Returns the commands and subcommands on keys by their full names. */
function commandsByName(table: readonly Command[] = commands): Map<string, Command> {
  const byName = new Map<string, Command>();
  for (const command of table) {
    byName.set(command.name, command);
    for (const sub of command.subcommands ?? []) byName.set(`${command.name}|${sub.name}`, sub);
  }
  return byName;
}

/**
 * Returns the full names of all commands that the kernel counts, by number. Unused numbers have "".
 * Throws if a command that runs can take has no number, or if a number does not fit in a byte.
 */
export function numberedCommands(table = commands, numbers = COMMAND_NUMBERS): readonly string[] {
  const length = Math.max(...Object.keys(numbers).map(Number)) + 1;
  const names = Array.from({ length }, (_, number) => numbers[number] ?? "");
  const fitting = new Set(names.slice(0, RUN_COMMAND.firstScript));
  for (const [name, command] of commandsByName(table)) {
    const hasNumber = runsScripts(command) ? names.includes(name) : fitting.has(name);
    if (hasNumber || layoutOf(name, command) === undefined) continue;
    const range = runsScripts(command)
      ? `of at least ${RUN_COMMAND.firstScript}`
      : `below ${RUN_COMMAND.firstScript}`;
    throw new Error(`the command ${name} needs a number ${range} in src/base/command-numbers.ts`);
  }
  return names;
}

/** Defines the commands in a store's kernel. Returns numberedCommands(). */
export function defineRunCommands(store: EmbeddedStore): readonly string[] {
  const kernel = runKernelOf(store);
  const byName = commandsByName();
  const numbered = numberedCommands();
  for (let number = RUN_COMMAND.first; number < numbered.length; number++) {
    const name = numbered[number]!;
    if (name === "") continue;
    const entry = [name.length, ...fieldsOf(name, byName.get(name)), ...fromLatin1(name)];
    kernel.defineRunCommand(number, store.place(Uint8Array.from(entry)).pointer);
  }
  const followFormat = () => kernel.allowRunCommands(store.hasAllTypes);
  followFormat();
  store.onRingFormat(followFormat);
  return numbered;
}

/** Returns true for a command that may block in a run. Stream reads with BLOCK are not part of runs. */
export const isPop = ({ flags, group }: Command): boolean =>
  flags.includes("blocking") && group !== "stream";

/** Returns the fields of an entry in assembly/kernel/ring/execute/run-commands.ts. */
function fieldsOf(name: string, command: Command | undefined): number[] {
  // MULTI and EXEC have no row here. A transaction counts as a write even if it only reads.
  if (command === undefined) return [KIND.effect, 1, 0, KEY_LAYOUT.range, 0, 0, 0];
  const { kind, first, last, step } = { ...command.keys, ...layoutOf(name, command)! };
  const access = command.flags.includes("write") ? KIND.effect : KIND.read;
  return [access, command.arity, isPop(command) ? 1 : 0, KEY_LAYOUT[kind], first, last, step];
}

/** Returns undefined unless the positions of a command's keys are all that is needed to route it. */
function layoutOf(name: string, command: Command): KeyLayout | undefined {
  const { keys, ring, group, findKeys, patterns, cursor } = command;
  // The target of MOVE may be a strict database.
  if (group === "search" || name === "move") return undefined;
  if (RING_FORMAT[ring?.format ?? "initial"] > RING_FORMAT.datacenters) return undefined;
  if (runsScripts(command)) return { kind: "counted", first: FIRST_KEY_OF_SCRIPT, step: 1 };
  const variable = VARIABLE_KEYS.find(([, names]) => names.includes(name));
  if (variable !== undefined) return variable[0];
  if (keys.first === 0 || findKeys !== undefined || patterns !== undefined) return undefined;
  if (cursor !== undefined) return { kind: "cursor" };
  return { kind: name.includes("|") ? "subcommand" : "range" };
}
