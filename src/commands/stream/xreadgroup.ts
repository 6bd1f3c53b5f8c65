// XREADGROUP GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK]
// STREAMS key [key …] id [id …]

import { ofStreams } from "../../base/find-keys.ts";
import { type Call, type Command, CommandError, NO_KEYS } from "../../store/command.ts";
import { type Consumer, Group, PENDING_BYTES, type PendingEntry } from "./groups.ts";
import { idleEntries } from "./idle-entries.ts";
import { after, formatId, LAST_ID, readId, type StreamId, signAt } from "./ids.ts";
import { type ReadOptions, readStreamOptions } from "./read-options.ts";
import { replyEntriesAfter, replyEntry, replyWithDeliveries, StreamsReply } from "./replies.ts";
import { StreamValue } from "./stream-value.ts";

export const xreadgroup: Command = {
  name: "xreadgroup",
  arity: -7,
  syntax:
    "GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time:integer] [NOACK] STREAMS key [key ...] id [id ...]",
  flags: ["write", "blocking", "movablekeys"],
  keys: NO_KEYS,
  keyFlags: [["RW", "access", "update"]],
  findKeys: ofStreams,
  redisServer: { way: "read" },
  group: "stream",
  since: "5.0.0",
  complexity:
    "O(log(N)) for each entry that is returned, N being the entries of its stream. CLAIM adds O(P) for the P pending entries",
  summary:
    "Reads new entries, or the consumer's pending entries, as a member of a consumer group. Can claim idle entries, and block until entries arrive.",
  ring: { format: "allTypes", merge: "streams" },
  run: read,
};

function read(call: Call): void {
  const { args, reply } = call;
  const options = readStreamOptions(args, "xreadgroup", call.store);
  const { keys, timeoutMs, minIdleMs } = options;
  const group = options.group!.name;
  const ids = keys.map((key) => lastSeen(call, options, key, key + keys.length));
  const found = new StreamsReply(call);
  for (let i = 0; i < keys.length; i++) {
    const id = ids[i];
    if (id === undefined) deliver(call, options, keys[i]!, found);
    else history(call, options, keys[i]!, id, found);
  }
  if (found.finish()) return;
  if (timeoutMs === undefined) reply.nullArray();
  else call.waitFor({ type: "stream", keys, timeoutMs, mindsRemoval: true, group, minIdleMs });
}

/** Returns the ID in an argument, or undefined for `>`. Throws if the group does not exist. */
function lastSeen(
  call: Call,
  { group }: ReadOptions,
  key: number,
  index: number,
): StreamId | undefined {
  const stream = StreamValue.at(call, key);
  if (stream === undefined || !Group.exists(stream, group!.name)) {
    throw new CommandError(
      `NOGROUP No such key '${call.args.text(key)}' or consumer group '${group!.name}' in XREADGROUP with GROUP option`,
    );
  }
  const word = signAt(call.args, index);
  if (word === ">") return undefined;
  if (word === "$" || word === "+") {
    throw new CommandError(
      `ERR The ${word} ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The ${word} ID would just return an empty result set.`,
    );
  }
  return readId(call.args, index);
}

/** Delivers idle entries with CLAIM, and then new entries. Adds them to the reply if there are any. */
function deliver(
  call: Call,
  { group: { name, consumer: asking } = NOBODY, count, noAck, minIdleMs }: ReadOptions,
  key: number,
  found: StreamsReply,
): void {
  const { now } = call.store;
  const stream = StreamValue.at(call, key)!;
  const group = Group.find(stream, name)!;
  const limit = count === 0 ? Number.POSITIVE_INFINITY : count;
  // CLAIM 0 also takes the entries that a member with a faster clock has delivered.
  const latestMs = minIdleMs ? now - minIdleMs : Number.POSITIVE_INFINITY;
  const idle = minIdleMs === undefined ? [] : idleEntries(stream, group, latestMs, limit);
  const ids = idle.length === limit ? [] : group.unreadIds(limit - idle.length);
  const isEmpty = idle.length + ids.length === 0;
  const before = group.lastId;
  const written = idle.length + (noAck ? 0 : ids.length);
  if (!stream.makeRoom(MARGIN_BYTES + written * (PENDING_BYTES + asking.length))) return;
  const consumer = group.consumerAt(asking, now);
  if (idle.length > 0) takeOver(group, consumer, idle, now);
  if (ids.length > 0 && !noAck) addPending(group, consumer, ids, now);
  group.deliver(ids);
  // An empty read must not count as a change, or blocked readers would wake each other forever.
  const isChange = !isEmpty || group.findConsumer(asking) === undefined;
  group.saveConsumer(consumer);
  if (isChange) stream.changed();
  if (isEmpty) return;
  const reply = found.add(key);
  if (minIdleMs !== undefined) {
    const fresh = ids.map((id) => ({ id, deliveredMs: now, deliveries: 0 }));
    replyWithDeliveries(call, key, [...idle, ...fresh], reply);
    return;
  }
  if (ids[0]! > before) {
    replyEntriesAfter(call, key, before, ids.length, reply);
    return;
  }
  // Late entries are not consecutive.
  reply.array(ids.length);
  for (const id of ids) replyEntry(call, key, id, reply);
}

const NOBODY = { name: "", consumer: "" };
/** The memory reserved for the group and the consumer, in addition to the pending entries. */
const MARGIN_BYTES = 4096;

function takeOver(
  group: Group,
  consumer: Consumer,
  idle: readonly PendingEntry[],
  now: number,
): void {
  for (const { id, deliveries } of idle) {
    group.savePending({
      id,
      deliveredMs: now,
      deliveries: deliveries + 1,
      consumer: consumer.name,
    });
  }
  group.countOut(idle, consumer);
  consumer.pending += idle.length;
  consumer.activeMs = now;
}

function addPending(group: Group, consumer: Consumer, ids: readonly StreamId[], now: number): void {
  // Entries can already be pending if XGROUP SETID has moved the group back.
  const isAgain = group.isPendingFrom(ids[0]!);
  const taken: PendingEntry[] = [];
  for (const id of ids) {
    const held = isAgain ? group.findPending(id) : undefined;
    if (held !== undefined) taken.push(held);
    group.savePending({ id, deliveredMs: now, deliveries: 1, consumer: consumer.name });
  }
  group.countOut(taken, consumer);
  consumer.pending += ids.length;
  consumer.activeMs = now;
}

/** Delivers the consumer's pending entries after an ID again, and adds them to the reply. */
function history(
  call: Call,
  { group: { name, consumer: asking } = NOBODY, count }: ReadOptions,
  key: number,
  id: StreamId,
  found: StreamsReply,
): void {
  const { now } = call.store;
  const stream = StreamValue.at(call, key)!;
  stream.makeRoom(MARGIN_BYTES);
  const group = Group.find(stream, name)!;
  const consumer = group.consumerAt(asking, now);
  const entries: PendingEntry[] = [];
  const from = after(id);
  if (from !== undefined) {
    for (const entry of group.pendingFrom(from, LAST_ID, consumer)) {
      entries.push(entry);
      if (entries.length === count) break;
    }
  }
  for (const entry of entries) {
    if (!stream.has(entry.id)) continue;
    group.savePending({ ...entry, deliveredMs: now, deliveries: entry.deliveries + 1 });
  }
  group.saveConsumer(consumer);
  stream.changed();
  const reply = found.add(key);
  reply.array(entries.length);
  for (const entry of entries) {
    if (replyEntry(call, key, entry.id, reply)) continue;
    // The entry has been deleted, but is still pending.
    reply.array(2);
    reply.latin1(formatId(entry.id));
    reply.nullArray();
  }
}
