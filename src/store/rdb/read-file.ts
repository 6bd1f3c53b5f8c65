// RDB files of Redis and Valkey: what they hold, one thing after the other.
//
//   "REDIS" and 4 digits, or "VALKEY" and 3: the version; then parts, each behind a byte that says what it is: one of PART, or the type of a value
//   (value-types.ts), behind which come key and value; in the end, from version 5 on, the checksum of all before it, u64, or 0

import { latin1 } from "../../base/latin1.ts";
import { MAX_KEY_EXPIRY } from "../far-expiry.ts";
import { broken, RdbError } from "./rdb-error.ts";
import type { RdbInput } from "./rdb-input.ts";
import { FIRST_OF_VALKEY, kindOf, TYPE, type ValueKind } from "./value-types.ts";

const PART = {
  /** Of Valkey. */
  slotsOfImport: 243,
  /** Of Redis: what modules have attached to the next key. */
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

/** Releases from version 5 on write a checksum. */
const FIRST_WITH_SUM = 5;

/** The auxiliary fields that mark the RDB part of an append-only file, before and since Redis 7. */
const AOF_MARKS: ReadonlySet<string> = new Set(["aof-preamble", "aof-base"]);

export type FilePart =
  /** A key, whose value must be read before the next part is asked for, from behind its type. */
  | {
      readonly is: "key";
      readonly database: number;
      readonly key: Uint8Array;
      /** In ms since the epoch, 0 for never. */
      readonly expiry: bigint;
      readonly type: number;
      readonly kind: ValueKind;
    }
  /** The value of a module, which was passed over. */
  | { readonly is: "key of a module"; readonly key: Uint8Array; readonly module: string }
  /** What a module keeps beside its keys. */
  | { readonly is: "facts of a module"; readonly module: string }
  /** The code of a library of functions. */
  | { readonly is: "functions"; readonly code: Uint8Array };

export interface FileEnd {
  readonly version: number;
  /** Whether the server wrote it as the preamble or the base of an append-only file. */
  readonly isOfAof: boolean;
}

/** The version that a file begins with; undefined: it is none. `head`: at least 9 bytes of it. */
export function versionIn(head: Uint8Array): number | undefined {
  const [, redis, valkey] = /^(?:REDIS(\d{4})|VALKEY(\d{3}))/.exec(latin1(head)) ?? [];
  const digits = redis ?? valkey;
  return digits === undefined ? undefined : Number(digits);
}

/** `input`: with sums. Throws RdbError. */
export function* readFile(input: RdbInput): Generator<FilePart, FileEnd, void> {
  const version = versionIn(input.take(Math.min(9, input.left)));
  if (version === undefined) throw broken("it does not start with an RDB header");
  let database = 0;
  let expiry = 0n;
  let isOfAof = false;
  for (;;) {
    const part = input.u8();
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
      case PART.fact:
        if (AOF_MARKS.has(latin1(input.string()))) isOfAof = latin1(input.string()) === "1";
        else input.string();
        break;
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
      case PART.end:
        checkSum(input, version);
        return { version, isOfAof };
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
        if (part === TYPE.module) {
          const module = moduleName(input.integer());
          passModule(input);
          yield { is: "key of a module", key, module };
        } else {
          yield {
            is: "key",
            database,
            key,
            expiry,
            type: part,
            kind: kindOfKey(part, version, key),
          };
        }
        expiry = 0n;
      }
    }
  }
}

function kindOfKey(type: number, version: number, key: Uint8Array): ValueKind {
  if (type === TYPE.array && version < FIRST_OF_VALKEY) {
    throw new RdbError(
      "RDB_DOES_NOT_FIT",
      `the key ${shownKey(key)} is an array, a type that Ringlet does not have. Delete all arrays on the server, and save again`,
    );
  }
  try {
    return kindOf(type, version);
  } catch (error) {
    if (!(error instanceof RdbError)) throw error;
    throw new RdbError(error.code, `the key ${shownKey(key)} cannot be read: ${error.message}`);
  }
}

/** Characters of a key that a message repeats. */
const SHOWN = 60;

export function shownKey(key: Uint8Array): string {
  const text = new TextDecoder().decode(key.subarray(0, SHOWN));
  return JSON.stringify(key.length > SHOWN ? `${text}…` : text);
}

function pass(input: RdbInput, lengths: number): void {
  for (let left = lengths; left > 0; left--) input.length();
}

/** What a module has written says of itself where it ends. */
function passModule(input: RdbInput): void {
  for (;;) {
    switch (input.length()) {
      case 0:
        return;
      case 1:
      case 2:
        input.length();
        break;
      case 3:
        input.take(4);
        break;
      case 4:
        input.take(8);
        break;
      case 5:
        input.string();
        break;
      default:
        throw broken("a module value is malformed");
    }
  }
}

const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/** The name of a module's type: nine letters of 6 bits, in front of its version. */
function moduleName(id: bigint): string {
  return Array.from(
    { length: 9 },
    (_, at) => LETTERS[Number((id >> BigInt(58 - at * 6)) & 63n)],
  ).join("");
}

function checkSum(input: RdbInput, version: number): void {
  if (version < FIRST_WITH_SUM) return;
  const { checksum } = input;
  const told = input.view(8).getBigUint64(0, true);
  if (told !== 0n && told !== checksum)
    throw broken("it was changed since it was written: its checksum is wrong");
}
