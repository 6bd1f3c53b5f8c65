// CLIENT LIST and CLIENT INFO: describe connections, one per line.

import { CommandError } from "../../../store/command.ts";
import { clientLine } from "../../client-line.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { CLIENT, CLIENT_ADMIN } from "./family.ts";
import { FILTERS_SYNTAX, type FilterRules, selectClients } from "./filters.ts";

export const list: SessionCommand = subcommand(
  CLIENT_ADMIN,
  {
    name: "list",
    scope: "lines",
    arity: -2,
    shards: "first",
    syntax: FILTERS_SYNTAX,
    since: "2.4.0",
    complexity: "O(N) where N is the number of clients.",
    summary: "Lists connected clients, one per line, optionally only those that match the filters.",
    dangerous: true,
  },
  (call) => {
    let lines = "";
    for (const handle of selectClients(call, RULES)) {
      handle.session.isIdInUse = true;
      lines += `${clientLine(call, handle)}\n`;
    }
    call.reply.verbatim("txt", lines);
  },
);

export const clientInfo: SessionCommand = subcommand(
  CLIENT,
  {
    name: "info",
    isForAnyTicket: true,
    arity: 2,
    since: "6.2.0",
    summary: "Describes this connection in the format of CLIENT LIST.",
  },
  (call) => {
    const handle = call.host.clients.get(call.session.facts.id);
    if (handle === undefined) throw new CommandError("ERR this connection is not listed");
    call.session.isIdInUse = true;
    call.reply.verbatim("txt", `${clientLine(call, handle)}\n`);
  },
);

const RULES: FilterRules = {
  skipsCaller: false,
  sparesEmbedded: false,
  requireId(id) {
    if (id === undefined) throw new CommandError("ERR Invalid client ID");
  },
};
