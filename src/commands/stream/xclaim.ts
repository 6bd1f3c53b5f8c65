// XCLAIM key group consumer min-idle-time id [id …] [IDLE ms] [TIME unix-time-milliseconds]
// [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]

import { type Call, type Command, CommandError, ONE_KEY } from "../../store/command.ts";
import { readInteger } from "../parse.ts";
import { claim, replyClaimed } from "./claim.ts";
import { Group, PENDING_BYTES } from "./groups.ts";
import { isIdAt, readId, type StreamId, ZERO_ID } from "./ids.ts";
import { noGroup } from "./no-group.ts";
import { StreamValue } from "./stream-value.ts";

export const xclaim: Command = {
  name: "xclaim",
  arity: -6,
  syntax:
    "key group consumer min-idle-time:string id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  keyFlags: [["RW", "access", "update"]],
  notReplayable: "its effect depends on the time at which it runs",
  group: "stream",
  since: "5.0.0",
  complexity: "O(log(N)) for each entry, N being those that are pending",
  summary: "Transfers the given pending entries to another consumer in the group.",
  ring: { format: "allTypes" },
  run: run,
};

function run(call: Call): void {
  const { args, store } = call;
  const open = () => {
    const stream = StreamValue.at(call, 1);
    if (stream === undefined) throw noGroup(args);
    return stream;
  };
  const name = args.text(2);
  if (!Group.exists(open(), name)) throw noGroup(args);
  const leastIdle = Math.max(0, Number(readInteger(args, 4, invalid("min-idle-time argument"))));
  const ids: StreamId[] = [];
  let next = 5;
  for (; next < args.length; next++) {
    const id = isIdAt(args, next);
    if (id === undefined) break;
    ids.push(id);
  }
  const { now } = store;
  const options = {
    now,
    leastIdle,
    force: false,
    justId: false,
    deliveredMs: now,
    deliveries: undefined as number | undefined,
  };
  let lastId: StreamId = ZERO_ID;
  for (; next < args.length; next++) {
    const hasMore = next + 1 < args.length;
    const word = args.word(next);
    if (word === "force") options.force = true;
    else if (word === "justid") options.justId = true;
    else if (word === "idle" && hasMore)
      options.deliveredMs =
        now - Number(readInteger(args, ++next, invalid("IDLE option argument")));
    else if (word === "time" && hasMore)
      options.deliveredMs = Number(readInteger(args, ++next, invalid("TIME option argument")));
    else if (word === "retrycount" && hasMore) {
      const count = Number(readInteger(args, ++next, invalid("RETRYCOUNT option argument")));
      options.deliveries = count < 0 ? undefined : count;
    } else if (word === "lastid" && hasMore) lastId = readId(args, ++next);
    else throw new CommandError(`ERR Unrecognized XCLAIM option '${args.text(next)}'`);
  }
  if (options.deliveredMs < 0 || options.deliveredMs > now) options.deliveredMs = now;
  open().makeRoom(ids.length * (PENDING_BYTES + args.size(3)) + 4096);
  const stream = open();
  const group = Group.find(stream, name)!;
  if (lastId > group.lastId) group.moveTo(lastId, group.entriesRead);
  const consumer = group.consumerAt(args.text(3), now);
  const claimed = ids.filter(
    (id) => claim(stream, group, consumer, id, group.findPending(id), options) === "claimed",
  );
  group.saveConsumer(consumer);
  stream.changed();
  replyClaimed(call, claimed, options.justId);
}

const invalid = (what: string) => () => new CommandError(`ERR Invalid ${what} for XCLAIM`);
