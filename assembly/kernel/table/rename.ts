// Moves an entry to another key.

import { isLargeAt } from "../collections/shape";
import { noteWhole } from "../disk/changes";
import { RING } from "../features";
import {
  FLAG_OBJECT,
  FLAG_RAW,
  FLAG_TAGGED,
  recordBodyLength,
  recordExpiry,
  recordFlags,
  recordHash,
  recordKey,
  recordKeyLength,
  recordObjectDigest,
  recordSetFlags,
  recordSetValueLength,
  recordValue,
  recordValueLength,
} from "../records/record";
import { keepsTombstones } from "../records/tombstones";
import { noteReady } from "./awaited";
import { recordDigestWith } from "./digests";
import { entryRemove, entryWrite, forgetStamp } from "./entries";
import { markFields } from "./expired-fields";
import { observers, WAITS } from "./observers";
import { slotRecord, tableFind } from "./table";

/**
 * Moves the live entry in a slot to another key, perhaps of another database, with its value and
 * expiry and a new stamp; what was there is gone. False at the ceiling, with nothing changed.
 */
export function entryRename(database: u32, slot: u32, toDatabase: u32, hash: u32, key: u32, length: u32): bool {
  const from = slotRecord(slot);
  const flags = recordFlags(from) & (FLAG_OBJECT | FLAG_RAW | FLAG_TAGGED);
  const valueLength = recordValueLength(from);
  const to = entryWrite(toDatabase, hash, key, length, valueLength, flags, recordExpiry(from), 0);
  if (to == 0) return false;
  if (RING && flags & FLAG_OBJECT) {
    store<f64>(recordValue(to), load<f64>(recordValue(from)));
    recordDigestWith(to, recordObjectDigest(from));
    if (keepsTombstones()) forgetStamp(from);
  } else {
    memory.copy(recordValue(to), recordValue(from), recordBodyLength(from));
    if (!RING && isLargeAt(to)) {
      noteWhole(to);
      markFields(to);
    }
  }
  if (!RING && observers & WAITS) noteReady(database, recordHash(from));
  // The object has moved: the entry that is removed has none, so that the host does not let go of
  // it.
  recordSetFlags(from, recordFlags(from) & ~FLAG_OBJECT);
  if (RING) recordSetValueLength(from, 0);
  entryRemove(database, tableFind(database, recordHash(from), recordKey(from), recordKeyLength(from)));
  return true;
}
