/**
 * The binary format of the keyed state machine's commands and answers.
 *
 *     command   u8 opcode, then:                          answer:
 *       1 SET       u32 count · key and value of each     u32 number of new keys
 *       2 ADD       as SET; existing keys are unchanged   u32 number of new keys
 *       3 REPLACE   key · value                           optional held: the previous value
 *       4 SWAP      key · expected · optional value       u8 1 if swapped; otherwise u8 0 and
 *                                                         optional held: the current value
 *       5 DELETE    list of keys                          u32 number of deleted keys
 *       6 CLEAR                                           u32 number of deleted keys
 *     expected  u8 0: no value | 1, value | 2, integer: version of the current value
 *     optional  u8 0: absent | 1, then the item
 *     held      integer version · value
 *     answer    u8 0: not understood, nothing was changed | 1, then as above
 */
import { type FieldReader, FieldWriter } from "../../base/fields.ts";
import type { LogIndex } from "../../raft/position.ts";
import { readMessage } from "../read-message.ts";

export type KeyedCommand =
  | { readonly type: "set" | "add"; readonly entries: readonly KeyAndValue[] }
  | { readonly type: "replace"; readonly entry: KeyAndValue }
  | {
      readonly type: "swap";
      readonly key: Uint8Array;
      readonly expected: Expected;
      /** The new value, or undefined to delete the key. */
      readonly next: Uint8Array | undefined;
    }
  | { readonly type: "delete"; readonly keys: readonly Uint8Array[] }
  | { readonly type: "clear" };

export type KeyAndValue = readonly [key: Uint8Array, value: Uint8Array];

/** The condition that the current value must meet for a swap to succeed. */
export type Expected =
  | { readonly type: "nothing" }
  | { readonly type: "value"; readonly value: Uint8Array }
  | { readonly type: "version"; readonly version: LogIndex };

/** A stored value, and the log index of the command that wrote it. */
export interface Held {
  readonly value: Uint8Array;
  readonly version: LogIndex;
}

const SET = 1;
const ADD = 2;
const REPLACE = 3;
const SWAP = 4;
const DELETE = 5;
const CLEAR = 6;
/** Command names, indexed by opcode. */
const NAMES = ["unknown", "set", "add", "replace", "swap", "delete", "clear"];

/** Returns the name of a command, for metrics. */
export const nameOfKeyedCommand = (bytes: Uint8Array): string => NAMES[bytes[0] ?? 0] ?? "unknown";

export function encodeKeyedCommand(command: KeyedCommand): Uint8Array {
  const to = new FieldWriter();
  switch (command.type) {
    case "set":
    case "add":
      to.u8(command.type === "set" ? SET : ADD).u32(command.entries.length);
      for (const [key, value] of command.entries) to.bytes(key).bytes(value);
      break;
    case "replace":
      to.u8(REPLACE).bytes(command.entry[0]).bytes(command.entry[1]);
      break;
    case "swap":
      writeExpected(to.u8(SWAP).bytes(command.key), command.expected);
      writeOptional(to, command.next, (next) => to.bytes(next));
      break;
    case "delete":
      to.u8(DELETE).list(command.keys);
      break;
    case "clear":
      to.u8(CLEAR);
      break;
  }
  return to.done();
}

/** Returns undefined if the bytes are not a valid command. */
export function decodeKeyedCommand(bytes: Uint8Array): KeyedCommand | undefined {
  return readMessage(bytes, readCommand);
}

function readCommand(from: FieldReader): KeyedCommand | undefined {
  const which = from.u8();
  switch (which) {
    case SET:
    case ADD: {
      const entries: KeyAndValue[] = [];
      for (let left = from.u32(); left > 0; left--) entries.push([from.bytes(), from.bytes()]);
      return { type: which === SET ? "set" : "add", entries };
    }
    case REPLACE:
      return { type: "replace", entry: [from.bytes(), from.bytes()] };
    case SWAP: {
      const key = from.bytes();
      const expected = readExpected(from);
      const next = readOptional(from, () => from.bytes());
      return expected && next && { type: "swap", key, expected, next: next.value };
    }
    case DELETE:
      return { type: "delete", keys: from.list() };
    case CLEAR:
      return { type: "clear" };
    default:
      return undefined;
  }
}

function writeExpected(to: FieldWriter, expected: Expected): void {
  if (expected.type === "nothing") to.u8(0);
  else if (expected.type === "value") to.u8(1).bytes(expected.value);
  else to.u8(2).integer(expected.version);
}

function readExpected(from: FieldReader): Expected | undefined {
  const which = from.u8();
  if (which === 0) return { type: "nothing" };
  if (which === 1) return { type: "value", value: from.bytes() };
  return which === 2 ? { type: "version", version: from.integer() } : undefined;
}

function writeOptional<T>(to: FieldWriter, value: T | undefined, write: (value: T) => void): void {
  to.u8(value === undefined ? 0 : 1);
  if (value !== undefined) write(value);
}

/** Returns undefined if the presence flag is invalid. */
function readOptional<T>(
  from: FieldReader,
  read: () => T,
): { readonly value: T | undefined } | undefined {
  const which = from.u8();
  if (which === 0) return { value: undefined };
  return which === 1 ? { value: read() } : undefined;
}

export type KeyedAnswer =
  /** The answer to set, add, delete and clear. */
  | { readonly type: "count"; readonly count: number }
  /** The answer to replace. */
  | { readonly type: "replaced"; readonly previous: Held | undefined }
  /** The answers to swap. If the condition failed, `actual` is the current value. */
  | { readonly type: "swapped" }
  | { readonly type: "unexpected"; readonly actual: Held | undefined }
  /** The answer to an invalid command. */
  | { readonly type: "not-understood" };

export function encodeKeyedAnswer(answer: KeyedAnswer): Uint8Array {
  if (answer.type === "not-understood") return Uint8Array.of(0);
  if (answer.type === "swapped") return Uint8Array.of(1, 1);
  const to = new FieldWriter().u8(1);
  const writeHeld = ({ version, value }: Held) => to.integer(version).bytes(value);
  if (answer.type === "count") to.u32(answer.count);
  else if (answer.type === "replaced") writeOptional(to, answer.previous, writeHeld);
  else writeOptional(to.u8(0), answer.actual, writeHeld);
  return to.done();
}

/**
 * Decodes the answer to a command of the given `type`. Returns "not-understood" for an invalid
 * answer.
 */
export function decodeKeyedAnswer(type: KeyedCommand["type"], bytes: Uint8Array): KeyedAnswer {
  const answer = readMessage(bytes, (from): KeyedAnswer | undefined => {
    const readHeld = () => ({ version: from.integer(), value: from.bytes() });
    if (from.u8() !== 1) return undefined;
    if (type === "swap") {
      if (from.u8() === 1) return { type: "swapped" };
      const actual = readOptional(from, readHeld);
      return actual && { type: "unexpected", actual: actual.value };
    }
    if (type !== "replace") return { type: "count", count: from.u32() };
    const previous = readOptional(from, readHeld);
    return previous && { type: "replaced", previous: previous.value };
  });
  return answer ?? { type: "not-understood" };
}
