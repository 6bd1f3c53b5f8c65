/** Runs the commands without keys that concern all shards, and combines their replies. */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import { readCursor } from "../../commands/scan-options.ts";
import {
  contentOf,
  errorReply,
  integerOf,
  isError,
  isNull,
  itemsOf,
} from "../../engine/encoded-replies.ts";
import { encodeRequest } from "../../engine/kernel-driver.ts";
import { ListedArguments } from "../../store/arguments.ts";
import type { Call, Caller } from "./calls.ts";
import { hasCode, partlyRun } from "./errors.ts";
import { firstError, type Router, type ShardResult } from "./router.ts";

/** The cursors of one shard are below this number. A cursor of all shards adds it for each shard. */
const SHARD_CURSORS = 10n ** 14n;
const DBSIZE = [fromLatin1("DBSIZE")];
/** A read without keys. DBSIZE is not cheap while a shard has the keys of another after a split. */
export const CHEAP_READ = [fromLatin1("SCAN"), fromLatin1("0")];
/** The codes of the errors that are about a shard, and not about the command. */
const SHARD_FAILURES = ["CLUSTERDOWN", "UNKNOWN", "DONE", "BUSY ", "OOM", "TRYAGAIN"];

export const commandCall = (
  caller: Caller,
  words: readonly Uint8Array[],
  writes: boolean,
): Call => ({ kind: "command", caller, body: encodeRequest(words), writes });

export const bulk = (text: string): Uint8Array => fromLatin1(`$${text.length}\r\n${text}\r\n`);

export const isShardFailure = (reply: Uint8Array): boolean =>
  SHARD_FAILURES.some((code) => hasCode(reply, code));

/** Runs a write in every shard. Concurrent writes may reach the shards in different orders. */
export async function writeAll(router: Router, call: Call): Promise<Uint8Array> {
  return combinedReply((await router.callAll(call)).map(({ bytes }) => bytes));
}

/**
 * Returns the reply to a write in every shard. If some shards refuse it, for example because they
 * have the index already, it has completed an earlier attempt and counts as successful.
 */
export function combinedReply(replies: readonly Uint8Array[]): Uint8Array {
  const failures = replies.filter(isShardFailure);
  const success = replies.find((reply) => !isError(reply));
  const unsure = failures.find((one) => hasCode(one, "UNKNOWN") || hasCode(one, "DONE"));
  if (failures.length === 0) return success ?? replies[0]!;
  return success === undefined && unsure === undefined ? failures[0]! : partlyRun(failures[0]!);
}

/** Runs a read in every shard, and fails unless all have replied. */
async function readAll(
  router: Router,
  call: Call,
  merge: (results: readonly ShardResult[]) => Uint8Array | Promise<Uint8Array>,
): Promise<Uint8Array> {
  const results = await router.callAll(call);
  return firstError(results) ?? merge(results);
}

const sumOf = (results: readonly ShardResult[]): number =>
  results.reduce((sum, { bytes }) => sum + integerOf(bytes), 0);

export const countAll = (router: Router, call: Call): Promise<Uint8Array> =>
  readAll(router, call, (results) => fromLatin1(`:${sumOf(results)}\r\n`));

export const listAll = (router: Router, call: Call): Promise<Uint8Array> =>
  readAll(router, call, (results) => {
    const items = results.map(({ bytes }) => bytes.subarray(bytes.indexOf(LF) + 1));
    return concat([fromLatin1(`*${sumOf(results)}\r\n`), ...items]);
  });

const LF = 10;

/** Runs RANDOMKEY. A shard's key is chosen with a probability in proportion to its size. */
export function randomOfAll(router: Router, call: Call, random: number): Promise<Uint8Array> {
  return readAll(router, commandCall(call.caller, DBSIZE, false), (sizes) =>
    readAll(router, call, (keys) => {
      let left = random * sumOf(sizes);
      const chosen = sizes.find(({ bytes }) => {
        left -= integerOf(bytes);
        return left < 0;
      });
      const found = keys.filter(({ bytes }) => !isNull(bytes));
      const own = found.find(({ shard }) => shard.number === chosen?.shard.number);
      return (own ?? found[0] ?? keys[0]!).bytes;
    }),
  );
}

/**
 * Runs a step of SCAN. The shards are scanned in the order of their numbers. A split moves keys only
 * to a new shard with the highest number, so the scan reaches them later. Throws CommandError.
 */
export function scanAll(
  router: Router,
  caller: Caller,
  words: readonly Uint8Array[],
): Promise<Uint8Array> {
  const cursor = readCursor(new ListedArguments(words), 1);
  const callAt = (position: bigint) =>
    commandCall(caller, words.with(1, fromLatin1(String(position))), false);
  /** Returns an error unless this member's map is current. */
  const checkMap = async () =>
    firstError(await router.callAll(commandCall(caller, CHEAP_READ, false)));
  const step = async (number: number): Promise<Uint8Array> => {
    // Another member may have issued the cursor, and may know a newer shard.
    const failure = number < router.map.all.length ? undefined : await checkMap();
    if (failure !== undefined) return failure;
    const shard = router.map.all[number];
    if (shard === undefined) return errorReply("ERR invalid cursor");
    const [{ bytes }] = (await router.callWhole(shard, callAt(cursor % SHARD_CURSORS), true)) as [
      ShardResult,
    ];
    if (isError(bytes)) return bytes;
    const [position, keys] = itemsOf(bytes) as [Uint8Array, Uint8Array];
    const inner = BigInt(latin1(contentOf(position)));
    const isLast = () => inner === 0n && number === router.map.all.length - 1;
    const lastFailure = isLast() && number !== 0 ? await checkMap() : undefined;
    if (lastFailure !== undefined) return lastFailure;
    const start = BigInt(inner === 0n ? number + 1 : number) * SHARD_CURSORS;
    return concat([fromLatin1("*2\r\n"), bulk(isLast() ? "0" : String(start + inner)), keys]);
  };
  return step(Number(cursor / SHARD_CURSORS));
}
