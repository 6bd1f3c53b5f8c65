// Runs XADD and XTRIM. The kernel runs them unless they have KEEPREF, DELREF or ACKED, because only
// the host knows consumer groups.

import { RespWriter } from "../../codec/resp-writer.ts";
import { Arguments } from "../../store/arguments.ts";
import { type Call, CommandError, syntaxError } from "../../store/command.ts";
import { runInKernel } from "../kernel-command.ts";
import { readInteger } from "../parse.ts";
import { requireVersion5 } from "../since-version-5.ts";
import { POLICIES, referencesOf } from "./deletion.ts";
import { Group } from "./groups.ts";
import { FIRST_ID, invalidId, readId, type StreamId } from "./ids.ts";
import { StreamValue } from "./stream-value.ts";

/** The most entries that `~` removes without LIMIT, as in Redis. */
const DEFAULT_LIMIT = 10_000;
const MINUS = 0x2d;

interface Options {
  policy: string | undefined;
  policyIndex: number;
  /** The argument indexes of the options that control the trim. */
  readonly trimIndexes: number[];
  maxLength: number | undefined;
  minId: StreamId | undefined;
  /** The most entries to remove. */
  limit: number;
}

/** Returns the handler of XADD if `isAdding` is true, and otherwise that of XTRIM. */
export const trimming =
  (isAdding: boolean) =>
  (call: Call): void =>
    runInKernel(call, () => {
      runWithPolicy(call, isAdding);
      return true;
    });

function runWithPolicy(call: Call, isAdding: boolean): void {
  const options = readOptions(call, isAdding);
  const { policy, policyIndex, trimIndexes, maxLength, minId } = options;
  if (policy === "keepref" || (maxLength === undefined && minId === undefined)) {
    call.reply.raw(runWithout(call, [policyIndex]));
  } else if (isAdding) {
    const reply = runWithout(call, [policyIndex, ...trimIndexes]);
    if (reply[0] !== MINUS) trim(call, options);
    call.reply.raw(reply);
  } else call.reply.integer(trim(call, options));
}

/** Runs the command in the kernel without some of its arguments, and returns the reply. */
function runWithout({ store, database, args, reply }: Call, omitted: number[]): Uint8Array {
  const skipped = new Set(omitted);
  const table = store.reserveScratch(args.length * 8);
  let length = 0;
  for (let at = 0; at < args.length; at++) {
    if (skipped.has(at)) continue;
    store.memory.words.set([args.pointer(at), args.size(at)], (table >>> 2) + 2 * length++);
  }
  const own = new RespWriter();
  own.protocol = reply.protocol;
  const rest = new Arguments(store.memory).point(table, length);
  runInKernel({ store, database, args: rest, reply: own }, () => {
    throw syntaxError();
  });
  return own.view();
}

/** Reads the options, with the same errors as assembly/kernel/commands/stream-trimming.ts. */
function readOptions({ store, args }: Call, isAdding: boolean): Options {
  const unknownWord = isAdding ? invalidId : syntaxError;
  const options: Options = {
    policy: undefined,
    policyIndex: 0,
    trimIndexes: [],
    maxLength: undefined,
    minId: undefined,
    limit: Number.POSITIVE_INFINITY,
  };
  let isNear = false;
  let limit: number | undefined;
  for (let at = 2; at < args.length; at++) {
    const start = at;
    const word = args.word(at);
    const hasMore = at + 1 < args.length;
    if (isAdding && word === "nomkstream") continue;
    if (POLICIES.includes(word)) {
      if (options.policy !== undefined) throw unknownWord();
      requireVersion5(store, unknownWord);
      options.policy = word;
      options.policyIndex = at;
      continue;
    }
    if (hasMore && (word === "maxlen" || word === "minid")) {
      if (options.maxLength !== undefined || options.minId !== undefined) {
        throw new CommandError(
          "ERR syntax error, MAXLEN and MINID options at the same time are not compatible",
        );
      }
      const sign = at + 2 < args.length ? args.word(at + 1) : "";
      isNear = sign === "~";
      at += isNear || sign === "=" ? 2 : 1;
      if (word === "minid") options.minId = readId(args, at);
      else options.maxLength = readCount(args, at, "MAXLEN");
    } else if (hasMore && word === "limit") limit = readCount(args, ++at, "LIMIT");
    else if (isAdding) break;
    else throw syntaxError();
    for (let index = start; index <= at; index++) options.trimIndexes.push(index);
  }
  if (options.policy === undefined) throw unknownWord();
  const hasThreshold = options.maxLength !== undefined || options.minId !== undefined;
  if (hasThreshold && limit !== undefined && !isNear) {
    throw new CommandError("ERR syntax error, LIMIT cannot be used without the special ~ option");
  }
  if (isNear && limit !== 0) options.limit = limit ?? DEFAULT_LIMIT;
  return options;
}

function readCount(args: Arguments, index: number, option: string): number {
  const count = Number(readInteger(args, index));
  if (count < 0) throw new CommandError(`ERR The ${option} argument must be >= 0.`);
  return count;
}

/** Trims the stream with DELREF or ACKED, and returns the number of removed entries. */
function trim(call: Call, { policy, maxLength = 0, minId, limit }: Options): number {
  const stream = StreamValue.at(call, 1);
  if (stream === undefined || stream.length <= maxLength) return 0;
  const { facts } = stream;
  const groups = Group.all(stream);
  const isReferenced = referencesOf(policy === "acked" ? groups : []);
  let removed = 0;
  // Entries that have to stay are skipped, and the trim continues after them.
  for (let skipped = 0; removed < limit && stream.length > Math.max(maxLength, skipped);) {
    const id = stream.names(stream.rank(FIRST_ID) + skipped, 1)[0]!;
    if (minId !== undefined && id >= minId) break;
    if (isReferenced(id)) {
      if (groups.some((group) => group.lastId < id)) break;
      skipped++;
      continue;
    }
    for (const group of policy === "delref" ? groups : []) {
      const pending = group.findPending(id);
      if (pending !== undefined) group.settle([pending]);
    }
    stream.remove(id);
    removed++;
  }
  if (removed === 0) return 0;
  stream.setFacts(facts);
  stream.changed();
  return removed;
}
