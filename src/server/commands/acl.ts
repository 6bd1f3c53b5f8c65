// ACL: reports the single user, "default", and the command categories.

import { CommandError } from "../../store/commands/command.ts";
import { USER } from "../access.ts";
import { CATEGORIES, categoriesOf } from "../categories.ts";
import { container, type SessionCommand, subcommand } from "../session-command.ts";

const FAMILY = { group: "server", flags: ["noscript", "loading", "stale"] } as const;

export const acl: SessionCommand = container(
  {
    name: "acl",
    redisServer: { isLocalInRing: true },
    group: "server",
    since: "6.0.0",
    summary:
      "Shows users and command categories. The only user is default, which has all permissions.",
  },
  [
    subcommand(
      FAMILY,
      {
        name: "whoami",
        isForAnyTicket: true,
        arity: 2,
        since: "6.0.0",
        summary: "Returns the current user, which is always default.",
      },
      ({ reply }) => {
        reply.bulk(USER);
      },
    ),
    subcommand(
      { ...FAMILY, flags: ["admin", ...FAMILY.flags] },
      {
        name: "users",
        arity: 2,
        since: "6.0.0",
        summary: "Lists all users. The only user is default.",
      },
      ({ reply }) => {
        reply.array(1);
        reply.bulk(USER);
      },
    ),
    subcommand(
      FAMILY,
      {
        name: "cat",
        isForAnyTicket: true,
        arity: -2,
        syntax: "[categoryname]",
        since: "6.0.0",
        summary: "Lists the command categories, or the commands in one category.",
      },
      ({ host, args, reply }) => {
        const category = args.length > 2 ? args.word(2) : undefined;
        if (category !== undefined && !CATEGORIES.includes(category)) {
          throw new CommandError(`ERR Unknown category '${args.text(2)}'`);
        }
        const names =
          category === undefined
            ? CATEGORIES
            : [...host.table.allRows()]
                .filter((row) => categoriesOf(row).includes(category))
                .map((row) => row.fullName);
        reply.array(names.length);
        for (const name of names) reply.bulk(name);
      },
    ),
  ],
);
