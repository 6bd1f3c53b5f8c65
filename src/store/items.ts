/**
 * Implements memcached operations (see doc/protocol.txt in memcached) on the embedded store. An
 * item is a string in database 0 with 32 bits of flags (its tag) and a version (the stamp of its
 * last write). Keys of other types are not items: reads do not find them, and "set" and "replace"
 * overwrite them.
 */
import { fromLatin1, latin1 } from "../base/latin1.ts";
import type { Database, Entry, Key } from "./database.ts";
import type { EmbeddedStore } from "./embedded-store.ts";
import { expiryTime, NEAR_MS, storedExpiry } from "./far-expiry.ts";

export type StoreMode = "set" | "add" | "replace" | "append" | "prepend";

/**
 * An operation on one item.
 *
 * `exptime` is in seconds, as in the protocol: 0 means never, up to 30 days is relative to now, a
 * larger value is a Unix time, and a negative value expires the item immediately. If `cas` is set,
 * the operation runs only if the item has that version.
 */
export type ItemOperation =
  | { readonly do: "read" }
  /** Changes the item's expiry and reads the item. */
  | { readonly do: "touch"; readonly exptime: number }
  | {
      readonly do: "store";
      readonly mode: StoreMode;
      readonly flags: number;
      readonly exptime: number;
      readonly value: Uint8Array;
      readonly cas?: bigint | undefined;
      /** For "append" and "prepend": creates a missing item with this exptime. */
      readonly vivify?: number | undefined;
    }
  /** Increments or decrements an unsigned 64-bit number stored in decimal. */
  | {
      readonly do: "count";
      readonly down: boolean;
      readonly delta: bigint;
      readonly cas?: bigint | undefined;
      readonly exptime?: number | undefined;
      /** The value and exptime with which a missing item is created. */
      readonly vivify?: { readonly initial: bigint; readonly exptime: number } | undefined;
    }
  | { readonly do: "delete"; readonly cas?: bigint | undefined };

export interface Item {
  readonly flags: number;
  /** The version. Items with equal versions are equal. */
  readonly cas: bigint;
  /** The expiry in ms since the epoch, or 0 for never. */
  readonly expiry: number;
  /** The seconds since the previous read or write. */
  readonly idleSeconds: number;
  /** The value. For an item in the table, this is a view that is valid until the next write. */
  readonly value: Uint8Array;
}

/**
 * The result of an operation:
 *
 * - "done": the operation succeeded.
 * - "exists": the item has a different version.
 * - "refused": "add" found an item, or "replace", "append" or "prepend" found none.
 * - "tooLarge": the value would exceed the size limit.
 */
export type ItemStatus = "done" | "exists" | "missing" | "refused" | "notANumber" | "tooLarge";

export interface ItemOutcome {
  readonly status: ItemStatus;
  /** The item after the operation. Undefined if there is no item or nothing was done. */
  readonly item?: Item | undefined;
}

/** Returns the bytes of free memory that an operation needs. */
export function bytesNeeded(operation: ItemOperation): number {
  switch (operation.do) {
    case "store":
      return operation.value.length + RECORD_BYTES;
    case "count":
      return RECORD_BYTES;
    default:
      return 0;
  }
}

/**
 * Runs an operation. The caller must have freed bytesNeeded() bytes. Throws OutOfMemory without
 * changing anything.
 */
export function runItem(
  store: EmbeddedStore,
  database: Database,
  key: Key,
  operation: ItemOperation,
): ItemOutcome {
  switch (operation.do) {
    case "read":
      return read(database, key);
    case "touch":
      return touch(store, database, key, operation.exptime);
    case "store":
      return storeItem(store, database, key, operation);
    case "count":
      return count(store, database, key, operation);
    case "delete":
      return remove(database, key, operation.cas);
  }
}

/**
 * Converts an exptime to an expiry in ms since the epoch: 0 for never, and 1 if it has already
 * passed. `now` is in ms since the epoch.
 */
export function expiryOfExptime(exptime: number, now: number): number {
  if (exptime === 0) return 0;
  if (exptime < 0) return EXPIRED;
  const expiry = exptime * 1000 + (exptime <= MAX_RELATIVE_SECONDS ? now : 0);
  return expiry <= now ? EXPIRED : Math.min(expiry, MAX_EXPIRY_MS);
}

/**
 * Parses a 64-bit number as memcached does, or returns undefined. White space and a sign can precede
 * the digits, and the text after further white space is ignored.
 */
export function integerOf(text: string): bigint | undefined {
  const match = /^[\t-\r ]*([+-]?)0*(\d{1,20})(?:$|[\0\t-\r ])/.exec(text);
  if (match === null || BigInt(match[2]!) > MAX_NUMBER) return undefined;
  return BigInt(match[1]! + match[2]!);
}

/** Like integerOf(), but also returns undefined for a negative number. */
export function unsignedOf(text: string): bigint | undefined {
  const number = integerOf(text);
  return number !== undefined && number >= 0n ? number : undefined;
}

/** Returns the result of an increment, which wraps around, or of a decrement, which stops at 0. */
export function counted(number: bigint, { down, delta }: { down: boolean; delta: bigint }): bigint {
  return down ? (delta > number ? 0n : number - delta) : (number + delta) & MAX_NUMBER;
}

/** The largest exptime that is relative to now: 30 days. */
const MAX_RELATIVE_SECONDS = 60 * 60 * 24 * 30;
const MAX_EXPIRY_MS = 2 ** 48 - 1;
const EXPIRED = 1;
/**
 * The bytes that a write needs in addition to its value: the record header, the key and the tag.
 */
const RECORD_BYTES = 320;
const MAX_NUMBER = 0xffff_ffff_ffff_ffffn;
/** The number of digits in the largest number. */
const MAX_DIGITS = 20;

function read(database: Database, key: Key): ItemOutcome {
  const entry = database.peek(key);
  if (entry === 0 || database.isObject(entry)) return MISSING;
  const idleSeconds = database.idleSeconds(entry);
  database.find(key);
  return { status: "done", item: itemOf(database, entry, idleSeconds) };
}

function touch(store: EmbeddedStore, database: Database, key: Key, exptime: number): ItemOutcome {
  const entry = database.find(key);
  if (entry === 0 || database.isObject(entry)) return MISSING;
  const expiry = storedExptime(exptime, store.now);
  if (expiry === EXPIRED) {
    const item = itemOf(database, entry, 0);
    const last = { ...item, value: item.value.slice() };
    database.remove(key);
    return { status: "done", item: last };
  }
  database.setExpiry(key, expiry);
  return { status: "done", item: itemOf(database, database.peek(key), 0) };
}

function storeItem(
  store: EmbeddedStore,
  database: Database,
  key: Key,
  operation: Extract<ItemOperation, { do: "store" }>,
): ItemOutcome {
  const { mode, value, cas } = operation;
  const entry = database.find(key);
  if (entry !== 0 && mode === "add") return REFUSED;
  if (entry !== 0 && cas !== undefined && database.stamp(entry) !== cas) {
    return { status: "exists" };
  }
  if (mode === "append" || mode === "prepend") {
    if (entry !== 0) return extend(store, database, key, entry, operation);
    if (operation.vivify === undefined) return REFUSED;
  }
  if (entry === 0 && mode === "replace") return REFUSED;
  if (entry === 0 && mode === "set" && cas !== undefined) return MISSING;
  if (value.length > store.maxBulkBytes) {
    // Remove the old value, so that no reader mistakes it for the value that the client tried to
    // set.
    if (entry !== 0 && mode === "set" && cas === undefined) database.remove(key);
    return { status: "tooLarge" };
  }
  const exptime = operation.vivify ?? operation.exptime;
  return write(store, database, key, value, operation.flags, storedExptime(exptime, store.now));
}

/** Appends or prepends to an item, preserving its flags and expiry. */
function extend(
  store: EmbeddedStore,
  database: Database,
  key: Key,
  entry: Entry,
  { mode, value }: Extract<ItemOperation, { do: "store" }>,
): ItemOutcome {
  if (database.isObject(entry)) return REFUSED;
  const old = database.value(entry).slice();
  const length = old.length + value.length;
  if (length > store.maxBulkBytes) return { status: "tooLarge" };
  const [expiry, tag] = [database.expiry(entry), database.tag(entry)];
  // The old value is replaced, so only the added bytes need free memory.
  if (!store.makeRoom(value.length + RECORD_BYTES)) throw store.outOfMemory();
  const written = database.write(key, length, expiry, true, tag);
  written.set(old, mode === "append" ? 0 : value.length);
  written.set(value, mode === "append" ? old.length : 0);
  return { status: "done", item: itemOf(database, database.peek(key), 0) };
}

function count(
  store: EmbeddedStore,
  database: Database,
  key: Key,
  operation: Extract<ItemOperation, { do: "count" }>,
): ItemOutcome {
  const { cas, exptime, vivify } = operation;
  const entry = database.find(key);
  if (entry === 0) {
    if (vivify === undefined) return MISSING;
    const expiry = storedExptime(vivify.exptime, store.now);
    return write(store, database, key, fromLatin1(String(vivify.initial)), 0, expiry);
  }
  if (cas !== undefined && database.stamp(entry) !== cas) return { status: "exists" };
  const number = database.isObject(entry) ? undefined : numberOf(database, entry);
  if (number === undefined) return { status: "notANumber" };
  const next = counted(number, operation);
  const expiry = exptime === undefined ? database.expiry(entry) : storedExptime(exptime, store.now);
  return write(store, database, key, fromLatin1(String(next)), database.tag(entry), expiry);
}

/**
 * Parses a value as a number, or returns undefined. Trailing spaces are allowed, because memcached
 * leaves them when it decrements.
 */
function numberOf(database: Database, entry: Entry): bigint | undefined {
  const length = database.length(entry);
  if (length === 0 || length > MAX_DIGITS + 1) return undefined;
  const match = /^(\d{1,20}) *$/.exec(latin1(database.value(entry), 0, length));
  if (match === null) return undefined;
  const number = BigInt(match[1]!);
  return number > MAX_NUMBER ? undefined : number;
}

function remove(database: Database, key: Key, cas: bigint | undefined): ItemOutcome {
  const entry = database.peek(key);
  if (entry === 0) return MISSING;
  if (cas !== undefined && database.stamp(entry) !== cas) return { status: "exists" };
  database.remove(key);
  return { status: "done" };
}

/** Replaces an item. Writing an item that has already expired removes the key. */
function write(
  store: EmbeddedStore,
  database: Database,
  key: Key,
  value: Uint8Array,
  flags: number,
  expiry: number,
): ItemOutcome {
  if (expiry === EXPIRED) {
    if (database.peek(key) !== 0 || store.replicated) database.remove(key);
    return { status: "done", item: { flags, cas: 0n, expiry, idleSeconds: 0, value } };
  }
  database.write(key, value.length, expiry, false, flags).set(value);
  return { status: "done", item: itemOf(database, database.peek(key), 0) };
}

function itemOf(database: Database, entry: Entry, idleSeconds: number): Item {
  return {
    flags: database.tag(entry),
    cas: database.stamp(entry),
    expiry: itemExpiry(database.expiry(entry)),
    idleSeconds,
    value: database.value(entry),
  };
}

const MISSING: ItemOutcome = { status: "missing" };
const REFUSED: ItemOutcome = { status: "refused" };

/** Converts the stored expiry of an entry to ms since the epoch. */
function itemExpiry(stored: number): number {
  return stored < NEAR_MS ? stored : Math.min(Number(expiryTime(stored)), Number.MAX_SAFE_INTEGER);
}

/** Converts an exptime to the form in which an entry stores its expiry. */
function storedExptime(exptime: number, now: number): number {
  const expiry = expiryOfExptime(exptime, now);
  return expiry < NEAR_MS ? expiry : storedExpiry(BigInt(expiry));
}
