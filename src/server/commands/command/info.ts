// COMMAND INFO: returns the arity, flags, keys and categories of commands in the format of Redis 7.

import type { RespWriter } from "../../../codec/resp-writer.ts";
import type { CommandRow } from "../../../engine/command-table.ts";
import { categoriesOf } from "../../../engine/permissions/categories.ts";
import { toldFlags } from "../../../store/command.ts";
import { type SessionCall, type SessionCommand, subcommand } from "../../session-command.ts";
import { cachedDescription } from "./cached-description.ts";
import { COMMAND, offeredRow, offeredRows } from "./family.ts";
import { writeKeySpecs } from "./key-specs.ts";

/** The commands whose replies have no defined order, which Redis reports as a tip. */
const UNORDERED = /^(?:command|keys|h(?:getall|keys|vals)|s(?:diff|inter|members|union))$/;

const writeCachedInfo = cachedDescription(writeInfo);

export const info: SessionCommand = subcommand(
  COMMAND,
  {
    name: "info",
    isForAnyTicket: true,
    arity: -2,
    syntax: "[command-name [command-name ...]]",
    since: "2.8.13",
    complexity: "O(N) where N is the number of commands.",
    summary:
      "Returns the arity, flags and key positions of the given commands, or of all commands.",
  },
  (call) => {
    const { args, reply } = call;
    if (args.length === 2) {
      writeAll(call);
      return;
    }
    reply.array(args.length - 2);
    for (let i = 2; i < args.length; i++) {
      const row = offeredRow(call, args.word(i));
      if (row === undefined) reply.null();
      else writeCachedInfo(row, reply);
    }
  },
);

/** Describes all commands that the client's port offers. */
export function writeAll(call: SessionCall): undefined {
  const rows = offeredRows(call);
  call.reply.array(rows.length);
  for (const row of rows) writeCachedInfo(row, call.reply);
}

/**
 * Writes the ten fields of a command: name, arity, flags, first key, last key, key step,
 * categories, tips, key specifications and subcommands.
 */
function writeInfo(row: CommandRow, reply: RespWriter): void {
  const { facts } = row;
  reply.array(10);
  reply.bulk(row.fullName);
  reply.integer(facts.arity);
  writeNames(toldFlags(facts), reply);
  reply.integer(facts.keys.first);
  reply.integer(facts.keys.last);
  reply.integer(facts.keys.step);
  writeNames(
    categoriesOf(row).map((category) => `@${category}`),
    reply,
  );
  writeNames(UNORDERED.test(row.fullName) ? ["nondeterministic_output_order"] : [], reply);
  writeKeySpecs(row, reply);
  writeSubcommands(row, reply);
}

function writeNames(names: readonly string[], reply: RespWriter): void {
  reply.set(names.length);
  for (const name of names) reply.simple(name);
}

function writeSubcommands(row: CommandRow, reply: RespWriter): void {
  if (row.subcommands === undefined) {
    reply.set(0);
    return;
  }
  reply.array(row.subcommands.size);
  for (const sub of row.subcommands.values()) writeInfo(sub, reply);
}
