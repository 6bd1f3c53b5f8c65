/** Which requests run Lua, and which commands give a script the same reply on every member. */
import { latin1 } from "../base/latin1.ts";
import type { CommandFacts } from "../store/commands/command.ts";
import type { Proposal } from "./entry.ts";
import { decodeTransaction } from "./transaction.ts";

/** FUNCTION is among them because loading a library runs its code. */
export const LUA_COMMANDS: ReadonlySet<string> = new Set([
  "eval",
  "eval_ro",
  "evalsha",
  "evalsha_ro",
  "fcall",
  "fcall_ro",
  "function",
]);

/** Bytes at the start of a request that are enough to hold any of these names. */
const HEAD_BYTES = 32;

/** For a transaction, or a unit that is one request as encodeRequest() writes it. */
export function hasLuaCommand({ isTransaction, bytes }: Proposal): boolean {
  if (!isTransaction) return isLuaRequest(bytes);
  return decodeTransaction(bytes).commands.some(({ request }) => isLuaRequest(request));
}

function isLuaRequest(request: Uint8Array): boolean {
  const [, , name = ""] = latin1(request.subarray(0, HEAD_BYTES)).split("\r\n");
  return LUA_COMMANDS.has(name.toLowerCase());
}

/** Types whose elements have an order of their own, apart from the commands in UNORDERED. */
const ORDERED_GROUPS: ReadonlySet<CommandFacts["group"]> = new Set([
  ...(["string", "bitmap", "list", "sorted-set", "geo", "hyperloglog", "stream"] as const),
]);
const UNORDERED = /^(?:zscan|zrandmember|xinfo\|.*)$/;
const OTHERS: ReadonlySet<string> = new Set([
  "echo",
  "ping",
  "publish",
  "select",
  "spublish",
  "time",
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
 * Whether the reply to a command depends only on its arguments and on the data, not on how a member
 * has laid the data out in memory. This only decides whether the leader may reply before a script's
 * outcome is committed, so leaving a command out is safe.
 */
export const isRepeatable = (fullName: string, { group }: CommandFacts): boolean =>
  ORDERED_GROUPS.has(group) ? !UNORDERED.test(fullName) : OTHERS.has(fullName);

/** These are repeatable for a small hash, which has its fields in the order of their insertion. */
export const LISTS_HASH: ReadonlySet<string> = new Set(["hgetall", "hkeys", "hvals"]);
