// Metadata of the commands without keys that scripts may call in every keyspace. The server and the
// scripts of strict databases implement them separately, because only the server has connections.

import type { RespWriter } from "../codec/resp-writer.ts";
import { readInteger } from "../commands/parse.ts";
import type { Arguments } from "../store/arguments.ts";
import { CommandError, type CommandFacts, NO_KEYS } from "../store/command.ts";

export const ECHO: CommandFacts = {
  name: "echo",
  arity: 2,
  syntax: "message",
  flags: ["loading", "stale", "fast"],
  keys: NO_KEYS,
  group: "connection",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Returns the given message.",
  kernel: { file: "get" },
  isForAnyTicket: true,
  redisServer: { isLocalInRing: true },
};

export const PING: CommandFacts = {
  name: "ping",
  arity: -1,
  syntax: "[message]",
  flags: ["fast"],
  keys: NO_KEYS,
  group: "connection",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Returns PONG, or the given message.",
  kernel: { file: "get", most: 2 },
  isForAnyTicket: true,
  redisServer: { isLocalInRing: true },
};

export const SELECT: CommandFacts = {
  name: "select",
  arity: 2,
  syntax: "index",
  flags: ["loading", "stale", "fast"],
  keys: NO_KEYS,
  group: "connection",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Selects a database for the connection.",
  ofConnection: true,
  isForAnyTicket: true,
  redisServer: { way: "select" },
};

export const TIME: CommandFacts = {
  name: "time",
  arity: 1,
  flags: ["loading", "stale", "fast"],
  keys: NO_KEYS,
  group: "server",
  since: "2.6.0",
  complexity: "O(1)",
  summary: "Returns the node's Unix time in seconds and microseconds, with millisecond precision.",
  isForAnyTicket: true,
  redisServer: { isLocalInRing: true },
};

export const PUBLISH: CommandFacts = {
  name: "publish",
  arity: 3,
  syntax: "channel message",
  flags: ["pubsub", "loading", "stale", "fast"],
  keys: NO_KEYS,
  group: "pubsub",
  since: "2.0.0",
  complexity: "O(N + M) where N is the number of subscribers and M is the number of patterns.",
  summary: "Publishes a message to a channel and returns the number of subscribers.",
  needs: (args) => [{ kind: "publish", name: args.text(1) }],
};

export const SPUBLISH: CommandFacts = {
  ...PUBLISH,
  name: "spublish",
  syntax: "shardchannel message",
  since: "7.0.0",
  complexity: "O(N) where N is the number of subscribers.",
  summary: "Publishes a message to a shard channel and returns the number of subscribers.",
};

export const WAIT: CommandFacts = {
  name: "wait",
  arity: 3,
  syntax: "numreplicas timeout:integer",
  flags: ["blocking"],
  keys: NO_KEYS,
  group: "generic",
  since: "3.0.0",
  complexity: "O(1)",
  summary:
    "Waits until the given number of replicas have the client's writes, and returns how many have them.",
  isForAnyTicket: true,
};

export const WAITAOF: CommandFacts = {
  name: "waitaof",
  arity: 4,
  syntax: "numlocal:integer numreplicas timeout:integer",
  flags: ["blocking"],
  keys: NO_KEYS,
  group: "generic",
  since: "7.2.0",
  complexity: "O(1)",
  summary:
    "Waits until the client's writes are synced to disk on this node and on replicas, and returns both counts.",
  isForAnyTicket: true,
};

/** Parses the arguments of WAIT. Throws CommandError. */
export function readWait(args: Arguments) {
  const replicas = readInteger(args, 1);
  const timeoutMs = readInteger(
    args,
    2,
    () => new CommandError("ERR timeout is not an integer or out of range"),
  );
  if (timeoutMs < 0n) throw new CommandError("ERR timeout is negative");
  return { replicas, timeoutMs };
}

/** Parses the arguments of WAITAOF. `wanted` is numlocal. Throws CommandError. */
export function readWaitaof(args: Arguments) {
  const wanted = readInteger(args, 1);
  const replicas = readInteger(args, 2);
  const timeoutMs = readInteger(
    args,
    3,
    () => new CommandError("ERR timeout is not an integer or out of range"),
  );
  if (wanted < 0n || wanted > 1n) {
    throw new CommandError("ERR value is out of range, value must between 0 and 1");
  }
  if (replicas < 0n) throw new CommandError("ERR value is out of range, must be positive");
  if (timeoutMs < 0n) throw new CommandError("ERR timeout is negative");
  return { wanted, replicas, timeoutMs };
}

/** Returns the database that the arguments of SELECT name, of `count`. Throws CommandError. */
export function selectedBy(args: Arguments, count: number): number {
  const index = readInteger(args, 1);
  if (BigInt.asIntN(32, index) !== index) {
    throw new CommandError(
      "ERR value is out of range, value must between -2147483648 and 2147483647",
    );
  }
  if (index < 0n || index >= count) throw new CommandError("ERR DB index is out of range");
  return Number(index);
}

/** Writes the reply of TIME. `now` is in ms since the Unix epoch. */
export function replyTime(reply: RespWriter, now: number): void {
  const seconds = Math.floor(now / 1000);
  reply.array(2);
  reply.bulk(String(seconds));
  reply.bulk(String(Math.floor((now - seconds * 1000) * 1000)));
}
