// The journal of a ring member: the keys and elements that have changed. It holds only their names.
// merge/effects.ts looks up their final state and encodes it for other replicas and for the disk.
//
//   entry   0 u8 type   1 u8 database   2 u8 flags   4 u32 length   8 u32 hash of the key   12 key or name
//
// The names of elements follow the entry of their key.

import { bufferClear, bufferInit, bufferLength, bufferStart, bufferTake } from "../memory/buffer";
import { copyCalled, sameBytes } from "../memory/bytes";
import { recordDatabase, recordHash, recordKey, recordKeyLength, recordSetJournaled, recordSize } from "./record";

export const ENTRY_KEY: u32 = 0;
/** The floor of a database was raised. */
export const ENTRY_FLOOR: u32 = 1;
/** A key whose database has been flushed since, or whose writes have been undone. */
export const ENTRY_FLUSHED: u32 = 2;
/** An element whose tombstone needs no update. */
export const ENTRY_NAME: u32 = 3;
/** An element that a command has written, or removed. completeWrite() updates its tombstone. */
export const ENTRY_PUT: u32 = 4;
export const ENTRY_GONE: u32 = 5;
/** The bits that an item has set in a Bloom filter (types/filters/patches.ts). */
export const ENTRY_PATCH: u32 = 6;

/** Flags of a key: all its elements must be sent; clients may see a difference. */
export const KEY_WHOLE: u32 = 1;
export const KEY_VISIBLE: u32 = 2;

const HEADER_BYTES: u32 = 12;
const NONE: u32 = u32.MAX_VALUE;

const journal: u32 = <u32>memory.data(12, 4);

/** The offsets of the last key and of the last entry. */
export let lastKeyOffset: u32 = NONE;
let lastOffset: u32 = NONE;

/** True while the host collects effects. Every write is journaled then, not only merging ones. */
export let effectsOn: bool = false;

/** True while every write is journaled and nothing is encoded: for effects, or for an undo log. */
export let isJournalHeld: bool = false;

/** True if a change could not be recorded because there was no memory. */
export let hasLostEntry: bool = false;

/** At least the size of the values that were written since the journal was cleared. */
export let journaledBytes: u64 = 0;

export function noteJournaled(bytes: u32): void {
  journaledBytes += bytes;
}

export function journalInit(): void {
  bufferInit(journal);
  journalClear();
  setEffects(false);
}

export function setEffects(enabled: bool): void {
  effectsOn = enabled;
  isJournalHeld = enabled;
  hasLostEntry = false;
}

/** Holds or releases the journal for an undo log. It stays held while effects are collected. */
export function holdJournal(held: bool): void {
  isJournalHeld = held || effectsOn;
}

/** Makes the next change start a new entry, even if it has the same key as the last one. */
export function journalSeal(): void {
  lastKeyOffset = NONE;
}

/** Cancels the entry of a key, and with it the names that follow. */
export function cancelEntry(entry: u32): void {
  store<u8>(entry, <u8>ENTRY_FLUSHED);
}

export function noteLostEntry(): void {
  hasLostEntry = true;
}

export function journalClear(): void {
  bufferClear(journal);
  journaledBytes = 0;
  lastKeyOffset = NONE;
  lastOffset = NONE;
}

export function journalStart(): u32 {
  return bufferStart(journal);
}

export function journalLength(): u32 {
  return bufferLength(journal);
}

export function entryType(entry: u32): u32 {
  return load<u8>(entry);
}

export function entryDatabase(entry: u32): u32 {
  return load<u8>(entry, 1);
}

export function entryFlags(entry: u32): u32 {
  return load<u8>(entry, 2);
}

export function entryHash(entry: u32): u32 {
  return load<u32>(entry, 8);
}

export function entryName(entry: u32): u32 {
  return entry + HEADER_BYTES;
}

export function entryNameLength(entry: u32): u32 {
  return load<u32>(entry, 4);
}

export function nextEntry(entry: u32): u32 {
  return entryName(entry) + entryNameLength(entry);
}

function append(head: u32, hash: u32, name: u32, length: u32): bool {
  const offset = journalLength();
  const entry = bufferTake(journal, HEADER_BYTES + length);
  if (entry == 0) {
    noteLostEntry();
    return false;
  }
  store<u32>(entry, head);
  store<u32>(entry, length, 4);
  store<u32>(entry, hash, 8);
  copyCalled(entryName(entry), name, length);
  lastOffset = offset;
  return true;
}

function hasName(entry: u32, name: u32, length: u32): bool {
  return entryNameLength(entry) == length && sameBytes(entryName(entry), name, length);
}

/** Records that a key has changed. Returns false if there is no memory. */
export function journalKey(record: u32, flags: u32): bool {
  const key = recordKey(record);
  const length = recordKeyLength(record);
  const head = ENTRY_KEY | (recordDatabase(record) << 8);
  const last = journalStart() + lastKeyOffset;
  if (lastKeyOffset == NONE || <u32>load<u16>(last) != head || !hasName(last, key, length)) {
    lastKeyOffset = append(head, recordHash(record), key, length) ? lastOffset : NONE;
    if (lastKeyOffset == NONE) return false;
  }
  const entry = journalStart() + lastKeyOffset;
  store<u8>(entry, <u8>(entryFlags(entry) | flags), 2);
  recordSetJournaled(record, true);
  // The size of a whole collection is not known here.
  noteJournaled(flags & KEY_WHOLE ? u32.MAX_VALUE : recordSize(record));
  return true;
}

/** Records that an element of the last key has changed. */
export function journalElement(type: u32, name: u32, length: u32): void {
  if (lastKeyOffset == NONE) return;
  const last = journalStart() + lastOffset;
  // A command replaces an element by removing it first. That needs no tombstone.
  if (type == ENTRY_PUT && entryType(last) == ENTRY_GONE && hasName(last, name, length)) store<u8>(last, <u8>ENTRY_PUT);
  else append(type, 0, name, length);
}

/** Records that a database was flushed, which supersedes its earlier entries. */
export function journalFloor(database: u32): void {
  const end = journalStart() + journalLength();
  for (let entry = journalStart(); entry < end; entry = nextEntry(entry)) {
    if (entryType(entry) <= ENTRY_FLOOR && entryDatabase(entry) == database) cancelEntry(entry);
  }
  append(ENTRY_FLOOR | (database << 8), 0, 0, 0);
  lastKeyOffset = NONE;
}
