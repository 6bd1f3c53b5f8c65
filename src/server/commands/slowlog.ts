// SLOWLOG: reads and clears the log of slow commands, which COMMANDLOG calls SLOW.

import { CommandError } from "../../store/command.ts";
import { container, type SessionCommand, subcommand } from "../session-command.ts";
import { LOG_FAMILY, PER_ENTRY, readCount, replyEntries } from "./commandlog.ts";

const DEFAULT_COUNT = 10;

export const slowlog: SessionCommand = container(
  {
    name: "slowlog",
    redisServer: { isLocalInRing: true },
    group: "server",
    since: "2.2.12",
    summary: "Reads the node's log of slow commands.",
  },
  [
    subcommand(
      LOG_FAMILY,
      {
        name: "get",
        scope: "logEntries",
        arity: -2,
        shards: "first",
        syntax: "[count]",
        since: "2.2.12",
        complexity: PER_ENTRY,
        summary: "Returns the newest entries: 10 by default, or all entries if the count is -1.",
      },
      (call) => {
        if (call.args.length > 3) throw tooMany();
        const count = call.args.length === 3 ? readCount(call) : DEFAULT_COUNT;
        replyEntries(call, call.host.timings.logs.slow, count);
      },
    ),
    subcommand(
      LOG_FAMILY,
      {
        name: "len",
        scope: "logLength",
        arity: 2,
        shards: "first",
        since: "2.2.12",
        summary: "Returns the number of entries.",
      },
      ({ host, reply }) => {
        reply.integer(host.timings.logs.slow.length);
      },
    ),
    subcommand(
      LOG_FAMILY,
      {
        name: "reset",
        scope: "all",
        arity: 2,
        since: "2.2.12",
        complexity: PER_ENTRY,
        summary: "Deletes all entries.",
      },
      ({ host, reply }) => {
        host.timings.logs.slow.reset();
        reply.ok();
      },
    ),
  ],
);

const tooMany = () =>
  new CommandError(
    "ERR unknown subcommand or wrong number of arguments for 'get'. Try SLOWLOG HELP.",
  );
