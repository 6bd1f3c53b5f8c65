// Decodes the stored elements of a Redis stream. The layout of entries and metadata is described in
// assembly/kernel/types/streams.ts, and that of groups in store/commands/stream/groups.ts.

import { latin1 } from "../../base/latin1.ts";
import { formatId, ZERO_ID } from "../../store/commands/stream/ids.ts";
import { readItems } from "../../store/rdb/stream-items.ts";
import type { PendingOfGroup, StreamData } from "./stream-commands.ts";

const ID_BYTES = 16;
/** The tag after the ID 0-0 in the element names of groups, consumers and pending entries. */
const OF_GROUPS = { group: 1, consumer: 2, pending: 3 } as const;
const NUMBER_BYTES = 4;

interface GroupElements {
  readonly name: Uint8Array;
  readonly lastId: string;
  readonly entriesRead: number | undefined;
  readonly consumers: Uint8Array[];
  readonly pending: PendingOfGroup[];
}

const idAt = (bytes: Uint8Array, at = 0): string => formatId(latin1(bytes, at, ID_BYTES));
const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** Reads an ID stored as two little-endian 64-bit numbers. */
const idIn = (facts: DataView, at: number): string =>
  `${facts.getBigUint64(at, true)}-${facts.getBigUint64(at + 8, true)}`;

/** Decodes a stream. `items` holds alternating names and values, in stored order. */
export function streamOfElements(items: readonly Uint8Array[]): StreamData {
  const facts = viewOf(items[1]!);
  const entries: { id: string; items: readonly Uint8Array[] }[] = [];
  const groups = new Map<number, GroupElements>();
  for (let at = 2; at < items.length; at += 2) {
    const [name, value] = [items[at]!, items[at + 1]!];
    if (latin1(name, 0, ID_BYTES) === ZERO_ID) addToGroups(groups, name, value);
    else entries.push({ id: idAt(name), items: readItems(value) });
  }
  const known = idIn(facts, 0);
  const last = entries.at(-1)?.id;
  return {
    entries,
    lastId: last === undefined || isAbove(known, last) ? known : last,
    past: {
      added: Number(facts.getBigInt64(32, true)) + entries.length,
      maxDeletedId: idIn(facts, 16),
    },
    groups: [...groups.values()],
  };
}

function addToGroups(groups: Map<number, GroupElements>, name: Uint8Array, value: Uint8Array) {
  const data = viewOf(value);
  const rest = name.subarray(ID_BYTES + 1);
  if (name[ID_BYTES] === OF_GROUPS.group) {
    const read = data.getFloat64(20, true);
    groups.set(data.getUint32(0, true), {
      name: rest,
      lastId: idAt(value, 4),
      consumers: [],
      pending: [],
      entriesRead: read < 0 ? undefined : read,
    });
    return;
  }
  const group = groups.get(viewOf(rest).getUint32(0));
  if (name[ID_BYTES] === OF_GROUPS.consumer) group?.consumers.push(rest.subarray(NUMBER_BYTES));
  else if (name[ID_BYTES] === OF_GROUPS.pending) {
    group?.pending.push({
      id: idAt(rest, NUMBER_BYTES),
      consumer: value.subarray(12),
      deliveredMs: data.getFloat64(0, true),
      deliveries: data.getUint32(8, true),
    });
  }
}

function isAbove(one: string, other: string): boolean {
  const [a, b] = [one, other].map((id) => id.split("-").map(BigInt));
  return a![0]! > b![0]! || (a![0] === b![0] && a![1]! > b![1]!);
}
