// Table access for the commands that run in the host: one entry at a time, identified by key bytes
// in linear memory. Record addresses stay valid until the next hostWrite(), hostRemove(),
// hostRename() or resume().

import { isTooFarAhead } from "./ring/limits";
import { compactBlocks, TICK_STEP_BYTES } from "./table/block-compaction";
import { arenaMaintain, compact } from "./table/compaction";
import { keepsTombstones } from "./records/tombstones";
import { expiredUpTo, lastStamp, nodeIndex, observeStamp } from "./clock";
import { detach, freeDetached, hasDetached } from "./table/detached";
import { noteFloor } from "./disk/changes";
import {
  entriesCount,
  entryBuryMissing,
  entryChanged,
  entryExpire,
  entryFind,
  entryRemove,
  entrySetExpiry,
  entryWrite,
  foundSlot,
} from "./table/entries";
import { entryRename } from "./table/rename";
import { RING } from "./features";
import { random } from "./random";
import { FLAG_TOMBSTONE, recordExpiry, recordFlags } from "./records/record";
import { keyHash } from "./records/key-hash";
import { completeWrite } from "./table/states";
import { MARK_TOMBSTONE, slotMarks, slotRecord, tableFind } from "./table/table";
import { entryTouch } from "./table/accesses";
import { noteAllReady } from "./table/awaited";
import { observers, WAITS } from "./table/observers";
import { expireSome } from "./table/sweep";
import { isOver } from "./collections/last-expiry";
import { forgetSome, noteGoneMembers } from "./types/gone-members";
import { SWEEP_SLOTS, tableDraw, tableNext, tableSweep, tableSweepNext, tableWalk, walkCount } from "./table/table-walk";

/** Returns the live record of a key, or 0. With `touch`, the lookup counts as an access. */
export function hostFind(database: u32, key: u32, length: u32, touch: u32): u32 {
  const record = entryFind(database, keyHash(key, length), key, length);
  if (record != 0 && touch != 0) entryTouch(record);
  return record;
}

/**
 * Creates or overwrites an entry. See entryWrite(). `expiry` is in ms since the epoch, or 0 for
 * none. Returns the record, or 0 at the memory ceiling.
 */
export function hostWrite(
  database: u32,
  key: u32,
  length: u32,
  valueLength: u32,
  flags: u32,
  expiry: f64,
  slack: u32,
): u32 {
  return entryWrite(database, keyHash(key, length), key, length, valueLength, flags, <u64>expiry, slack);
}

/**
 * Deletes a key and returns true if it existed. If the table keeps tombstones, a missing key gets
 * one too.
 */
export function hostRemove(database: u32, key: u32, length: u32): bool {
  const hash = keyHash(key, length);
  if (entryFind(database, hash, key, length) == 0) {
    entryBuryMissing(database, hash, key, length);
    return false;
  }
  entryRemove(database, foundSlot);
  return true;
}

/**
 * Moves an entry to `toKey` in `toDatabase`, which must differ from the source. Returns 1 on
 * success, 0 if the key does not exist, or -1 at the memory ceiling.
 */
export function hostRename(database: u32, key: u32, length: u32, toDatabase: u32, toKey: u32, toLength: u32): i32 {
  if (entryFind(database, keyHash(key, length), key, length) == 0) return 0;
  const hash = keyHash(toKey, toLength);
  if (!entryRename(database, foundSlot, toDatabase, hash, toKey, toLength)) return -1;
  if (!RING) noteGoneMembers(entryFind(toDatabase, hash, toKey, toLength));
  return 1;
}

/**
 * Sets a key's expiry in ms since the epoch, or 0 for none. Returns 1 on success, 0 if the key does
 * not exist, or -1 at the memory ceiling.
 */
export function hostSetExpiry(database: u32, key: u32, length: u32, expiry: f64): i32 {
  if (entryFind(database, keyHash(key, length), key, length) == 0) return 0;
  return entrySetExpiry(database, foundSlot, <u64>expiry) || RING ? 1 : -1;
}

/** Returns the hash of a key, as awaitHash() expects it. */
export function hashOfKey(key: u32, length: u32): u32 {
  return keyHash(key, length);
}

/** Notes that the host has changed a record's value in place. */
export function hostChanged(record: u32): void {
  entryChanged(record);
}

/** Returns the record of a key, even if it is a tombstone or has expired. Returns 0 if there is none. */
export function hostPeek(database: u32, key: u32, length: u32): u32 {
  const slot = tableFind(database, keyHash(key, length), key, length);
  return slot == 0 ? 0 : slotRecord(slot);
}

/** Advances the clock past another node's stamp. Returns false if the stamp is too far ahead. */
export function hostObserve(stamp: u64): bool {
  if (isTooFarAhead(stamp)) return false;
  observeStamp(stamp);
  return true;
}

/** Returns the index of this node in stamps. */
export function hostNode(): u32 {
  return nodeIndex;
}

/**
 * Runs one step of a database scan in hash order, covering 16 home slots. Writes the records of
 * live entries to `out`, which must have space for 8,192. Returns the next cursor, or 0 at the end.
 * walkedCount() returns the number of records.
 */
export function hostWalk(database: u32, cursor: u32, out: u32): u32 {
  const next = tableWalk(database, cursor, out);
  live = 0;
  for (let i: u32 = 0; i < walkCount; i++) {
    const record = load<u32>(out + (i << 2));
    if (recordFlags(record) & FLAG_TOMBSTONE) continue;
    const expiry = recordExpiry(record);
    if ((expiry != 0 && expiry <= expiredUpTo) || isOver(record, expiredUpTo)) continue;
    store<u32>(out + (live << 2), record);
    live++;
  }
  return next;
}

let live: u32 = 0;

/** Returns the number of records that the last hostWalk() wrote. */
export function walkedCount(): u32 {
  return live;
}

/**
 * Returns a uniformly random live record, or 0 if there is none. If `tries` draws hit only empty
 * slots, returns the first record after a random position.
 */
export function hostRandom(database: u32, tries: u32): u32 {
  if (entriesCount(database) == 0) return 0;
  for (let i: u32 = 0; i < tries; i++) {
    const slot = tableDraw(database, random());
    if (slot == 0 || slotMarks(slot) & MARK_TOMBSTONE) continue;
    if (!entryExpire(database, slot)) return slotRecord(slot);
  }
  while (true) {
    const slot = tableNext(database, <u32>random(), MARK_TOMBSTONE, 0);
    if (slot == 0) return 0;
    const count = entriesCount(database);
    if (!entryExpire(database, slot)) return slotRecord(slot);
    // Expired entries that stay in the table could be drawn for ever.
    if (entriesCount(database) == count) return firstVisible(database);
  }
}

/** Returns the first record of a database that has not expired, or 0. */
function firstVisible(database: u32): u32 {
  let hash: u32 = 0;
  do {
    const first = tableSweep(database, hash);
    for (let slot = first; slot < first + (SWEEP_SLOTS << 3); slot += 8) {
      const record = slotRecord(slot);
      if (record == 0 || slotMarks(slot) & MARK_TOMBSTONE) continue;
      if (recordExpiry(record) - 1 >= expiredUpTo && !isOver(record, expiredUpTo)) return record;
    }
    hash = tableSweepNext(database, hash);
  } while (hash != 0);
  return 0;
}

export function hostCount(database: u32): u32 {
  return entriesCount(database);
}

/** Removes every entry of a database, including tombstones. */
export function hostFlush(database: u32): void {
  // No entry is newer than the last stamp. In a table with tombstones, setFloor() is called
  // afterwards.
  if (!keepsTombstones()) noteFloor(database, lastStamp, 0xffff);
  if (RING) completeWrite();
  if (observers & WAITS) noteAllReady();
  detach(database);
}

/** Frees a few thousand flushed entries. Returns true if work remains. */
export function hostFree(): bool {
  if (!RING && forgetSome()) return true;
  return freeDetached() && hasDetached();
}

/** Compacts in proportion to the recent writes. Called after a command of the host. */
export function hostMaintain(): void {
  arenaMaintain();
}

/**
 * Does background work while idle: checks `slots` slots for expired entries, frees a few thousand
 * flushed entries, and compacts up to `bytes` of records and some blocks. Returns the number of
 * expired entries.
 */
export function tick(slots: u32, bytes: u32): u32 {
  freeDetached();
  const expired = expireSome(slots);
  compact(bytes);
  compactBlocks(TICK_STEP_BYTES);
  return expired;
}
