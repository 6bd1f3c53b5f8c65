// XPENDING key group [[IDLE min-idle-time] start end count [consumer]]

import { type Call, type Command, ONE_KEY, syntaxError } from "../../store/command.ts";
import { readInteger } from "../parse.ts";
import { Group, isIdleFor, type PendingEntry } from "./groups.ts";
import { formatId, readEnd, readStart } from "./ids.ts";
import { noGroup } from "./no-group.ts";
import { reportedDeliveries } from "./replies.ts";
import { StreamValue } from "./stream-value.ts";

export const xpending: Command = {
  name: "xpending",
  arity: -3,
  syntax: "key group [[IDLE min-idle-time:integer] start:string end:string count [consumer]]",
  flags: ["readonly"],
  readsClock: true,
  keys: ONE_KEY,
  group: "stream",
  since: "5.0.0",
  complexity: "O(N), N being the entries or consumers that are returned",
  summary: "Lists the entries that were delivered to a consumer group but not acknowledged.",
  ring: { format: "allTypes" },
  run: pending,
};

function pending(call: Call): void {
  const { args } = call;
  if (args.length === 3) {
    summary(call);
    return;
  }
  if (args.length < 6 || args.length > 9) throw syntaxError();
  const hasIdle = args.word(3) === "idle";
  const leastIdle = hasIdle ? Number(readInteger(args, 4)) : 0;
  if (hasIdle && args.length < 8) throw syntaxError();
  const at = hasIdle ? 5 : 3;
  const count = Number(readInteger(args, at + 2));
  const start = readStart(args, at);
  const end = readEnd(args, at + 1);
  const { reply, store } = call;
  const group = groupAt(call);
  const consumer = at + 3 < args.length ? group.listedConsumer(args.text(at + 3)) : undefined;
  const found: PendingEntry[] = [];
  if (count > 0 && (at + 3 === args.length || consumer !== undefined)) {
    for (const entry of group.pendingFrom(start, end, consumer)) {
      if (!isIdleFor(entry, leastIdle, store.now)) continue;
      found.push(entry);
      if (found.length === count) break;
    }
  }
  reply.array(found.length);
  for (const { id, consumer: name, deliveredMs, deliveries, release } of found) {
    reply.array(4);
    reply.latin1(formatId(id));
    reply.latin1(name);
    reply.integer(release !== undefined ? -1 : Math.max(0, store.now - deliveredMs));
    reply.integer(reportedDeliveries(call, deliveries));
  }
}

function groupAt(call: Call): Group {
  const stream = StreamValue.at(call, 1);
  const group = stream && Group.find(stream, call.args.text(2));
  if (group === undefined) throw noGroup(call.args);
  return group;
}

function summary(call: Call): void {
  const { reply } = call;
  const group = groupAt(call);
  const count = group.pendingCount;
  reply.array(4);
  reply.integer(count);
  if (count === 0) {
    reply.null();
    reply.null();
    reply.nullArray();
    return;
  }
  for (const id of group.pendingEdges) reply.latin1(formatId(id));
  const consumers = group.consumers.filter((consumer) => consumer.pending > 0);
  reply.array(consumers.length);
  for (const consumer of consumers) {
    reply.array(2);
    reply.latin1(consumer.name);
    reply.latin1(String(consumer.pending));
  }
}
