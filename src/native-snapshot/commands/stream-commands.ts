// Converts a Redis stream and its consumer groups into the commands that recreate them.

import { type RespValue, stringOf } from "../../codec/resp-value.ts";
import { MAX_DELIVERIES } from "../../commands/stream/groups.ts";
import { formatId, parseId, type StreamId } from "../../commands/stream/ids.ts";
import { type Words, words } from "./command-words.ts";
import type { Command } from "./read-commands.ts";
import { bytesOf, itemsOf, numberOf } from "./reply-values.ts";

/** An entry of a stream. All IDs in this file are in their text form. */
export interface StreamEntry {
  readonly id: string;
  readonly items: readonly Uint8Array[];
}

/** Everything in a stream except its entries. */
export interface StreamState {
  readonly lastId: string;
  /** The number of entries ever added, and the highest deleted ID. Undefined if unknown. */
  readonly past: { readonly added: number; readonly maxDeletedId: string } | undefined;
  readonly groups: readonly GroupData[];
}

export interface StreamData extends StreamState {
  readonly entries: readonly StreamEntry[];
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
  const commands = new StreamCommands(key, stream.groups);
  return [...stream.entries.flatMap((entry) => commands.add(entry)), ...commands.end(stream)];
}

export const PLACEHOLDER_ITEMS: Command = words(["placeholder", "pending"]);
/** The number of IDs in one XDEL. */
const IDS_PER_COMMAND = 1000;

/**
 * Creates a stream entry by entry. XCLAIM skips IDs that are not in the stream, so each trimmed or
 * deleted message that is still pending gets a placeholder, which is removed at the end.
 */
export class StreamCommands {
  readonly #key: Uint8Array;
  /** The pending IDs after the last entry so far, in descending order. */
  readonly #pending: StreamId[];
  /** The placeholders after the first entry. Those before it are trimmed. */
  readonly #deleted: string[] = [];
  #trimmed = 0;
  #length = 0;
  #firstId: string | undefined;
  #topId = "0-0";

  constructor(key: Uint8Array, groups: readonly Pick<GroupData, "pending">[]) {
    const ids = new Set(groups.flatMap(({ pending }) => pending.map(({ id }) => parseId(id)!)));
    this.#key = key;
    this.#pending = [...ids].sort().reverse();
  }

  /** Entries must be added in order. */
  add({ id, items }: StreamEntry): Command[] {
    const commands = this.#pending.length === 0 ? [] : this.#placeholdersBefore(parseId(id)!);
    commands.push(this.#added(id, items));
    this.#firstId ??= id;
    return commands;
  }

  end({ lastId, past, groups }: StreamState): Command[] {
    const key = this.#key;
    const commands = this.#placeholdersBefore(undefined);
    // Create an empty stream by adding an entry and trimming it, so that it can keep its last ID.
    if (this.#length === 0) {
      const id = lastId === "0-0" ? "0-1" : lastId;
      commands.push(words(["XADD", key, "MAXLEN", "0", id, "x", "y"]));
    }
    const setId = (id: string, added = 0) => {
      const counters = past && ["ENTRIESADDED", String(added), "MAXDELETEDID", past.maxDeletedId];
      return words(["XSETID", key, id, ...(counters ?? [])]);
    };
    const ofGroups = groups.flatMap((group) => commandsOfGroup(key, group));
    if (this.#trimmed + this.#deleted.length === 0)
      return [...commands, setId(lastId, past?.added), ...ofGroups];
    // A server limits the counter of a new group to the number of entries added.
    const topId = parseId(this.#topId)! > parseId(lastId)! ? this.#topId : lastId;
    const first = setId(topId, Math.max(past?.added ?? 0, this.#length));
    return [...commands, first, ...ofGroups, ...this.#removals(), setId(lastId, past?.added)];
  }

  #added(id: string, items: Words): Command {
    this.#length++;
    this.#topId = id;
    return words(["XADD", this.#key, id, ...items]);
  }

  /** Adds a placeholder for each pending ID before `end`, or for all if that is undefined. */
  #placeholdersBefore(end: StreamId | undefined): Command[] {
    const pending = this.#pending;
    const commands: Command[] = [];
    while (pending.length > 0 && (end === undefined || pending.at(-1)! < end)) {
      const id = formatId(pending.pop()!);
      commands.push(this.#added(id, PLACEHOLDER_ITEMS));
      if (this.#firstId === undefined) this.#trimmed++;
      else this.#deleted.push(id);
    }
    if (pending.at(-1) === end) pending.pop();
    return commands;
  }

  /** XTRIM leaves the highest deleted ID as it is, which XSETID cannot reset to 0-0. */
  *#removals(): Generator<Command> {
    const key = this.#key;
    if (this.#firstId === undefined) yield words(["XTRIM", key, "MAXLEN", "0"]);
    else if (this.#trimmed > 0) yield words(["XTRIM", key, "MINID", this.#firstId]);
    for (let at = 0; at < this.#deleted.length; at += IDS_PER_COMMAND)
      yield words(["XDEL", key, ...this.#deleted.slice(at, at + IDS_PER_COMMAND)]);
  }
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
