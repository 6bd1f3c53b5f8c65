// Counts the data at a key that blocked clients could take, so that no more clients are woken than
// can be served.

import { Elements } from "../store/elements.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { AwaitedType } from "../store/waits/wait-request.ts";
import { Group } from "./stream/groups.ts";
import { idleEntries } from "./stream/idle-entries.ts";
import { StreamValue } from "./stream/stream-value.ts";

/** Late entries of a stream are counted one by one, and only up to this number. */
const MAX_LATE = 256;

/** A key and the kind of data that clients wait for there. */
export interface AwaitedData {
  readonly database: number;
  readonly key: Uint8Array;
  readonly type: AwaitedType;
  /** The consumer group of XREADGROUP. */
  readonly group: string | undefined;
}

/**
 * Returns the number of elements in a list or sorted set, or of entries that a consumer group has
 * not read. Returns Infinity if the stream or the group is gone, because all of the group's readers
 * then get an error. Without a group, a stream counts as 1.
 */
export function availableAt(
  store: EmbeddedStore,
  { database, key, type, group }: AwaitedData,
): number {
  if (type === "stream") {
    const stream = StreamValue.peek(store, database, key);
    if (group === undefined) return stream === undefined ? 0 : 1;
    return (stream && Group.find(stream, group)?.unreadCount(MAX_LATE)) ?? Infinity;
  }
  const table = store.databases[database]!;
  const placed = store.place(key);
  const entry = table.peek(placed);
  return entry === 0 || table.type(entry) !== type ? 0 : new Elements(store, database, placed).size;
}

/**
 * Returns the oldest delivery time of the entries that a group's consumers could claim, in ms since
 * the epoch, or Infinity if there is no such entry.
 */
export function idleSince(
  store: EmbeddedStore,
  { database, key, group: name }: AwaitedData,
): number {
  const stream = StreamValue.peek(store, database, key);
  const group = stream && name !== undefined ? Group.find(stream, name) : undefined;
  return (group && idleEntries(stream!, group, Infinity, 1)[0]?.deliveredMs) ?? Infinity;
}
