// Helpers for blocking commands. A command that finds no data declares what it waits for, and is
// run again when that data may have arrived.

import { latin1, writeLatin1 } from "../base/latin1.ts";
import { listOf } from "../base/list-of.ts";
import { Arguments } from "../store/arguments.ts";
import { type Call, type Command, CommandError, wrongType } from "../store/command.ts";
import type { Reply } from "../store/reply.ts";
import type { AwaitedType, WaitRequest } from "../store/waits/wait-request.ts";
import { parseLongDouble } from "./long-double.ts";
import { MAX_FLOAT_CHARACTERS } from "./parse.ts";

/** Writes the reply of a command that found no data and may not block. */
export function replyNothing(reply: Reply, { isOfOne }: WaitRequest): void {
  if (isOfOne) reply.null();
  else reply.nullArray();
}

/** Matches the timeouts for which a double is precise enough. */
const PLAIN_SECONDS = /^\d{1,9}(?:\.\d{1,3})?$/;

/**
 * Parses a timeout in seconds, which may be fractional, and returns it in ms. Throws CommandError.
 */
export function readSeconds({ args }: Pick<Call, "args">, index: number): number {
  const isShort = args.size(index) <= MAX_FLOAT_CHARACTERS;
  const text = isShort ? args.text(index) : "";
  if (PLAIN_SECONDS.test(text)) return Math.ceil(Number(text) * 1000);
  const value = isShort ? parseLongDouble(text) : undefined;
  if (value === undefined) throw new CommandError("ERR timeout is not a float or out of range");
  const ms = Math.ceil(Number(value.mantissa) * 2 ** value.exponent * 1000);
  if (ms < 0) throw new CommandError("ERR timeout is negative");
  if (ms >= 2 ** 63) throw new CommandError("ERR timeout is out of range");
  return ms;
}

/**
 * Builds a command that pops from the first non-empty key. The last argument is the timeout, and
 * all others are keys. `pop` pops from one key, and its reply has `items` items.
 */
export const popFirst =
  (type: AwaitedType, pop: Pick<Command, "name" | "run">, items: 1 | 2): Command["run"] =>
  (call) => {
    const { args, database, reply } = call;
    const timeoutMs = readSeconds(call, args.length - 1);
    const keys = listOf(args.length - 2, (i) => i + 1);
    for (const index of keys) {
      const entry = database.find(call.key(index));
      if (entry === 0) continue;
      if (database.type(entry) !== type) throw wrongType();
      const popped = replyOf(call, pop, [pop.name, index]);
      reply.array(items + 1);
      reply.bulk(args.view(index));
      reply.raw(items === 1 ? popped : popped.subarray(popped.indexOf(LF) + 1));
      return;
    }
    call.waitFor({ type, keys, timeoutMs });
  };

/** Replies with the result of another command, or blocks if that result is null. See replyOf(). */
export function runOrWait(
  call: Call,
  command: Pick<Command, "run">,
  words: readonly (string | number)[],
  waitRequest: WaitRequest,
): void {
  const reply = replyOf(call, command, words);
  if (isNothing(reply)) call.waitFor(waitRequest);
  else call.reply.raw(reply);
}

/**
 * Builds BLMPOP or BZMPOP, which run LMPOP or ZMPOP with the arguments after the timeout, and block
 * if the result is null.
 */
export const popSeveralOrWait =
  (type: AwaitedType, command: Pick<Command, "name" | "run">): Command["run"] =>
  (call) => {
    const { args } = call;
    const timeoutMs = readSeconds(call, 1);
    const rest = listOf(args.length - 2, (i) => i + 2);
    // An invalid number of keys is reported by the inner command.
    const keys = rest.slice(1, 1 + Number(args.text(2)));
    runOrWait(call, command, [command.name, ...rest], { type, keys, timeoutMs });
  };

/** Matches every form of null in RESP2 and RESP3. */
const NOTHING = /^(?:[$*]-1|_)\r/;

/** Returns true for the null reply of a command that found no data. */
export const isNothing = (reply: Uint8Array): boolean =>
  NOTHING.test(latin1(reply, 0, Math.min(reply.length, 4)));

/**
 * Runs another command as a part of this one, and returns its reply. `words` are its arguments,
 * including its name. A number stands for this command's argument at that index.
 * The reply is valid only until the next call.
 */
function replyOf(
  call: Call,
  command: Pick<Command, "run">,
  words: readonly (string | number)[],
): Uint8Array {
  const { store, args } = call;
  const { kernel, memory } = store;
  const texts = words.reduce<number>((sum, word) => sum + (isText(word) ? word.length : 0), 0);
  // The store's scratch area cannot be used, because the inner command may need it.
  const pages = Math.ceil((words.length * 8 + texts) / PAGE_BYTES);
  const area = kernel.takePages(pages, 1) >>> 0;
  if (area === 0) throw store.outOfMemory();
  try {
    let at = area + words.length * 8;
    for (let i = 0; i < words.length; i++) {
      const word = words[i]!;
      const place = (area >>> 2) + i * 2;
      memory.words[place] = isText(word) ? at : args.pointer(word);
      memory.words[place + 1] = isText(word) ? word.length : args.size(word);
      if (!isText(word)) continue;
      writeLatin1(memory.bytes, at, word);
      at += word.length;
    }
    const own = new Arguments(memory).point(area, words.length);
    const writer = store.writers.take(call.reply.protocol);
    call.runInner(command, own, writer);
    const reply = writer.view();
    store.writers.give(writer);
    return reply;
  } finally {
    kernel.freePages(area, pages);
  }
}

const isText = (word: string | number): word is string => typeof word === "string";

const PAGE_BYTES = 65536;
const LF = 10;
