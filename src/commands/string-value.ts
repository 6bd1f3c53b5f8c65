// Reads and writes string values for the string and bitmap commands.

import { latin1, writeLatin1 } from "../base/latin1.ts";
import { type Call, CommandError, wrongType } from "../store/command.ts";
import type { Database, Entry } from "../store/database.ts";

/**
 * Returns the entry of the key in argument `index`, or 0 if the key does not exist. Throws
 * WRONGTYPE if the value is not a string.
 */
export function findString(call: Pick<Call, "database" | "key">, index: number): Entry {
  const entry = call.database.find(call.key(index));
  if (entry !== 0 && call.database.isObject(entry)) throw wrongType();
  return entry;
}

/**
 * Returns a view of a string's bytes that is valid until the next write. The view is empty for
 * entry 0.
 */
export function bytesOf(database: Database, entry: Entry): Uint8Array {
  return entry === 0 ? NOTHING : database.value(entry);
}

/**
 * Returns a value as text with one character per byte, or undefined if it is longer than `most`
 * bytes.
 */
export function shortText(database: Database, entry: Entry, most: number): string | undefined {
  if (database.length(entry) > most) return undefined;
  return latin1(database.store.memory.bytes, database.valuePointer(entry), database.length(entry));
}

/** Stores argument `value` at the key in argument `key`, replacing a value of any type. */
export function writeArgument(call: Call, key: number, value: number, expiry = 0): void {
  const { args, database } = call;
  database.writeFrom(call.key(key), args.pointer(value), args.size(value), expiry);
}

/** Stores text with one character per byte at the key in argument `key`. */
export function writeText(call: Call, key: number, text: string, expiry: number): void {
  writeLatin1(call.database.write(call.key(key), text.length, expiry), 0, text);
}

/** Throws if a string of this length would exceed proto-max-bulk-len. */
export function requireLength(call: Call, length: number): void {
  if (length <= call.store.maxBulkBytes) return;
  throw new CommandError("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
}

const NOTHING = new Uint8Array(0);
