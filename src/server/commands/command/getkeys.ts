// COMMAND GETKEYS and GETKEYSANDFLAGS: extract the keys from a command's arguments.

import { type CommandRow, fitsArity } from "../../../engine/command-table.ts";
import { keyFlagsOf } from "../../../engine/permissions/key-flags.ts";
import { keyIndexesOf } from "../../../engine/permissions/needs-of.ts";
import { CommandError } from "../../../store/command.ts";
import { type SessionCall, type SessionCommand, subcommand } from "../../session-command.ts";
import { COMMAND } from "./family.ts";

export const getkeys: SessionCommand = subcommand(
  COMMAND,
  {
    name: "getkeys",
    isForAnyTicket: true,
    arity: -3,
    syntax: "command [arg [arg ...]]",
    since: "2.8.13",
    complexity: "O(N) where N is the number of arguments.",
    summary: "Returns the keys in a command's arguments.",
  },
  (call) => {
    const { keys } = findKeys(call);
    call.reply.array(keys.length);
    for (const index of keys) call.reply.bulk(call.args.view(index));
  },
);

export const getkeysandflags: SessionCommand = subcommand(
  COMMAND,
  {
    name: "getkeysandflags",
    isForAnyTicket: true,
    arity: -3,
    syntax: "command [arg [arg ...]]",
    since: "7.0.0",
    complexity: "O(N) where N is the number of arguments.",
    summary: "Returns the keys in a command's arguments, and how the command accesses each.",
  },
  (call) => {
    const { args, reply } = call;
    const { row, keys } = findKeys(call);
    const options = Array.from({ length: args.length }, (_, index) => args.word(index));
    reply.array(keys.length);
    for (const [position, index] of keys.entries()) {
      const flags = keyFlagsOf(row, position, options);
      reply.array(2);
      reply.bulk(args.view(index));
      reply.set(flags.length);
      for (const flag of flags) reply.simple(flag);
    }
  },
);

/** The index at which the inspected command starts. */
const START = 2;

function findKeys({ host, args }: SessionCall): { row: CommandRow; keys: readonly number[] } {
  const row = host.table.findFrom(args, START);
  if (row === undefined) throw new CommandError("ERR Invalid command specified");
  const { facts } = row;
  const movable = row.findKeys ?? row.session?.findKeys;
  if (facts.keys.first === 0 && movable === undefined) throw noKeys();
  const length = args.length - START;
  if (!fitsArity(facts, length)) {
    throw new CommandError("ERR Invalid number of arguments specified for command");
  }
  const keys = keyIndexesOf({ ...row, findKeys: movable }, args, START);
  if (keys.length === 0) throw noKeys();
  return { row, keys };
}

const noKeys = () => new CommandError("ERR The command has no key arguments");
