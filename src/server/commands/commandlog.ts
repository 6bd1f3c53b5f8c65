// COMMANDLOG: reads and clears the logs of slow commands, large requests and large replies.

import { ownValue } from "../../base/own-value.ts";
import { readInteger } from "../../commands/parse.ts";
import { CommandError } from "../../store/command.ts";
import type { CommandLog } from "../latency/command-log.ts";
import {
  container,
  type SessionCall,
  type SessionCommand,
  subcommand,
} from "../session-command.ts";

export const LOG_FAMILY = { group: "server", flags: ["admin", "loading", "stale"] } as const;
export const PER_ENTRY = "O(N) where N is the number of entries.";

const TYPE = "<SLOW | LARGE-REQUEST | LARGE-REPLY>";
const SINCE = "8.1.0";

export const commandlog: SessionCommand = container(
  {
    name: "commandlog",
    redisServer: { isLocalInRing: true },
    group: "server",
    since: SINCE,
    summary: "Reads the node's logs of slow commands, large requests and large replies.",
  },
  [
    subcommand(
      LOG_FAMILY,
      {
        name: "get",
        scope: "logEntries",
        arity: 4,
        shards: "first",
        syntax: `count ${TYPE}`,
        since: SINCE,
        complexity: PER_ENTRY,
        summary: "Returns the newest entries of a log, or all entries if the count is -1.",
      },
      (call) => {
        const count = readCount(call);
        replyEntries(call, logAt(call, 3), count);
      },
    ),
    subcommand(
      LOG_FAMILY,
      {
        name: "len",
        scope: "logLength",
        arity: 3,
        shards: "first",
        syntax: TYPE,
        since: SINCE,
        summary: "Returns the number of entries in a log.",
      },
      (call) => {
        call.reply.integer(logAt(call, 2).length);
      },
    ),
    subcommand(
      LOG_FAMILY,
      {
        name: "reset",
        scope: "all",
        arity: 3,
        syntax: TYPE,
        since: SINCE,
        complexity: PER_ENTRY,
        summary: "Deletes all entries of a log.",
      },
      (call) => {
        logAt(call, 2).reset();
        call.reply.ok();
      },
    ),
  ],
);

function logAt({ host, args }: SessionCall, index: number): CommandLog {
  const log = ownValue<CommandLog>(host.timings.logs, args.word(index));
  if (log !== undefined) return log;
  throw new CommandError(
    "ERR type should be one of the following: slow, large-request, large-reply",
  );
}

/** Reads the count of a GET subcommand. Returns Infinity for -1. */
export function readCount({ args }: SessionCall): number {
  const count = Number(readInteger(args, 2, badCount));
  if (count < -1) throw badCount();
  return count === -1 ? Number.POSITIVE_INFINITY : count;
}

const badCount = () => new CommandError("ERR count should be greater than or equal to -1");

export function replyEntries({ reply }: SessionCall, log: CommandLog, count: number): void {
  const entries = log.newest(count);
  reply.array(entries.length);
  for (const { id, timeMs, value, words, address, clientName } of entries) {
    reply.array(6);
    reply.integer(id);
    reply.integer(Math.floor(timeMs / 1000));
    reply.integer(value);
    reply.array(words.length);
    for (const word of words) reply.latin1(word);
    reply.bulk(address);
    reply.latin1(clientName);
  }
}
