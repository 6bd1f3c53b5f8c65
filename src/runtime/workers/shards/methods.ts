/** Runs get(), set(), del(), execute() and transaction() on the shards that own their keys. */
import { RingletError } from "../../../base/errors.ts";
import {
  EXECUTE_OPTIONS,
  type ExecuteOptions,
  type Formatted,
  readOptions,
} from "../../../client/call-options.ts";
import type { CommandArgument } from "../../../client/pipelined-client.ts";
import type { Reply } from "../../../client/plain-reply.ts";
import { formatReply } from "../../../client/reply-format.ts";
import { wayOf } from "../../../client/shared-commands.ts";
import type { Method } from "../object-calls.ts";
import type { ShardObjects } from "./objects.ts";
import { mergeReplies, type Planner, type Words } from "./plan.ts";

/** The parts of a sharded store. */
export interface Shards {
  readonly planner: Planner;
  readonly objects: ShardObjects;
}

export async function callShards(shards: Shards, method: Method, args: unknown[]) {
  const [first, options] = args;
  switch (method) {
    case "execute":
      return execute(shards, first as Words, options);
    case "transaction":
      return transaction(shards, first, options);
    case "del": {
      const keys = listOf(first);
      // Array.prototype.map() passes an index and the array instead of options.
      const given = Array.isArray(args[2]) ? undefined : options;
      return keys.length === 0 ? 0 : execute(shards, ["DEL", ...keys], given);
    }
    default:
      return shards.objects.call(shards.planner.shardOfKey(first as CommandArgument), method, args);
  }
}

async function execute({ planner, objects }: Shards, command: Words, options: unknown) {
  wayOf(command);
  const plan = planner.plan(command);
  const { parts, merge } = plan;
  if (merge === undefined) return objects.call(parts[0]!.shard, "execute", [command, options]);
  const { as, ...others } = readOptions(options as Formatted<ExecuteOptions>, EXECUTE_OPTIONS);
  const replies = parts.map((part) =>
    objects.call(part.shard, "execute", [part.command, others]).catch((error: unknown) => {
      if (error instanceof RingletError) return error;
      throw error;
    }),
  );
  const reply = mergeReplies(plan, (await Promise.all(replies)) as Reply[]);
  if (reply instanceof RingletError) throw reply;
  return formatReply(reply, as, command);
}

async function transaction({ planner, objects }: Shards, commands: unknown, options: unknown) {
  const watched = listOf((options as { watch?: unknown } | undefined)?.watch ?? []);
  // The shard reports commands that are not an array.
  const shardOf = (list: unknown) =>
    planner.shardOfTransaction(Array.isArray(list) ? list : [], watched);
  if (typeof commands !== "function" || watched.length === 0) {
    const list = typeof commands === "function" ? await commands() : commands;
    return objects.call(shardOf(list), "transaction", [list, options]);
  }
  const checked = async () => {
    const list = await commands();
    shardOf(list);
    return list;
  };
  return objects.call(shardOf([]), "transaction", [checked, options]);
}

const listOf = (keys: unknown): Words => (Array.isArray(keys) ? keys : [keys as CommandArgument]);
