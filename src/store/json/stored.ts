// JSON documents in the table. A document is valid, compact UTF-8 text in a single element, so on a
// ring the last write to any part of it wins as a whole.

import { LOG_VERSION } from "../../base/log-version.ts";
import type { Database, Entry, Key } from "../database.ts";
import { findOfType, ModuleValue, unnamedElement } from "../types/module-value.ts";
import { JSON_TYPE } from "./type.ts";

/** The metadata that the rows of all JSON commands share. */
export const JSON_FACTS = {
  group: "json",
  logVersion: LOG_VERSION.jsonAndSearch,
  ring: { format: "jsonAndSearch" },
} as const;

const NO_NAME = new Uint8Array(0);

/**
 * Returns the document at a key, or undefined if the key does not exist. The result is a view of
 * linear memory, valid until the next write or allocation there. Throws WRONGTYPE.
 */
export function readJson(database: Database, key: Key): Uint8Array | undefined {
  const entry = findOfType(database, key, JSON_TYPE);
  return entry === 0 ? undefined : unnamedElement(database, entry);
}

/** Stores a valid, compact document, and preserves the expiry. Throws WRONGTYPE or OutOfMemory. */
export function writeJson(database: Database, key: Key, text: Uint8Array): void {
  new ModuleValue(database, key, JSON_TYPE).set(NO_NAME, text);
}

/** Returns true if an entry, which may be 0, is a JSON document. */
const isJson = (database: Database, entry: Entry): boolean =>
  entry !== 0 && database.valueType(entry) === JSON_TYPE;

/** Like readJson(), for an entry. Returns undefined for any other type, and counts no access. */
export const jsonAt = (database: Database, entry: Entry): Uint8Array | undefined =>
  isJson(database, entry) ? unnamedElement(database, entry) : undefined;
