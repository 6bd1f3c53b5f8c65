// Chooses the commands of the host that the kernel forwards in runs, as the client sent them. Only
// their executor decodes them. The client's member checks and counts them in its kernel.

import { fromLatin1 } from "../../../base/latin1.ts";
import { RING_FORMAT } from "../../../base/ring-format.ts";
import { FIRST_RUN_COMMAND, NUMBERED_COMMANDS } from "../../../base/run-commands.ts";
import { commands } from "../../../commands/commands.ts";
import type { Command } from "../../../store/command.ts";
import type { EmbeddedStore } from "../../../store/embedded-store.ts";
import { runKernelOf } from "./run-kernel.ts";

/** The kernel's ring kinds: a read of one key, a write, and a read whose arguments are all keys. */
const KIND = { read: 1, effect: 3, readMany: 4 } as const;
/** The number of a command is one byte. */
const MAX_COMMANDS = 256;

/** Defines the commands in a store's kernel. Returns all commands that it counts, by number. */
export function defineRunCommands(store: EmbeddedStore): readonly string[] {
  const kernel = runKernelOf(store);
  const ordinary = commands.filter(isOrdinary).map(({ name }) => name);
  const names = ordinary.filter((name) => !NUMBERED_COMMANDS.includes(name));
  const numbered = [...NUMBERED_COMMANDS, ...names].slice(0, MAX_COMMANDS);
  for (let number = FIRST_RUN_COMMAND; number < numbered.length; number++) {
    const command = commands.find(({ name }) => name === numbered[number]);
    const { pointer, length } = store.place(fromLatin1(numbered[number]!));
    // MULTI and EXEC have no row here. A transaction counts as a write even if it only reads.
    const kind = command === undefined ? KIND.effect : kindOf(command);
    kernel.defineRunCommand(number, pointer, length, command?.arity ?? 1, kind);
  }
  const followFormat = () => kernel.allowRunCommands(store.ringFormat >= RING_FORMAT.datacenters);
  followFormat();
  store.onRingFormat(followFormat);
  return numbered;
}

/** Returns true if the positions of a command's keys are all that is needed to route it. */
function isOrdinary(command: Command): boolean {
  const { name, keys, flags, ring, group, findKeys, patterns, cursor, subcommands } = command;
  if ([findKeys, patterns, cursor, subcommands].some((field) => field !== undefined)) return false;
  // The target of MOVE may be a strict database.
  if (flags.includes("blocking") || group === "search" || name === "move") return false;
  if (RING_FORMAT[ring?.format ?? "initial"] > RING_FORMAT.datacenters) return false;
  if (keys.first !== 1 || keys.step !== 1) return false;
  return keys.last === 1 || (keys.last === -1 && !flags.includes("write"));
}

function kindOf({ flags, keys }: Command): number {
  if (flags.includes("write")) return KIND.effect;
  return keys.last === 1 ? KIND.read : KIND.readMany;
}
