// ACL USERS, LIST, GETUSER and DRYRUN.

import type { RespWriter } from "../../../codec/resp-writer.ts";
import { fitsArity } from "../../../engine/command-table.ts";
import type { SelectorRules } from "../../../engine/permissions/user-permissions.ts";
import { ListedArguments } from "../../../store/arguments.ts";
import { CommandError, wrongArity } from "../../../store/command.ts";
import { subcommand } from "../../session-command.ts";
import {
  describeDatabases,
  describeSelector,
  flagsOf,
  isBound,
  lineOf,
  permissionsOf,
  selectorsOf,
} from "../../users/rules.ts";
import { usersOf } from "../../users/users.ts";
import { ACL_ADMIN } from "./family.ts";

function writeTexts(reply: RespWriter, texts: readonly string[], kind: "array" | "set" = "array") {
  reply[kind](texts.length);
  for (const text of texts) reply.latin1(text);
}

export const users = subcommand(
  ACL_ADMIN,
  {
    name: "users",
    arity: 2,
    shards: "union",
    since: "6.0.0",
    summary: "Lists the names of all users.",
  },
  ({ host, reply }) => {
    const names = usersOf(host).all.map(({ name }) => name);
    writeTexts(reply, names);
  },
);

export const list = subcommand(
  ACL_ADMIN,
  {
    name: "list",
    arity: 2,
    shards: "union",
    since: "6.0.0",
    summary: "Lists all users in the format of an ACL file.",
  },
  ({ host, reply }) => {
    writeTexts(reply, usersOf(host).all.map(lineOf));
  },
);

export const getuser = subcommand(
  ACL_ADMIN,
  {
    name: "getuser",
    arity: 3,
    shards: "first",
    syntax: "username",
    since: "6.0.0",
    summary: "Returns the rules of a user.",
  },
  ({ host, args, reply }) => {
    const user = usersOf(host).rulesOf(args.text(2));
    if (user === undefined) {
      reply.null();
      return;
    }
    // Clients of Redis read the fields by position, so only a bound user has Valkey's further field.
    const extraFields = Number(isBound(user));
    const writeRules = (rules: SelectorRules) => {
      for (const text of Object.entries(describeSelector(rules)).flat()) reply.latin1(text);
      if (extraFields === 0) return;
      reply.bulk("databases");
      reply.bulk(describeDatabases(rules) === "resetdbs" ? "" : describeDatabases(rules));
    };
    const [own, ...selectors] = selectorsOf(user);
    reply.map(6 + extraFields);
    reply.bulk("flags");
    writeTexts(reply, flagsOf(user), "set");
    reply.bulk("passwords");
    writeTexts(reply, user.passwords === "any" ? [] : user.passwords);
    writeRules(own!);
    reply.bulk("selectors");
    reply.array(selectors.length);
    for (const selector of selectors) {
      reply.map(3 + extraFields);
      writeRules(selector);
    }
  },
);

/** The index at which the inspected command starts. */
const START = 3;

export const dryrun = subcommand(
  ACL_ADMIN,
  {
    name: "dryrun",
    arity: -4,
    shards: "first",
    syntax: "username command [arg [arg ...]]",
    since: "7.0.0",
    summary: "Reports whether a user may run a command, without running it.",
  },
  ({ host, session, args, reply }) => {
    const user = usersOf(host).rulesOf(args.text(2));
    if (user === undefined) throw new CommandError(`ERR User '${args.text(2)}' not found`);
    const row = host.table.findFrom(args, START);
    if (row === undefined) throw new CommandError(`ERR Command '${args.text(START)}' not found`);
    if (!fitsArity(row.facts, args.length - START)) throw wrongArity(row.fullName);
    const permissions = permissionsOf(user);
    const command = new ListedArguments(args.copy().slice(START));
    const denial = permissions.check(row, command, session.database, true);
    if (denial === undefined) reply.ok();
    else reply.latin1(permissions.explain(denial));
  },
);
