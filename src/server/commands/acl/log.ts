// ACL LOG: lists the commands and logins that this node has denied.

import { readInteger } from "../../../commands/parse.ts";
import { subcommand } from "../../session-command.ts";
import { ACL_ADMIN, requireAtMost } from "./family.ts";

export const log = subcommand(
  ACL_ADMIN,
  {
    name: "log",
    scope: (words) => (words[2] === "reset" ? "all" : "denials"),
    arity: -2,
    shards: (words) => (words[2] === "reset" ? "all" : "first"),
    syntax: "[count:integer | RESET]",
    since: "6.0.0",
    complexity: "O(N) where N is the number of entries.",
    summary: "Lists the most recent denied commands and failed logins on this node.",
  },
  ({ host, args, reply }) => {
    requireAtMost(args, 3);
    const { entries } = host.access.denials;
    if (args.length === 3 && args.word(2) === "reset") {
      entries.length = 0;
      reply.ok();
      return;
    }
    const count = args.length === 3 ? Math.max(0, Number(readInteger(args, 2))) : 10;
    const shown = entries.slice(0, count);
    reply.array(shown.length);
    for (const entry of shown) {
      const field = (name: string, value: string | number) => {
        reply.bulk(name);
        if (typeof value === "string") reply.latin1(value);
        else reply.integer(value);
      };
      reply.map(10);
      field("count", entry.count);
      for (const name of ["reason", "context", "object", "username"] as const) {
        field(name, entry[name]);
      }
      reply.bulk("age-seconds");
      reply.double(Math.max(0, Math.floor(host.runtime.now()) - entry.updatedAt) / 1000);
      field("client-info", entry.client);
      field("entry-id", entry.id);
      field("timestamp-created", entry.createdAt);
      field("timestamp-last-updated", entry.updatedAt);
    }
  },
);
