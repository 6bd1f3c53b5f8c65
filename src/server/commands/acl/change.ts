// ACL SETUSER, DELUSER, LOAD and SAVE.

import type { Arguments } from "../../../store/arguments.ts";
import { CommandError } from "../../../store/command.ts";
import { DEFAULT_USER } from "../../client-state.ts";
import { type SessionCall, subcommand } from "../../session-command.ts";
import { replyAfterChange } from "../../users/change-reply.ts";
import { checkUserName, newUser, RuleError, withRules } from "../../users/rules.ts";
import { type Users, type UserTable, usersOf, withUser } from "../../users/users.ts";
import { ACL_ADMIN } from "./family.ts";

const textsFrom = (args: Arguments, start: number): string[] =>
  Array.from({ length: args.length - start }, (_, index) => args.text(start + index));

export const setuser = subcommand(
  ACL_ADMIN,
  {
    name: "setuser",
    arity: -3,
    syntax: "username [rule [rule ...]]",
    since: "6.0.0",
    complexity: "O(N) where N is the number of rules of all users.",
    summary: "Creates a user or changes its rules. In a cluster, the change holds at all members.",
  },
  (call) => {
    const users = usersOf(call.host);
    const [name, ...rules] = textsFrom(call.args, 2) as [string, ...string[]];
    const edit = (table: UserTable): UserTable => {
      try {
        checkUserName(name);
        const before = users.rulesOf(name, table) ?? newUser(name, users.context);
        return withUser(table, withRules(before, rules, users.context));
      } catch (error) {
        if (!(error instanceof RuleError)) throw error;
        const rule =
          error.rule === undefined ? "" : `Error in ACL SETUSER modifier '${error.rule}': `;
        throw new CommandError(`ERR ${rule}${error.message}`);
      }
    };
    return changeUsers(call, edit);
  },
);

export const deluser = subcommand(
  ACL_ADMIN,
  {
    name: "deluser",
    arity: -3,
    shards: "max",
    syntax: "username [username ...]",
    since: "6.0.0",
    complexity: "O(N) where N is the number of rules of all users.",
    summary: "Deletes users and closes their connections. Returns the number of deleted users.",
  },
  (call) => {
    const names = new Set(textsFrom(call.args, 2));
    if (names.has(DEFAULT_USER)) throw new CommandError("ERR The 'default' user cannot be removed");
    let count = 0;
    const edit = (table: UserTable): UserTable => {
      const users = table.users.filter(({ name }) => !names.has(name));
      count = table.users.length - users.length;
      return { ...table, users };
    };
    return changeUsers(call, edit, (reply) => reply.integer(count));
  },
);

export const load = subcommand(
  ACL_ADMIN,
  {
    name: "load",
    arity: 2,
    since: "6.0.0",
    complexity: "O(N) where N is the size of the file.",
    summary: "Replaces all users with those in this node's ACL file.",
  },
  (call) => {
    const users = withFile(call);
    return runChange(call, () => users.loadFile());
  },
);

export const save = subcommand(
  ACL_ADMIN,
  {
    name: "save",
    arity: 2,
    since: "6.0.0",
    complexity: "O(N) where N is the number of rules of all users.",
    summary: "Writes all users to this node's ACL file.",
  },
  (call) => {
    const users = withFile(call);
    return replyAfterChange(call, () => users.saveFile());
  },
);

function withFile({ host }: SessionCall): Users {
  const users = usersOf(host);
  if (users.source?.write !== undefined) return users;
  throw new CommandError(
    `ERR This Ringlet instance is not configured to use an ACL file. ${host.runtime.advice?.manageUsers ?? "Start it with --aclfile, or manage users with ACL SETUSER, whose changes are stored in the --data directory."}`,
  );
}

type WriteReply = Parameters<typeof replyAfterChange>[2];

const changeUsers = (
  call: SessionCall,
  edit: (table: UserTable) => UserTable,
  write?: WriteReply,
) => runChange(call, () => usersOf(call.host).change(edit), write);

/** If the change closes the caller's own connection, the caller still gets the reply. */
function runChange(call: SessionCall, run: () => Promise<void>, write?: WriteReply) {
  const { host, session } = call;
  const change = () => host.access.changeFor(session, run);
  return replyAfterChange(call, change, (reply) => {
    if (write === undefined) reply.ok();
    else write(reply);
    if (!session.authenticated) session.closing = true;
  });
}
