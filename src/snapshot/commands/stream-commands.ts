// Converts a Redis stream and its consumer groups into the commands that recreate them.

import { type RespValue, stringOf } from "../../codec/resp-value.ts";
import { MAX_DELIVERIES } from "../../commands/stream/groups.ts";
import { words } from "./command-words.ts";
import type { Command } from "./read-commands.ts";
import { bytesOf, itemsOf, numberOf } from "./reply-values.ts";

/** A stream, with IDs in their text form. */
export interface StreamData {
  readonly entries: readonly { readonly id: string; readonly items: readonly Uint8Array[] }[];
  readonly lastId: string;
  /** The number of entries ever added, and the highest deleted ID. Undefined if unknown. */
  readonly past: { readonly added: number; readonly maxDeletedId: string } | undefined;
  readonly groups: readonly GroupData[];
}

export interface GroupData {
  readonly name: Uint8Array;
  readonly lastId: string;
  /** Undefined if unknown. */
  readonly entriesRead: number | undefined;
  readonly consumers: readonly Uint8Array[];
  readonly pending: readonly PendingOfGroup[];
}

export interface PendingOfGroup {
  readonly id: string;
  readonly consumer: Uint8Array;
  /** The time of the last delivery, in ms since the epoch. */
  readonly deliveredMs: number;
  readonly deliveries: number;
}

/** Returns the commands that create a stream at a key that does not exist. */
export function commandsOfStream(key: Uint8Array, stream: StreamData): Command[] {
  const { entries, lastId, past, groups } = stream;
  const commands = entries.map(({ id, items }) => words(["XADD", key, id, ...items]));
  // Create an empty stream by adding an entry and trimming it, so that it can keep its last ID.
  if (entries.length === 0) {
    const id = lastId === "0-0" ? "0-1" : lastId;
    commands.push(words(["XADD", key, "MAXLEN", "0", id, "x", "y"]));
  }
  const known =
    past === undefined
      ? []
      : ["ENTRIESADDED", String(past.added), "MAXDELETEDID", past.maxDeletedId];
  commands.push(words(["XSETID", key, lastId, ...known]));
  for (const group of groups) commands.push(...commandsOfGroup(key, group));
  return commands;
}

function commandsOfGroup(key: Uint8Array, group: GroupData): Command[] {
  const { name, lastId, entriesRead, consumers, pending } = group;
  const read = entriesRead === undefined ? [] : ["ENTRIESREAD", String(entriesRead)];
  return [
    words(["XGROUP", "CREATE", key, name, lastId, ...read]),
    ...consumers.map((consumer) => words(["XGROUP", "CREATECONSUMER", key, name, consumer])),
    ...pending.map(({ id, consumer, deliveredMs, deliveries }) =>
      words([
        "XCLAIM",
        key,
        name,
        consumer,
        "0",
        id,
        "TIME",
        String(deliveredMs),
        "RETRYCOUNT",
        String(Math.min(deliveries, MAX_DELIVERIES)),
        "JUSTID",
        "FORCE",
      ]),
    ),
  ];
}

/** Parses the reply to XINFO STREAM key FULL COUNT 0. */
export function streamOfInfo(info: RespValue): StreamData {
  const facts = factsOf(info);
  const added = facts.get("entries-added");
  return {
    entries: itemsOf(facts.get("entries")).map((entry) => {
      const [id, fields] = itemsOf(entry);
      return { id: stringOf(id), items: itemsOf(fields).map(bytesOf) };
    }),
    lastId: stringOf(facts.get("last-generated-id")),
    past: added && {
      added: numberOf(added),
      maxDeletedId: stringOf(facts.get("max-deleted-entry-id")),
    },
    groups: itemsOf(facts.get("groups")).map(groupOfInfo),
  };
}

function groupOfInfo(value: RespValue): GroupData {
  const group = factsOf(value);
  const read = group.get("entries-read");
  return {
    name: bytesOf(group.get("name")),
    lastId: stringOf(group.get("last-delivered-id")),
    entriesRead: read?.type === "integer" ? numberOf(read) : undefined,
    consumers: itemsOf(group.get("consumers")).map((one) => bytesOf(factsOf(one).get("name"))),
    pending: itemsOf(group.get("pel") ?? group.get("pending")).map((entry) => {
      const [id, consumer, time, count] = itemsOf(entry);
      return {
        id: stringOf(id),
        consumer: bytesOf(consumer),
        deliveredMs: numberOf(time),
        deliveries: numberOf(count),
      };
    }),
  };
}

/** Converts a reply of alternating names and values into a map. */
function factsOf(value: RespValue): ReadonlyMap<string, RespValue> {
  const items = itemsOf(value);
  const facts = new Map<string, RespValue>();
  for (let at = 0; at + 1 < items.length; at += 2) facts.set(stringOf(items[at]), items[at + 1]!);
  return facts;
}
