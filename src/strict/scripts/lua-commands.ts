/**
 * Classifies commands for scripting: those that run Lua, and those that give a script the same
 * reply on every member.
 */
import { latin1 } from "../../base/latin1.ts";
import type { CommandFacts } from "../../store/command.ts";
import type { Proposal } from "../log/entry.ts";
import { decodeTransaction } from "../log/transaction.ts";

/** The commands that run Lua. FUNCTION is included because loading a library runs its code. */
export const LUA_COMMANDS: ReadonlySet<string> = new Set([
  "eval",
  "eval_ro",
  "evalsha",
  "evalsha_ro",
  "fcall",
  "fcall_ro",
  "function",
]);

const [CR, LF] = [13, 10];

/**
 * Returns true if a proposal runs Lua. It must be a transaction, or one request as encoded by
 * encodeRequest().
 */
export function hasLuaCommand({ isTransaction, bytes }: Proposal): boolean {
  if (!isTransaction) return isLuaRequest(bytes);
  return decodeTransaction(bytes).commands.some(({ request }) => isLuaRequest(request));
}

/** Returns true if a request that encodeRequest() has encoded runs Lua. */
export function isLuaRequest(request: Uint8Array): boolean {
  // The name is on the third line.
  const start = request.indexOf(LF, request.indexOf(LF) + 1) + 1;
  const name = latin1(request, start, request.indexOf(CR, start) - start);
  return LUA_COMMANDS.has(name.toLowerCase());
}

/** Command groups whose replies have a defined order, except for the commands in UNORDERED. */
const ORDERED_GROUPS: ReadonlySet<CommandFacts["group"]> = new Set([
  ...(["string", "bitmap", "list", "sorted-set", "geo", "hyperloglog", "stream", "bf"] as const),
]);
const UNORDERED = /^(?:zscan|zrandmember|xinfo\|.*)$/;
const OTHERS: ReadonlySet<string> = new Set([
  "echo",
  "ping",
  "publish",
  "select",
  "spublish",
  "time",
  "wait",
  "waitaof",
  "copy",
  "del",
  "exists",
  "move",
  "rename",
  "renamenx",
  "touch",
  "type",
  "unlink",
  "expire",
  "expireat",
  "expiretime",
  "persist",
  "pexpire",
  "pexpireat",
  "pexpiretime",
  "pttl",
  "ttl",
  "hdel",
  "hexists",
  "hget",
  "hincrby",
  "hincrbyfloat",
  "hlen",
  "hmget",
  "hmset",
  "hset",
  "hsetnx",
  "hstrlen",
  "sadd",
  "scard",
  "sismember",
  "smismember",
  "smove",
  "srem",
]);

/**
 * Returns true if a command's reply depends only on its arguments and on the data, and not on a
 * member's memory layout. This only decides whether the leader may reply before a script's outcome
 * is committed, so omitting a command is safe.
 */
export const isRepeatable = (fullName: string, { group }: CommandFacts): boolean =>
  ORDERED_GROUPS.has(group) ? !UNORDERED.test(fullName) : OTHERS.has(fullName);

/** These commands are repeatable on a small hash, which stores its fields in insertion order. */
export const LISTS_HASH: ReadonlySet<string> = new Set(["hgetall", "hkeys", "hvals"]);
