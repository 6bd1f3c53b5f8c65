/** Completes a FLUSHDB or FLUSHALL that has run in only one shard. */
import { fromLatin1, keywordOf } from "../../base/latin1.ts";
import type { QueuedCommand } from "../../engine/transaction.ts";
import type { StrictKeyspace } from "../../strict/keyspace.ts";
import type { Shard } from "../../strict/shards/shard-map.ts";
import { commandCall, isShardFailure } from "./all-shards.ts";
import { NOBODY } from "./calls.ts";
import { requestComparison, writeInOrder } from "./definition-coordinator.ts";
import { deletionsOf, INDEXES, unionOf } from "./definitions.ts";
import { partlyRun } from "./errors.ts";
import { firstError, type Router } from "./router.ts";

interface FlushParts {
  readonly router: Router;
  readonly strict: Pick<StrictKeyspace, "covers" | "databaseCount" | "store">;
}

export const isFlush = (name: string): boolean => name === "flushdb" || name === "flushall";

/**
 * Repeats a flush in `shards`. Then drops the search indexes of the flushed databases in all shards,
 * because the flush has dropped them in some. Resolves to an error reply if a step has failed.
 */
export async function completeFlush(
  parts: FlushParts,
  flush: QueuedCommand,
  shards: readonly Shard[],
): Promise<Uint8Array | undefined> {
  const call = commandCall({ ...NOBODY, database: flush.database }, flush.args, true);
  const results = await Promise.all(shards.map((shard) => parts.router.callWhole(shard, call)));
  const failure = firstError(results.flat()) ?? (await dropIndexes(parts, flush));
  return failure && partlyRun(failure);
}

async function dropIndexes({ router, strict }: FlushParts, { database, args }: QueuedCommand) {
  // Without search, the flush of one shard must not depend on the other shards.
  if (strict.store?.indexCatalog?.isUsed !== true) return undefined;
  const databases =
    keywordOf(args[0]) === "flushall" ? [...Array(strict.databaseCount).keys()] : [database];
  const failures = await Promise.all(
    databases.filter((one) => strict.covers(one)).map((one) => dropIndexesOf(router, one)),
  );
  // A concurrent FT.CREATE, or a failure, may have left an index in only some shards.
  requestComparison(router);
  return failures.find((failure) => failure !== undefined);
}

async function dropIndexesOf(router: Router, database: number): Promise<Uint8Array | undefined> {
  const caller = { ...NOBODY, database };
  const lists = await router.callAll(commandCall(caller, INDEXES.list, false));
  const failure = firstError(lists);
  if (failure !== undefined) return failure;
  for (const command of deletionsOf(unionOf(lists.map(({ bytes }) => INDEXES.parse(bytes))))) {
    const words = command.map((word) => fromLatin1(word));
    const reply = await writeInOrder(router, commandCall(caller, words, true));
    // Any other error means that a concurrent flush has dropped the index first.
    if (isShardFailure(reply)) return reply;
  }
  return undefined;
}
