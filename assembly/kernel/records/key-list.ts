// Lists of keys in a buffer of memory/buffer.ts. src/store/listed-keys.ts reads them in the host.

import { LISTED_KEY_AT } from "../../generated/table";
import { bufferLength, bufferTake, bufferTruncate } from "../memory/buffer";
import { copyCalled } from "../memory/bytes";
import { recordDatabase, recordKey, recordKeyLength } from "./record";

/** Appends a key. Returns false if there is no memory. */
export function listKey(list: u32, database: u32, key: u32, length: u32): bool {
  const entry = bufferTake(list, LISTED_KEY_AT.key + length);
  if (entry == 0) return false;
  store<u32>(entry, database, LISTED_KEY_AT.database);
  store<u32>(entry, length, LISTED_KEY_AT.keyLength);
  copyCalled(entry + LISTED_KEY_AT.key, key, length);
  return true;
}

/** Appends the key of a record, unless the list would reach `maxBytes`. */
export function listRecord(list: u32, record: u32, maxBytes: u32): void {
  const length = recordKeyLength(record);
  if (<u64>bufferLength(list) + LISTED_KEY_AT.key + length >= maxBytes) return;
  listKey(list, recordDatabase(record), recordKey(record), length);
}

/** Empties a list, and returns its former length. The entries stay readable until the next append. */
export function takeList(list: u32): u32 {
  const length = bufferLength(list);
  bufferTruncate(list, 0);
  return length;
}
