// RINGLET EXPORT: writes a point-in-time RDB file for `ringlet snapshot export`, as BGSAVE does, and
// sends it in parts. It needs the permissions that reading all keys in pages does.

import { fromLatin1 } from "../../../base/latin1.ts";
import { EVERY_DATABASE } from "../../../engine/permissions/databases-of.ts";
import { CommandError, syntaxError } from "../../../store/command.ts";
import { READS_ALL } from "../../../store/needs.ts";
import { type SessionCall, type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET } from "./family.ts";
import { mayRun, requireSamePermission } from "./same-permission.ts";

const ANY_KEY = fromLatin1("key");

export const exportFile: SessionCommand = subcommand(
  RINGLET,
  {
    name: "export",
    isForAnyUser: true,
    isForAnyTicket: true,
    flags: ["noscript", "no_multi"],
    arity: -3,
    syntax: "<CHECK | START | NEXT> [REDIS | VALKEY] [SKIP-FUNCTIONS]",
    since: "1.0.0",
    complexity: "O(N) where N is the size of the data.",
    summary: "Sends a point-in-time RDB file to `ringlet snapshot export`.",
  },
  (call) => {
    const { host, session, args, reply } = call;
    const downloads = host.state.rdbDownloads;
    const [action, ...words] = Array.from({ length: args.length - 2 }, (_, i) => args.word(i + 2));
    const target = (["redis", "valkey"] as const).find((name) => words.includes(name));
    const skipsFunctions = words.includes("skip-functions");
    const isKnown = words.length === Number(target !== undefined) + Number(skipsFunctions);
    if (!isKnown || !["check", "start", "next"].includes(action!)) throw syntaxError();
    if (downloads === undefined) throw new CommandError("ERR this node cannot write a file");
    if (host.ring !== undefined && (host.strict === undefined || host.strict.shards)) {
      throw new CommandError("ERR ring databases and shards have no common point in time");
    }
    requireReader(call, skipsFunctions);
    if (action === "check") return void reply.ok();
    const running = host.state.exports.get(session);
    if (action === "next") {
      if (running?.next === undefined) throw new CommandError("ERR no export is in progress");
      return running.next();
    }
    if (running !== undefined) throw new CommandError("ERR an export is already in progress");
    host.state.exports.set(session, { target, skipsFunctions });
    return downloads.send(session);
  },
);

function requireReader(call: SessionCall, skipsFunctions: boolean): void {
  if (call.session.permissions?.meets(READS_ALL, EVERY_DATABASE) === false) {
    throw new CommandError("NOPERM this command needs read access to all keys");
  }
  requireSamePermission(call, "scan", fromLatin1("0"));
  if (!mayRun(call, "mexport", ANY_KEY)) requireSamePermission(call, "dump", ANY_KEY);
  requireSamePermission(call, "ft._dump");
  if (!skipsFunctions) requireSamePermission(call, "function|dump");
}
