// What WATCH remembers of a key of a ring: a version, the same on every replica that holds the
// same. Of a missing key it is "-" and the stamp of the newest write that is known to have left it
// so, since it may be made and removed again. Members of the last release, and what they send, have
// "" there.

import type { EmbeddedStore } from "../embedded-store.ts";
import { floorOf, peekRecord, stampOfRecord } from "../records.ts";
import type { Key } from "../table.ts";
import { isNewer, NEWEST, newerOf, OLDEST, type Stamp, stampFrom } from "./stamp.ts";

/** Whether a key was written or removed since it had the version `before`. */
export function hasChanged(before: string, now: string): boolean {
  const [was, is] = [stampOfMissing(before), stampOfMissing(now)];
  // Another replica may know less of what has been before.
  return was !== undefined && is !== undefined ? isNewer(is, was) : before !== now;
}

export function versionOfMissing({ ms, tail }: Stamp): string {
  return `-${ms}.${tail}`;
}

/** The version as members of the last release know it. */
export function withoutStamp(version: string): string {
  return stampOfMissing(version) === undefined ? version : "";
}

function stampOfMissing(version: string): Stamp | undefined {
  if (version === "") return NEWEST;
  if (!version.startsWith("-")) return undefined;
  const [ms, tail] = version.slice(1).split(".");
  return { ms: Number(ms), tail: Number(tail) };
}

/** The version that a key has now in a replicated table. */
export function versionOf(store: EmbeddedStore, index: number, key: Key): string {
  const database = store.databases[index]!;
  const entry = database.peek(key);
  if (entry === 0) return versionOfMissing(stampOfAbsence(store, index, key));
  const stamp = stampOfRecord(store, entry);
  // Merging another member's writes may change a collection without changing its newest stamp.
  const digest = database.isMerged(entry) ? digestOf(store, index, key) : 0n;
  return `${stamp.ms}.${stamp.tail}.${digest}`;
}

function digestOf(store: EmbeddedStore, index: number, { pointer, length }: Key): bigint {
  if (store.hasAllTypes)
    return BigInt.asUintN(64, store.kernel.keyVersion(index, pointer, length, 0));
  // A member of an older release may have made the version that this one is compared with.
  return store.legacyDigests.of(index, store.memory.bytes.slice(pointer, pointer + length));
}

/**
 * The same for who begins to watch the key: tombstones that have gone here may still be at another
 * replica, which is asked later.
 */
export function versionToWatch(store: EmbeddedStore, index: number, key: Key): string {
  const version = versionOf(store, index, key);
  const was = stampOfMissing(version);
  if (was === undefined) return version;
  const grave = BigInt.asUintN(64, store.kernel.refusedBy(key.pointer, key.length, 0n));
  return versionOfMissing(newerOf(was, stampFrom(grave, MAX_NODE)));
}

/** The stamp of the newest write that has left a key missing. */
function stampOfAbsence(store: EmbeddedStore, index: number, key: Key): Stamp {
  const record = peekRecord(store, index, key);
  const floor = floorOf(store, index);
  return newerOf(record === 0 ? OLDEST : stampOfRecord(store, record), floor);
}

const MAX_NODE = 0xffff;
