// Reads the parts of a Redis or Valkey RDB file in order.
//
// A file starts with "REDIS" and a four-digit version, or with "VALKEY" and a three-digit version.
// Each part then starts with a byte that is either one of PART or a value type (value-types.ts). A
// value type is followed by the key and the value. From version 5 on, the file ends with the u64
// checksum of everything before it, or with 0.

import { latin1 } from "../base/latin1.ts";
import { shownKey } from "../base/shown-key.ts";
import { MAX_KEY_EXPIRY } from "../store/far-expiry.ts";
import { passModule } from "./module-items.ts";
import { type ModuleContents, moduleName, readModuleValue } from "./module-values.ts";
import { broken, RdbError } from "./rdb-error.ts";
import type { RdbInput } from "./rdb-input.ts";
import { decodeSearchCommand, SEARCH_FIELD, type SearchCommand } from "./search-commands.ts";
import { FIRST_OF_VALKEY, kindOf, TYPE, type ValueKind } from "./value-types.ts";

const PART = {
  /** Valkey only: slots that are being imported. */
  slotsOfImport: 243,
  /** Redis only: metadata that modules have attached to the next key. */
  keyMetadata: 243,
  slot: 244,
  functions: 245,
  functionsBefore: 246,
  moduleFacts: 247,
  idle: 248,
  frequency: 249,
  fact: 250,
  sizes: 251,
  expiryMs: 252,
  expirySeconds: 253,
  database: 254,
  end: 255,
} as const;

const ARRAY_TAG = { string: 0, integer: 1, double: 2, shortString: 3 } as const;
/** The reply of the TYPE command for an array. */
export const ARRAY_TYPE_NAME = "array";

export const HEAD_BYTES = 9;
/** The first RDB version with a checksum. */
const FIRST_WITH_SUM = 5;
export const hasChecksum = (version: number): boolean => version >= FIRST_WITH_SUM;

/** The auxiliary fields that mark the RDB part of an append-only file, before and since Redis 7. */
const AOF_MARKS: ReadonlySet<string> = new Set(["aof-preamble", "aof-base"]);

interface KeyHead {
  readonly is: "key";
  readonly database: number;
  readonly key: Uint8Array;
  /** In ms since the epoch, or 0 for no expiry. */
  readonly expiry: bigint;
  readonly type: number;
}

export type FilePart =
  /**
   * A key. The input is positioned at its value, which the caller must read before it requests the
   * next part.
   */
  | (KeyHead & { readonly kind: ValueKind })
  /** A key with a module type that Ringlet has. Its value has been read, from `valueStart` on. */
  | (KeyHead & {
      readonly kind: "module";
      readonly contents: ModuleContents;
      readonly valueStart: number;
    })
  /** An array, or a key with any other module's type. Its value has been skipped. */
  | (Omit<KeyHead, "is"> & { readonly is: "unsupported key"; readonly typeName: string })
  /** Auxiliary data of a module, which has been skipped. */
  | { readonly is: "facts of a module"; readonly module: string }
  /** A command that creates a search index or an alias. */
  | { readonly is: "search"; readonly command: SearchCommand }
  /** The source code of a function library. */
  | { readonly is: "functions"; readonly code: Uint8Array };

export interface FileEnd {
  readonly version: number;
  /** True if the server wrote the file as the preamble or the base of an append-only file. */
  readonly isOfAof: boolean;
  /** The checksum that the file states, or 0 for none, and the number of bytes that it covers. */
  readonly checksum: bigint;
  readonly summedBytes: number;
}

export interface ReadOptions<Run> {
  /** Set if the input is positioned between two keys, instead of at the start of the file. */
  readonly resumes?: { readonly version: number; readonly database: number } | undefined;
  /** Reads any number of keys at the input's position. Called wherever a key may begin. */
  readonly readKeys?: ((database: number) => Iterable<Run>) | undefined;
  /** Called after each auxiliary field, with the database of the keys before it. */
  readonly onField?: ((name: string, value: Uint8Array, database: number) => void) | undefined;
}

export class UnreadableValueError extends RdbError {
  constructor(key: Uint8Array, cause: RdbError) {
    super(cause.code, `the key ${shownKey(key)} cannot be read: ${cause.message}`);
  }
}

/** The parts that belong to the key that follows them. */
const BEFORE_KEY: ReadonlySet<number> = new Set([
  PART.expiryMs,
  PART.expirySeconds,
  PART.idle,
  PART.frequency,
]);

/**
 * Returns the RDB version from the first 9 bytes of a file, or undefined if it is not an RDB file.
 */
export function versionIn(head: Uint8Array): number | undefined {
  const [, redis, valkey] = /^(?:REDIS(\d{4})|VALKEY(\d{3}))/.exec(latin1(head)) ?? [];
  const digits = redis ?? valkey;
  return digits === undefined ? undefined : Number(digits);
}

/** Yields the parts of a file. The caller verifies the checksum. Throws RdbError. */
export function* readFile<Run = never>(
  input: RdbInput,
  { resumes, readKeys, onField }: ReadOptions<Run> = {},
): Generator<FilePart | Run, FileEnd, void> {
  const version = resumes?.version ?? versionIn(input.take(Math.min(HEAD_BYTES, input.left)));
  if (version === undefined) throw broken("it does not start with an RDB header");
  let database = resumes?.database ?? 0;
  let expiry = 0n;
  let isOfAof = false;
  for (let part = 0; ;) {
    if (readKeys && expiry === 0n && !BEFORE_KEY.has(part)) yield* readKeys(database);
    part = input.u8();
    switch (part) {
      case PART.database:
        database = input.length();
        break;
      case PART.expiryMs:
        expiry = input.view(8).getBigInt64(0, true);
        // Exports of older releases contain the maximum expiry rounded up to 2^63, which overflows.
        if (expiry === -(2n ** 63n)) expiry = MAX_KEY_EXPIRY;
        break;
      case PART.expirySeconds:
        expiry = BigInt(input.view(4).getInt32(0, true) * 1000);
        break;
      case PART.sizes:
        pass(input, 2);
        break;
      case PART.slot:
        pass(input, 3);
        break;
      case PART.idle:
        pass(input, 1);
        break;
      case PART.frequency:
        input.u8();
        break;
      case PART.fact: {
        const name = latin1(input.string());
        const value = input.string();
        onField?.(name, value, database);
        if (AOF_MARKS.has(name)) isOfAof = latin1(value) === "1";
        if (name === SEARCH_FIELD) yield { is: "search", command: decodeSearchCommand(value) };
        break;
      }
      case PART.functions:
        yield { is: "functions", code: input.string() };
        break;
      case PART.functionsBefore:
        throw new RdbError(
          "RDB_UNKNOWN",
          "its functions were written by a release candidate of Redis 7.0: load the file into a later release, and save it again",
        );
      case PART.moduleFacts: {
        const module = moduleName(input.integer());
        pass(input, 2);
        passModule(input);
        yield { is: "facts of a module", module };
        break;
      }
      case PART.end: {
        const summedBytes = input.position;
        const checksum = hasChecksum(version) ? input.view(8).getBigUint64(0, true) : 0n;
        return { version, isOfAof, checksum, summedBytes };
      }
      default: {
        if (part === PART.slotsOfImport && version >= FIRST_OF_VALKEY) {
          input.string();
          pass(input, input.count() * 2);
          break;
        }
        if (part === PART.keyMetadata) {
          for (let classes = input.count(); classes > 0; classes--) {
            input.take(4);
            passModule(input);
            yield { is: "facts of a module", module: "key metadata" };
          }
          break;
        }
        const key = input.string();
        yield readKey(input, { is: "key", database, key, expiry, type: part }, version);
        expiry = 0n;
      }
    }
  }
}

function readKey(input: RdbInput, head: KeyHead, version: number): FilePart {
  const { key, type } = head;
  const unsupported = (typeName: string): FilePart => ({
    ...head,
    is: "unsupported key",
    typeName,
  });
  try {
    if (type === TYPE.array && version < FIRST_OF_VALKEY) {
      passArray(input);
      return unsupported(ARRAY_TYPE_NAME);
    }
    if (type !== TYPE.module) return { ...head, kind: kindOf(type, version) };
    const valueStart = input.position;
    const id = input.integer();
    const contents = readModuleValue(input, id);
    if (contents === undefined) return unsupported(moduleName(id));
    return { ...head, kind: "module", contents, valueStart };
  } catch (error) {
    if (!(error instanceof RdbError)) throw error;
    throw new UnreadableValueError(key, error);
  }
}

/** Skips the parts that belong to the next key, and returns the type of its value. */
export function passBeforeKey(input: RdbInput): number {
  for (;;) {
    const part = input.u8();
    if (!BEFORE_KEY.has(part)) return part;
    if (part === PART.idle) input.length();
    else input.take(part === PART.expiryMs ? 8 : part === PART.expirySeconds ? 4 : 1);
  }
}

/** An array has a count, an optional insertion index, and an index, a tag and a value per element. */
function passArray(input: RdbInput): void {
  const count = input.count();
  if (input.length() !== 0) input.length();
  for (let left = count; left > 0; left--) {
    input.length();
    const tag = input.length();
    if (tag === ARRAY_TAG.integer || tag === ARRAY_TAG.double) input.take(8);
    else if (tag === ARRAY_TAG.string || tag === ARRAY_TAG.shortString) input.string();
    else throw broken("an array is malformed");
  }
}

function pass(input: RdbInput, lengths: number): void {
  for (let left = lengths; left > 0; left--) input.length();
}
