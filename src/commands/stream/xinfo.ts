// XINFO CONSUMERS | GROUPS | STREAM: reports on a stream, its groups and their consumers.

import { type Call, CommandError } from "../../store/command.ts";
import { readInteger } from "../parse.ts";
import { container, type Subcommand } from "../subcommands.ts";
import { ranksOfGroups } from "./group-elements.ts";
import { type Extent, extentOf, Group, type PendingEntry } from "./groups.ts";
import { formatId, LAST_ID, ZERO_ID } from "./ids.ts";
import { noGroupOf } from "./no-group.ts";
import { replyEntriesAfter, replyEntryAt, reportedDeliveries } from "./replies.ts";
import { StreamValue } from "./stream-value.ts";

const consumers: Subcommand = {
  ...about("consumers", 4, "Lists the consumers in a consumer group."),
  syntax: "key groupname",
  help: ["Tells the consumers of a group."],
  readsClock: true,
  run(call) {
    const { args, reply, store } = call;
    const group = Group.find(streamAt(call), args.text(3));
    if (group === undefined) throw noGroupOf(args);
    const found = group.consumers;
    reply.array(found.length);
    for (const { name, pending, seenMs, activeMs } of found) {
      reply.map(4);
      reply.latin1("name");
      reply.latin1(name);
      tellNumber(call, "pending", pending);
      tellNumber(call, "idle", Math.max(0, store.now - seenMs));
      tellNumber(call, "inactive", activeMs === -1 ? -1 : store.now - activeMs);
    }
  },
};

const groups: Subcommand = {
  ...about("groups", 3, "Lists the consumer groups of a stream."),
  syntax: "key",
  help: ["Tells the groups of a stream."],
  run(call) {
    const { reply } = call;
    const stream = streamAt(call);
    const extent = extentOf(stream);
    const found = Group.all(stream);
    reply.array(found.length);
    for (const group of found) {
      reply.map(6);
      reply.latin1("name");
      reply.latin1(group.name);
      tellNumber(call, "consumers", group.consumerCount);
      tellNumber(call, "pending", group.pendingCount);
      tellProgress(call, group, group.position(extent));
    }
  },
};

const stream: Subcommand = {
  ...about("stream", -3, "Returns the length and other metadata of a stream."),
  syntax: "key [FULL [COUNT count]]",
  help: ["Tells what a stream is like; FULL: with entries, groups and what is pending."],
  run(call) {
    const { args } = call;
    streamAt(call);
    const isFull = args.length > 3;
    const isKnown =
      args.word(3) === "full" &&
      (args.length === 4 || (args.length === 6 && args.word(4) === "count"));
    if (isFull && !isKnown) {
      throw new CommandError(
        `ERR unknown subcommand or wrong number of arguments for '${args.text(1)}'. Try XINFO HELP.`,
      );
    }
    const asked = args.length === 6 ? Number(readInteger(args, 5)) : DEFAULT_COUNT;
    tellStream(call, isFull ? (asked < 0 ? DEFAULT_COUNT : asked) : undefined);
  },
};

const DEFAULT_COUNT = 10;
/** The number of entries in a node of Redis's radix tree, used to estimate that tree's size. */
const NODE_ENTRIES = 100;

export const xinfo = container(
  {
    name: "xinfo",
    since: "5.0.0",
    group: "stream",
    summary: "Inspects streams and their consumer groups.",
  },
  "5.0.0",
  [consumers, groups, stream],
);

function about(name: string, arity: number, summary: string) {
  return {
    name,
    arity,
    summary,
    flags: ["readonly"],
    keys: { first: 2, last: 2, step: 1 },
    keyFlags: [["RO", "access"]],
    group: "stream",
    since: "5.0.0",
    complexity: "O(1)",
    ring: { format: "allTypes" },
  } as const;
}

function streamAt(call: Call): StreamValue {
  const found = StreamValue.at(call, 2);
  if (found === undefined) throw new CommandError("ERR no such key");
  return found;
}

function tellNumber({ reply }: Pick<Call, "reply">, name: string, value: number | undefined): void {
  reply.latin1(name);
  if (value === undefined) reply.null();
  else reply.integer(value);
}

function tellText({ reply }: Pick<Call, "reply">, name: string, value: string): void {
  reply.latin1(name);
  reply.latin1(value);
}

function tellProgress(call: Call, group: Group, { entriesRead, lag }: Position): void {
  tellText(call, "last-delivered-id", formatId(group.lastId));
  tellNumber(call, "entries-read", entriesRead);
  tellNumber(call, "lag", lag);
}

/**
 * Replies to XINFO STREAM. `count` limits each list of the FULL form, where 0 means no limit. It is
 * undefined for the short form.
 */
function tellStream(call: Call, count: number | undefined): void {
  const { reply } = call;
  const found = streamAt(call);
  const extent = extentOf(found);
  const { length, added, firstId } = extent;
  const nodes =
    length === 0 ? 0 : Math.ceil((length + ((added - length) % NODE_ENTRIES)) / NODE_ENTRIES);
  const all = count === undefined ? [] : Group.all(found);
  const told = all.map((group) => detailsOf(group, extent, count!));
  reply.map(count === undefined ? 10 : 9);
  tellNumber(call, "length", length);
  tellNumber(call, "radix-tree-keys", nodes);
  tellNumber(call, "radix-tree-nodes", nodes < 2 ? nodes + 1 : nodes + 2);
  tellText(call, "last-generated-id", formatId(extent.lastId));
  tellText(call, "max-deleted-entry-id", formatId(extent.maxDeletedId));
  tellNumber(call, "entries-added", added);
  tellText(call, "recorded-first-entry-id", formatId(firstId));
  if (count === undefined) {
    const { size } = found;
    tellNumber(call, "groups", ranksOfGroups(found).count);
    reply.latin1("first-entry");
    if (length === 0) reply.null();
    else replyEntryAt(call, 2, size - length);
    reply.latin1("last-entry");
    if (length === 0) reply.null();
    else replyEntryAt(call, 2, size - 1);
    return;
  }
  reply.latin1("entries");
  replyEntriesAfter(call, 2, ZERO_ID, count);
  reply.latin1("groups");
  reply.array(all.length);
  for (const [i, group] of all.entries()) tellGroup(call, group, told[i]!);
}

type Position = ReturnType<Group["position"]>;

interface Details {
  readonly position: Position;
  readonly pendingCount: number;
  readonly pending: readonly PendingEntry[];
  readonly consumers: readonly {
    readonly consumer: Group["consumers"][number];
    readonly pending: readonly PendingEntry[];
  }[];
}

/** Reads a group's details. This must happen before another command closes the stream. */
function detailsOf(group: Group, extent: Extent, count: number): Details {
  const some = (consumer?: Group["consumers"][number]) => {
    const entries: PendingEntry[] = [];
    for (const entry of group.pendingFrom(ZERO_ID, LAST_ID, consumer)) {
      entries.push(entry);
      if (entries.length === count) break;
    }
    return entries;
  };
  return {
    position: group.position(extent),
    pendingCount: group.pendingCount,
    pending: some(),
    consumers: group.consumers.map((consumer) => ({ consumer, pending: some(consumer) })),
  };
}

function tellGroup(
  call: Call,
  group: Group,
  { position, pendingCount, pending, consumers }: Details,
): void {
  const { reply } = call;
  reply.map(7);
  tellText(call, "name", group.name);
  tellProgress(call, group, position);
  tellNumber(call, "pel-count", pendingCount);
  reply.latin1("pending");
  reply.array(pending.length);
  for (const { id, consumer, deliveredMs, deliveries } of pending) {
    reply.array(4);
    reply.latin1(formatId(id));
    reply.latin1(consumer);
    reply.integer(deliveredMs);
    reply.integer(reportedDeliveries(call, deliveries));
  }
  reply.latin1("consumers");
  reply.array(consumers.length);
  for (const { consumer, pending: own } of consumers) {
    reply.map(5);
    tellText(call, "name", consumer.name);
    tellNumber(call, "seen-time", consumer.seenMs);
    tellNumber(call, "active-time", consumer.activeMs);
    tellNumber(call, "pel-count", consumer.pending);
    reply.latin1("pending");
    reply.array(own.length);
    for (const { id, deliveredMs, deliveries } of own) {
      reply.array(3);
      reply.latin1(formatId(id));
      reply.integer(deliveredMs);
      reply.integer(reportedDeliveries(call, deliveries));
    }
  }
}
