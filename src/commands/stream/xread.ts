// XREAD [COUNT count] [BLOCK milliseconds] STREAMS key [key …] id [id …]

import { ofStreams } from "../../base/find-keys.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import { type Call, type Command, CommandError, NO_KEYS } from "../../store/command.ts";
import type { LongReply } from "../../store/slices/steps.ts";
import { withWords } from "../kernel-words.ts";
import {
  before,
  FIRST_ID,
  formatId,
  LAST_ID,
  readId,
  type StreamId,
  signAt,
  ZERO_ID,
} from "./ids.ts";
import { FEW_ENTRIES, LongEntries } from "./long-entries.ts";
import { readStreamOptions } from "./read-options.ts";
import { replyEntriesAfter, StreamsReply } from "./replies.ts";
import { StreamValue } from "./stream-value.ts";

export const xread: Command = {
  name: "xread",
  arity: -4,
  syntax: "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
  flags: ["readonly", "blocking", "movablekeys"],
  keys: NO_KEYS,
  findKeys: ofStreams,
  redisServer: { way: "read" },
  group: "stream",
  since: "5.0.0",
  complexity: "O(log(N)+M) for each stream, N being its entries, and M those that are returned",
  summary: "Reads the entries after a given ID from each stream. Can block until entries arrive.",
  ring: { format: "allTypes", merge: "streams" },
  run: (call) => read(call, true),
};

/** Runs XREAD. If `maySlice` is true, a long reply may be written in steps. */
function read(call: Call, maySlice: boolean): void {
  const { args, reply } = call;
  const { keys, count, timeoutMs } = readStreamOptions(args, "xread", call.store);
  const ids = keys.map((key) => lastSeen(call, key, key + keys.length));
  const found = keys
    .map((key, i) => {
      const stream = ids[i] === LAST_ID ? undefined : StreamValue.at(call, key);
      const rank = stream?.rankAfter(ids[i]!) ?? 0;
      const left = (stream?.size ?? 0) - rank;
      if (stream === undefined || left === 0) return undefined;
      const told = count === 0 ? left : Math.min(count, left);
      return { argument: key, id: ids[i]!, stream, rank, count: told };
    })
    .filter((range) => range !== undefined);
  if (maySlice && found.reduce((sum, range) => sum + range.count, 0) > FEW_ENTRIES) {
    const ranges = found.map((range) => ({ ...range, key: args.bytes(range.argument) }));
    const work = LongEntries.of(call.store, ranges, runAgain(call));
    if (work !== undefined) {
      call.goOn(work);
      return;
    }
  }
  if (found.length > 0) {
    const streams = new StreamsReply(call);
    for (const { argument, id } of found) {
      const writer = streams.add(argument);
      replyEntriesAfter(call, argument, id, count, writer);
      reply.checkLimit(writer.length);
    }
    streams.finish();
  } else if (timeoutMs === undefined) {
    reply.nullArray();
  } else {
    // Resolve "$" now, so that the command returns the entries that arrive while it is blocked.
    const words = args.copy();
    for (const [i, id] of ids.entries()) words[keys[i]! + keys.length] = fromLatin1(formatId(id));
    call.waitFor({ type: "stream", keys, timeoutMs, args: words });
  }
}

/** Returns a function that runs the command again, without yielding. */
function runAgain(call: Call): (reply: LongReply) => void {
  const words = call.args.copy();
  const command = { run: (inner: Call) => read(inner, false) };
  return (reply) => withWords(call.store, words, (args) => call.runInner(command, args, reply));
}

/** Resolves an ID argument, such as "$" or "+", for the stream at a key. */
function lastSeen(call: Call, key: number, index: number): StreamId {
  const stream = StreamValue.at(call, key);
  const word = signAt(call.args, index);
  if (word === "$") return stream?.facts.lastId ?? ZERO_ID;
  if (word === "+") {
    // Use the ID just before the last one, so that the last entry is returned.
    const id = before(stream?.facts.lastId ?? FIRST_ID);
    if (id === undefined) throw new CommandError("ERR the stream last element ID is 0-0");
    return id;
  }
  if (word === ">") {
    throw new CommandError(
      "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.",
    );
  }
  return readId(call.args, index);
}
