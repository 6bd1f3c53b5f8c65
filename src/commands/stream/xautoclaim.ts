// XAUTOCLAIM key group consumer min-idle-time start [COUNT count] [JUSTID]

import {
  type Call,
  type Command,
  CommandError,
  ONE_KEY,
  syntaxError,
} from "../../store/command.ts";
import { readInteger } from "../parse.ts";
import { claim, replyClaimed } from "./claim.ts";
import { Group, PENDING_BYTES } from "./groups.ts";
import { formatId, readStart, type StreamId, ZERO_ID } from "./ids.ts";
import { noGroup } from "./no-group.ts";
import { StreamValue } from "./stream-value.ts";

export const xautoclaim: Command = {
  name: "xautoclaim",
  arity: -6,
  syntax: "key group consumer min-idle-time:string start:string [COUNT count] [JUSTID]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  keyFlags: [["RW", "access", "update"]],
  notReplayable: "its effect depends on the time at which it runs",
  group: "stream",
  since: "6.2.0",
  complexity: "O(1) if COUNT is small",
  summary: "Transfers idle pending entries to a consumer and returns a cursor for the next call.",
  ring: { format: "allTypes" },
  run: run,
};

const DEFAULT_COUNT = 100;
/** The number of pending entries that are examined for each one that may be claimed. */
const ATTEMPTS = 10;
const MOST_COUNT = 2n ** 63n / 16n - 1n;

function run(call: Call): void {
  const { args, reply, store } = call;
  const leastIdle = Math.max(
    0,
    Number(
      readInteger(
        args,
        4,
        () => new CommandError("ERR Invalid min-idle-time argument for XAUTOCLAIM"),
      ),
    ),
  );
  const start = readStart(args, 5);
  const { count, justId } = readOptions(call);
  const stream = StreamValue.at(call, 1);
  const group = stream && Group.find(stream, args.text(2));
  if (stream === undefined || group === undefined) throw noGroup(args);
  const bytes = Math.min(count, group.pendingCount) * (PENDING_BYTES + args.size(3)) + 4096;
  if (!stream.makeRoom(bytes)) throw noGroup(args);
  const { now } = store;
  const consumer = group.consumerAt(args.text(3), now);
  const claimed: StreamId[] = [];
  const gone: StreamId[] = [];
  const options = { now, leastIdle, force: false, justId, deliveredMs: now, deliveries: undefined };
  let attempts = count * ATTEMPTS;
  let next: StreamId = ZERO_ID;
  for (const held of group.pendingFrom(start)) {
    const { id } = held;
    if (attempts-- === 0 || claimed.length + gone.length === count) {
      next = id;
      break;
    }
    const result = claim(stream, group, consumer, id, held, options);
    if (result === "claimed") claimed.push(id);
    else if (result === "gone") gone.push(id);
  }
  group.saveConsumer(consumer);
  stream.changed();
  reply.array(3);
  reply.latin1(formatId(next));
  replyClaimed(call, claimed, justId);
  reply.array(gone.length);
  for (const id of gone) reply.latin1(formatId(id));
}

function readOptions({ args }: Call): { readonly count: number; readonly justId: boolean } {
  let count = DEFAULT_COUNT;
  let justId = false;
  for (let i = 6; i < args.length; i++) {
    const word = args.word(i);
    if (word === "count" && i + 1 < args.length) {
      const wanted = readInteger(args, ++i, () => new CommandError("ERR COUNT must be > 0"));
      if (wanted < 1n || wanted > MOST_COUNT) throw new CommandError("ERR COUNT must be > 0");
      count = Number(wanted);
    } else if (word === "justid") {
      justId = true;
    } else {
      throw syntaxError();
    }
  }
  return { count, justId };
}
