// Reads and checks a whole RDB file before anything is imported, and notes what the target needs.

import { CHUNK_BYTES } from "../../rdb/bloom/commands.ts";
import { filterBytesOf } from "../../rdb/module-values.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import type { RdbInput } from "../../rdb/rdb-input.ts";
import { UnreadableValueError } from "../../rdb/read-file.ts";
import { readStream } from "../../rdb/read-stream.ts";
import { readElements } from "../../rdb/read-value.ts";
import type { SearchCommand } from "../../rdb/search-commands.ts";
import { kindOf, OLDEST_VERSION } from "../../rdb/value-types.ts";
import type { Progress } from "../progress.ts";
import { TimeSlice } from "../time-slice.ts";
import { hasPassed, type KeyPart } from "./commands-of.ts";
import { StatedDigests } from "./digest-fields.ts";
import type { ReadableFile } from "./files.ts";
import { KeyReader, type KeyRun } from "./key-reader.ts";
import { planStream } from "./long-values.ts";
import { addToBounds, type MemoryBounds } from "./memory-bounds.ts";
import { UnsupportedKeys } from "./unsupported-keys.ts";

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
  /** The modules that have auxiliary data. */
  readonly modules: Set<string>;
  /** These are not included in `keys`. */
  readonly unsupported: UnsupportedKeys;
  /** The code of each function library. */
  readonly functions: Uint8Array[];
  readonly searchCommands: SearchCommand[];
  readonly bounds: MemoryBounds;
  /** The longest argument of any command that imports a key. */
  longest: { readonly key: Uint8Array; readonly bytes: number };
  /** The largest Bloom filter of each database, with the size that it has when it is full. */
  readonly largestFilters: Map<number, { readonly key: Uint8Array; readonly bytes: number }>;
  /** Whether the server wrote the file as the preamble or the base of an append-only file. */
  isOfAof: boolean;
}

/** An RDB file that has been checked from start to end. */
export interface CheckedFile {
  readonly file: ReadableFile;
  readonly contents: RdbContents;
  /** The time at which keys count as expired, in ms since the epoch. */
  readonly now: number;
  /** rdb.wasm */
  readonly module: WebAssembly.Module;
  /** The position after the RDB data. */
  readonly end: number;
  /** They are compared with the keys while those are written. */
  readonly digests: StatedDigests;
}

/** The type byte, the version and the checksum around a value in a RESTORE payload. */
const PAYLOAD_FRAME_BYTES = 11;

/**
 * Validates and summarizes a file up to the end of the RDB data. Rejects with RdbError.
 */
export async function lookThrough(
  { file, now, module }: Pick<CheckedFile, "file" | "now" | "module">,
  progress: Pick<Progress, "count">,
): Promise<CheckedFile> {
  const slice = new TimeSlice();
  const contents: RdbContents = {
    keys: 0,
    expired: 0,
    databases: new Map(),
    streamTypes: new Set(),
    modules: new Set(),
    unsupported: new UnsupportedKeys(),
    functions: [],
    searchCommands: [],
    bounds: { ringBytes: 0, plainBytes: 0 },
    longest: { key: new Uint8Array(0), bytes: 0 },
    largestFilters: new Map(),
    isOfAof: false,
  };
  const digests = new StatedDigests();
  const onField = (name: string, value: Uint8Array) => void digests.add(name, value);
  const reader = new KeyReader(file, { module, now, onlyCounts: true, onField });
  const parts = reader.parts();
  const { input } = reader;
  let next = parts.next();
  for (; next.done !== true; next = parts.next()) {
    const part = next.value;
    if (slice.isOver) await slice.next();
    progress.count("checking the file", input.position, input.position + input.left, "bytes");
    if (part.is === "keys") addRun(contents, part);
    else if (part.is === "key") {
      const size = await sizeOfValue(file, input, part, now, slice).catch((error: unknown) => {
        throw error instanceof RdbError ? new UnreadableValueError(part.key, error) : error;
      });
      addKey(contents, part, size, now);
    } else if (part.is === "functions") contents.functions.push(part.code.slice());
    else if (part.is === "search") contents.searchCommands.push(part.command);
    else if (part.is === "facts of a module") contents.modules.add(part.module);
    else if (hasPassed(part.expiry, now)) contents.expired++;
    else contents.unsupported.add(part.database, part.typeName, part.key);
  }
  await reader.verify(next.value, slice);
  contents.isOfAof = next.value.isOfAof;
  return { file, contents, now, module, end: input.position, digests };
}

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
  const feature = kind === "module" ? part.contents.type.name : kind;
  noteKey(contents, database, key, feature, Math.max(size.longest, key.length));
  if (size.hasExpiringFields) noteKey(contents, database, key, "expiring field", 0);
  if (kind === "stream") contents.streamTypes.add(part.type);
  const bytes = kind === "module" ? filterBytesOf(part.contents) : 0;
  if (bytes > (contents.largestFilters.get(database)?.bytes ?? 0)) {
    contents.largestFilters.set(database, { key: key.slice(), bytes });
  }
  const collections = kind === "string" ? 0 : 1;
  addToBounds(contents.bounds, {
    collections,
    items: size.elements,
    bytes: key.length + size.bytes,
  });
}

function addRun(contents: RdbContents, run: KeyRun): void {
  contents.keys += run.keys;
  contents.expired += run.expired;
  addToBounds(contents.bounds, run);
  if (run.notable === undefined) return;
  const { key, type, longest } = run.notable;
  noteKey(contents, run.database, key, kindOf(type, OLDEST_VERSION), longest);
}

/** Remembers a key if it is the first to need a feature, or has the longest argument so far. */
function noteKey(
  contents: RdbContents,
  database: number,
  key: Uint8Array,
  feature: Feature,
  longest: number,
): void {
  const features = contents.databases.get(database) ?? new Map<Feature, Uint8Array>();
  contents.databases.set(database, features);
  if (!features.has(feature)) features.set(feature, key.slice());
  if (longest > contents.longest.bytes) contents.longest = { key: key.slice(), bytes: longest };
}

/** Reads a value. Hash fields that have expired are not counted. */
async function sizeOfValue(
  file: ReadableFile,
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
    size.longest = Math.min(filterBytesOf(part.contents), CHUNK_BYTES);
    for (const { name, value } of part.contents.elements) {
      add(name);
      add(value);
      if (slice.isOver) await slice.next();
    }
  } else if (kind === "stream") {
    const begin = input.fork();
    for (const entries of readStream(input, type)) {
      for (const { items } of entries) items.forEach(add);
      if (slice.isOver) await slice.next();
    }
    // The encoded size also covers the consumer groups, and a stream without entries.
    const wholeBytes = input.position - begin.position + PAYLOAD_FRAME_BYTES;
    const plan = planStream(file, begin, type, false);
    size.longest = plan === undefined ? wholeBytes : Math.max(size.longest, plan.payload.length);
    size.bytes += wholeBytes;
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
