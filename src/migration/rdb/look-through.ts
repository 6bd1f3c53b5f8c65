// Reads and checks a whole RDB file before anything is imported, and notes what the target needs.

import { RdbError } from "../../rdb/rdb-error.ts";
import type { RdbInput } from "../../rdb/rdb-input.ts";
import { readFile } from "../../rdb/read-file.ts";
import { readStream } from "../../rdb/read-stream.ts";
import { readElements } from "../../rdb/read-value.ts";
import type { SearchCommand } from "../../rdb/search-commands.ts";
import type { Progress } from "../progress.ts";
import { TimeSlice } from "../time-slice.ts";
import { hasPassed, type KeyPart } from "./commands-of.ts";
import type { ReadableFile } from "./files.ts";

/** What an import requires of a database: the name of a type, or "expiring field". */
type Feature = string;

export interface RdbContents {
  keys: number;
  /** Number of expired keys, which are not imported. */
  expired: number;
  /** For each database with keys, the features that it needs, each with a key that needs it. */
  readonly databases: Map<number, Map<Feature, Uint8Array>>;
  /** The encodings (TYPE) of the streams. */
  readonly streamTypes: Set<number>;
  /** The number of keys of each module. A module with only auxiliary data has 0. */
  readonly modules: Map<string, number>;
  /** The code of each function library. */
  readonly functions: Uint8Array[];
  readonly searchCommands: SearchCommand[];
  /** An upper bound of the memory that the data takes in a node, in bytes. */
  mostBytes: number;
  /** The longest argument of any command that imports a key. */
  longest: { readonly key: Uint8Array; readonly bytes: number };
  /** Whether the server wrote the file as the preamble or the base of an append-only file. */
  isOfAof: boolean;
}

/** An RDB file that has been checked from start to end. */
export interface CheckedFile {
  readonly file: ReadableFile;
  readonly contents: RdbContents;
  /** The time at which keys count as expired, in ms since the epoch. */
  readonly now: number;
}

// Upper bounds of the memory that a node needs. Tree nodes may be half empty, and a sorted set
// stores each name twice.
const MOST_COLLECTION_BYTES = 4096;
const MOST_ELEMENT_BYTES = 256;
const MOST_BYTES_PER_BYTE = 6;
/** The type byte, the version and the checksum around a value in a RESTORE payload. */
const PAYLOAD_FRAME_BYTES = 11;

/**
 * Validates and summarizes the input up to the end of the RDB data. `now` is in ms since the epoch.
 * Rejects with RdbError.
 */
export async function lookThrough(
  input: RdbInput,
  now: number,
  progress: Progress,
): Promise<RdbContents> {
  const slice = new TimeSlice();
  const contents: RdbContents = {
    keys: 0,
    expired: 0,
    databases: new Map(),
    streamTypes: new Set(),
    modules: new Map(),
    functions: [],
    searchCommands: [],
    mostBytes: 0,
    longest: { key: new Uint8Array(0), bytes: 0 },
    isOfAof: false,
  };
  const parts = readFile(input);
  let next = parts.next();
  for (; next.done !== true; next = parts.next()) {
    const part = next.value;
    if (slice.isOver) await slice.next();
    progress.count("checking the file", input.position, input.position + input.left, "bytes");
    if (part.is === "key") addKey(contents, part, await sizeOfValue(input, part, now, slice), now);
    else if (part.is === "functions") contents.functions.push(part.code.slice());
    else if (part.is === "search") contents.searchCommands.push(part.command);
    else {
      const count = contents.modules.get(part.module) ?? 0;
      contents.modules.set(part.module, count + (part.is === "key of a module" ? 1 : 0));
    }
  }
  contents.isOfAof = next.value.isOfAof;
  return contents;
}

/**
 * Builds the error for a file with module keys. `which` names the modules, as in "of MBbloom--".
 */
export const moduleKeysRefusal = (which: string): RdbError =>
  new RdbError(
    "RDB_DOES_NOT_FIT",
    `it has keys of modules (${which}), which nodes do not have: remove them on the server, and save again`,
  );

interface ValueSize {
  elements: number;
  bytes: number;
  /** The longest part that is sent as one argument. */
  longest: number;
  hasExpiringFields: boolean;
}

function addKey(contents: RdbContents, part: KeyPart, size: ValueSize, now: number): void {
  const { database, key, kind } = part;
  if (hasPassed(part.expiry, now) || size.elements === 0) {
    contents.expired++;
    return;
  }
  contents.keys++;
  const features = contents.databases.get(database) ?? new Map<Feature, Uint8Array>();
  contents.databases.set(database, features);
  const typeName = kind === "module" ? part.contents.type.name : kind;
  if (!features.has(typeName)) features.set(typeName, key.slice());
  if (size.hasExpiringFields) features.set("expiring field", key.slice());
  if (kind === "stream") contents.streamTypes.add(part.type);
  contents.mostBytes +=
    (kind === "string" ? 0 : MOST_COLLECTION_BYTES) +
    size.elements * MOST_ELEMENT_BYTES +
    (key.length + size.bytes) * MOST_BYTES_PER_BYTE;
  const longest = Math.max(size.longest, key.length);
  if (longest > contents.longest.bytes) contents.longest = { key: key.slice(), bytes: longest };
}

/** Reads a value. Hash fields that have expired are not counted. */
async function sizeOfValue(
  input: RdbInput,
  part: KeyPart,
  now: number,
  slice: TimeSlice,
): Promise<ValueSize> {
  const { kind, type } = part;
  const size: ValueSize = { elements: 0, bytes: 0, longest: 0, hasExpiringFields: false };
  const add = ({ length }: Uint8Array) => {
    size.elements++;
    size.bytes += length;
    if (length > size.longest) size.longest = length;
  };
  if (kind === "string") add(input.string());
  else if (kind === "module") {
    for (const { name, value } of part.contents.elements) {
      add(name);
      add(value);
    }
  } else if (kind === "stream") {
    const begin = input.position;
    for (const entries of readStream(input, type)) {
      for (const { items } of entries) items.forEach(add);
      if (slice.isOver) await slice.next();
    }
    // The encoded size also covers the consumer groups, and a stream without entries.
    size.longest = input.position - begin + PAYLOAD_FRAME_BYTES;
    size.bytes += size.longest;
    size.elements++;
  } else {
    for (const { items, expiries } of readElements(input, type)) {
      if (slice.isOver) await slice.next();
      for (let at = 0; at < items.length; at++) {
        const expiry = expiries?.[at >> 1] ?? 0;
        if (hasPassed(expiry, now)) continue;
        add(items[at]!);
        if (expiry !== 0) size.hasExpiringFields = true;
      }
    }
  }
  return size;
}
