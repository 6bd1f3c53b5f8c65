// COMMAND DOCS: returns the summary and arguments of commands.

import type { RespWriter } from "../../../codec/resp-writer.ts";
import { type Argument, parseSyntax } from "../../../commands/syntax.ts";
import type { CommandRow } from "../../../engine/command-table.ts";
import type { KeyRange } from "../../../store/command.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { cachedDescription } from "./cached-description.ts";
import { COMMAND, offeredRow, offeredRows } from "./family.ts";

const writeCachedDocs = cachedDescription(writeDocs);

export const docs: SessionCommand = subcommand(
  COMMAND,
  {
    name: "docs",
    isForAnyTicket: true,
    arity: -2,
    syntax: "[command-name [command-name ...]]",
    since: "7.0.0",
    complexity: "O(N) where N is the number of commands.",
    summary: "Returns the documentation of the given commands, or of all commands.",
  },
  (call) => {
    const { args, reply } = call;
    const rows: CommandRow[] = args.length === 2 ? offeredRows(call) : [];
    for (let i = 2; i < args.length; i++) {
      const row = offeredRow(call, args.word(i));
      if (row !== undefined) rows.push(row);
    }
    reply.map(rows.length);
    for (const row of rows) writeCachedDocs(row, reply);
  },
);

/** Writes the name of a command, and its documentation. */
function writeDocs({ fullName, facts, subcommands }: CommandRow, reply: RespWriter): void {
  const { syntax = "" } = facts;
  reply.bulk(fullName);
  reply.map(4 + (syntax === "" ? 0 : 1) + (subcommands === undefined ? 0 : 1));
  reply.bulk("summary");
  reply.bulk(facts.summary);
  reply.bulk("since");
  reply.bulk(facts.since);
  reply.bulk("group");
  reply.bulk(facts.group);
  reply.bulk("complexity");
  reply.bulk(facts.complexity);
  if (syntax !== "") {
    reply.bulk("arguments");
    writeArguments(parseSyntax(syntax), facts.keys, reply);
  }
  if (subcommands === undefined) return;
  reply.bulk("subcommands");
  reply.map(subcommands.size);
  for (const row of subcommands.values()) writeDocs(row, reply);
}

function writeArguments(all: readonly Argument[], keys: KeyRange, reply: RespWriter): void {
  reply.array(all.length);
  for (const argument of all) writeArgument(argument, keys, reply);
}

/** Writes one argument in the format of Redis 7.2. */
function writeArgument(argument: Argument, keys: KeyRange, reply: RespWriter): void {
  const { name, type, token, arguments: parts } = argument;
  const flags = FLAGS.filter(([flag]) => argument[flag]);
  // COMMAND INFO has a single key specification, which covers all keys at fixed positions.
  const isSpecified = type === "key" && keys.first !== 0;
  const given = [parts === undefined, isSpecified, token !== undefined, flags.length > 0];
  reply.map(2 + given.filter(Boolean).length + (parts === undefined ? 0 : 1));
  reply.bulk("name");
  reply.bulk(name);
  reply.bulk("type");
  reply.bulk(type);
  if (parts === undefined) {
    reply.bulk("display_text");
    reply.bulk(name);
  }
  if (isSpecified) {
    reply.bulk("key_spec_index");
    reply.integer(0);
  }
  if (token !== undefined) {
    reply.bulk("token");
    reply.bulk(token);
  }
  if (flags.length > 0) {
    reply.bulk("flags");
    reply.set(flags.length);
    for (const [, flag] of flags) reply.simple(flag);
  }
  if (parts === undefined) return;
  reply.bulk("arguments");
  writeArguments(parts, keys, reply);
}

const FLAGS = [
  ["optional", "optional"],
  ["multiple", "multiple"],
  ["repeatsToken", "multiple_token"],
] as const;
