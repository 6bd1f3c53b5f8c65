// Raw access to the records of the kernel's table, including tombstones and expired records, and to
// the table's stamps.

import { LONE_NODE, TAG } from "../base/layouts/records.ts";
import { RECORD } from "./kernel/kernel.ts";
import { OLDEST, type Stamp, stampFrom } from "./replication/stamp.ts";
import type { Entry, Key, Table } from "./table.ts";

/** Returns the record of a key, even if it is a tombstone or has expired, or 0 if there is none. */
export function peekRecord(store: Table, database: number, key: Key): Entry {
  return store.kernel.hostPeek(database, key.pointer, key.length) >>> 0;
}

/** Returns the stamp of a record. */
export function stampOfRecord(store: Table, entry: Entry): Stamp {
  const mask = store.hasRingKernel ? 0xffff : LONE_NODE.node;
  return stampFrom(stampTime(store, entry), nodeField(store, entry) & mask);
}

/** Returns the database of a record outside a ring. */
export function databaseOfRecord(store: Table, entry: Entry): number {
  const high = (nodeField(store, entry) & LONE_NODE.database) >> 8;
  return high | (flagsOf(store, entry) & RECORD.database);
}

function nodeField({ memory, records }: Table, entry: Entry): number {
  const at = records.expiry(memory.words, entry);
  return at === 0 ? 0 : memory.data.getUint16(at, true);
}

/** Returns the clock value of a record's stamp, without the node. */
export function stampTime({ memory, records, kernel }: Table, entry: Entry): bigint {
  return records.stamp(memory.data, entry, () => BigInt.asUintN(64, kernel.lastStampSeen()));
}

/** Returns true if a key exists, and its stamp is not newer than `stamp`. Throws OutOfMemory. */
export function isUnchangedSince(
  store: Table,
  database: number,
  key: Uint8Array,
  stamp: bigint,
): boolean {
  const entry = peekRecord(store, database, store.place(key));
  return entry !== 0 && stampTime(store, entry) <= stamp;
}

/** Returns the expiry of a record in ms since the epoch, or 0 for never. */
export function expiryOf({ memory, records }: Table, entry: Entry): number {
  const at = records.expiry(memory.words, entry);
  return at === 0 ? 0 : Number(memory.data.getBigUint64(at, true) >> 16n);
}

/** Returns a view of a string record's value, valid until the next write. */
export function valueAt({ memory, records }: Table, entry: Entry): Uint8Array<ArrayBuffer> {
  const words = memory.words;
  const start = records.key(words, entry) + records.keyLength(words, entry);
  return memory.bytes.subarray(start, start + records.valueLength(words, entry));
}

/** Returns the flags of a record. See RECORD. */
export function flagsOf({ memory, records }: Table, entry: Entry): number {
  return memory.bytes[entry + records.access]!;
}

/** Returns true if a record is a string with a tag. */
export function isTagged(store: Table, entry: Entry): boolean {
  return (flagsOf(store, entry) & (RECORD.tagged | RECORD.object)) === RECORD.tagged;
}

/**
 * Returns a view of a string record's value followed by its tag, as frames carry them. The view is
 * valid until the next write.
 */
export function bodyAt(store: Table, entry: Entry): Uint8Array<ArrayBuffer> {
  const value = valueAt(store, entry);
  if (!isTagged(store, entry)) return value;
  const start = value.byteOffset;
  return store.memory.bytes.subarray(start, start + value.length + TAG.bytes);
}

/** Issues a stamp for a write on this node. */
export function mintStamp({ kernel }: Table): Stamp {
  return stampFrom(BigInt.asUintN(64, kernel.hostMint()), kernel.hostNode());
}

/** Returns the floor of a database. Everything stamped at or below the floor is deleted. */
export function floorOf({ kernel }: Table, database: number): Stamp {
  const time = BigInt.asUintN(64, kernel.floorOf(database));
  return time === 0n ? OLDEST : stampFrom(time, kernel.floorNodeOf(database));
}
