// Moves an entry to another key.

import { FILTER } from "../../generated/filters";
import { countsFrequency } from "../clock";
import { copyTree } from "../collections/copy-tree";
import { forgetReaders, hasReader } from "../collections/readers";
import { FILTER_TOKEN_AT, freeTree, isLargeAt, kindOf, MARK_AT, TREE_AT } from "../collections/shape";
import { counterTag } from "../counters/record";
import { noteWhole } from "../disk/changes";
import { RING } from "../features";
import {
  FLAG_OBJECT,
  FLAG_RAW,
  FLAG_TAGGED,
  recordAccess,
  recordBodyLength,
  recordExpiry,
  recordFlags,
  recordHash,
  recordKey,
  recordKeyLength,
  recordSetAccess,
  recordSetFlags,
  recordValue,
  recordValueLength,
} from "../records/record";
import { noteReady } from "./awaited";
import { entryRemove, entryWrite } from "./entries";
import { markFields } from "./expired-fields";
import { observers, WAITS } from "./observers";
import { stateAdopt, stateWrite } from "./states";
import { recountFields, slotRecord, tableFind } from "./table";
import { freeTombstonesOf } from "./written";
import { saveRenamed, undoOn } from "./undo-log";

/**
 * Moves the live entry in a slot to another key, possibly in another database, and replaces that
 * key's value. The entry keeps its value and expiry, and gets a new stamp. Returns false, with
 * nothing changed, at the memory ceiling.
 */
export function entryRename(database: u32, slot: u32, toDatabase: u32, hash: u32, key: u32, length: u32): bool {
  const from = slotRecord(slot);
  const tag = counterTag(from);
  const flags = (recordFlags(from) & (FLAG_OBJECT | FLAG_RAW | FLAG_TAGGED)) | (tag != 0 ? FLAG_TAGGED : 0);
  const isCollection = (flags & FLAG_OBJECT) != 0;
  const valueLength = recordValueLength(from);
  const to =
    RING && isCollection
      ? stateWrite(toDatabase, hash, key, length, valueLength)
      : entryWrite(toDatabase, hash, key, length, valueLength, flags, recordExpiry(from), 0);
  if (to == 0) return false;
  if (RING && undoOn && isCollection) saveRenamed(from);
  if (countsFrequency()) recordSetAccess(to, recordAccess(from), recordFlags(to));
  memory.copy(recordValue(to), recordValue(from), recordBodyLength(from));
  if (RING) {
    if (tag != 0) store<u32>(recordValue(to) + valueLength, tag);
    if (isCollection) {
      if (isLargeAt(to)) separateFromReaders(to);
      stateAdopt(toDatabase, to, recordExpiry(from));
      freeTombstonesOf(from);
      recountFields(database, from, 0);
    }
  } else if (isLargeAt(to)) {
    noteWhole(to);
    markFields(to);
  }
  if (observers & WAITS) noteReady(database, recordHash(from));
  // The collection belongs to the new record now, so removing the old one must not free it.
  recordSetFlags(from, recordFlags(from) & ~FLAG_OBJECT);
  entryRemove(database, tableFind(database, recordHash(from), recordKey(from), recordKeyLength(from)));
  return true;
}

/**
 * Gives a large collection its own copy of the elements that a reader may hold, because stateAdopt()
 * changes their stamps in place. Without memory for the copy, the readers start again.
 */
function separateFromReaders(record: u32): void {
  const root = recordValue(record);
  const mark = load<u32>(root, MARK_AT);
  if (!hasReader(mark)) return;
  const copy = copyTree(root + TREE_AT);
  if (copy == 0) {
    forgetReaders();
    return;
  }
  freeTree(root + TREE_AT, mark);
  store<u32>(root, copy, TREE_AT);
  if (kindOf(record) == FILTER.kind) store<u32>(root, 0, FILTER_TOKEN_AT);
}
