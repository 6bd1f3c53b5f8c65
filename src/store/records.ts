// Records of the kernel's table as they are, tombstones and expired ones too, and the stamps of the
// table.

import { RECORD, TAG_BYTES } from "./kernel/kernel.ts";
import { OLDEST, type Stamp, stampFrom } from "./replication/stamp.ts";
import type { Entry, Key, Table } from "./table.ts";

/** The record of a key as it is, also a tombstone and what has expired; 0 for none. */
export function peekRecord(store: Table, database: number, key: Key): Entry {
  return store.kernel.hostPeek(database, key.pointer, key.length) >>> 0;
}

/** The stamp of a record. */
export function stampOfRecord(store: Table, entry: Entry): Stamp {
  const { memory, records } = store;
  const at = records.expiry(memory.words, entry);
  return stampFrom(stampTime(store, entry), at === 0 ? 0 : memory.data.getUint16(at, true));
}

/** The same without the node. */
export function stampTime({ memory, records, kernel }: Table, entry: Entry): bigint {
  return records.stamp(memory.data, entry, () => BigInt.asUintN(64, kernel.lastStampSeen()));
}

/** When a record expires, in ms since the epoch, 0 for never. */
export function expiryOf({ memory, records }: Table, entry: Entry): number {
  const at = records.expiry(memory.words, entry);
  return at === 0 ? 0 : Number(memory.data.getBigUint64(at, true) >> 16n);
}

/** The bytes of a string's record where they are: valid until the next write. */
export function valueAt({ memory, records }: Table, entry: Entry): Uint8Array<ArrayBuffer> {
  const words = memory.words;
  const start = records.key(words, entry) + records.keyLength(words, entry);
  return memory.bytes.subarray(start, start + records.valueLength(words, entry));
}

/** The flags of a record: see RECORD. */
export function flagsOf({ memory, records }: Table, entry: Entry): number {
  return memory.bytes[entry + records.access]!;
}

/** Whether a record is a string with a tag. */
export function isTagged(store: Table, entry: Entry): boolean {
  return (flagsOf(store, entry) & (RECORD.tagged | RECORD.object)) === RECORD.tagged;
}

/**
 * The bytes of a string's record with its tag behind them, as frames carry them: valid until the
 * next write.
 */
export function bodyAt(store: Table, entry: Entry): Uint8Array<ArrayBuffer> {
  const value = valueAt(store, entry);
  if (!isTagged(store, entry)) return value;
  const start = value.byteOffset;
  return store.memory.bytes.subarray(start, start + value.length + TAG_BYTES);
}

/** A stamp for a write of this node. */
export function mintStamp({ kernel }: Table): Stamp {
  return stampFrom(BigInt.asUintN(64, kernel.hostMint()), kernel.hostNode());
}

/** The stamp at or below which everything of a database is gone. */
export function floorOf({ kernel }: Table, database: number): Stamp {
  const time = BigInt.asUintN(64, kernel.floorOf(database));
  return time === 0n ? OLDEST : stampFrom(time, kernel.floorNodeOf(database));
}
