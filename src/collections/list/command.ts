/**
 * The binary format of the list state machine's commands and answers.
 *
 *     command   u8 opcode, then:                    answer:
 *       1 INSERT     place · list of values         count: new length, or 0 if out of range
 *       2 REPLACE    place · value · optional       found
 *       3 REMOVE     place · optional               found
 *       4 SWAP       place · place                  count: values moved, 2 or 0
 *       5 TRUNCATE   integer length                 count: values removed
 *     place     u8 0: first | 1: last | 2, integer index
 *     optional  u8 0: no condition | 1, the expected value
 *     count     integer
 *     found     u8 1 if applied · (u8 0: no value there | 1, the value found)
 *     answer    u8 0: not understood, nothing was changed | 1, then as above
 */
import { type FieldReader, FieldWriter } from "../../base/fields.ts";
import { readMessage } from "../read-message.ts";

export type ListCommand =
  | { readonly type: "insert"; readonly at: Place; readonly values: readonly Uint8Array[] }
  | {
      readonly type: "replace";
      readonly at: Place;
      readonly value: Uint8Array;
      readonly expected: Uint8Array | undefined;
    }
  | { readonly type: "remove"; readonly at: Place; readonly expected: Uint8Array | undefined }
  | { readonly type: "swap"; readonly at: Place; readonly with: Place }
  | { readonly type: "truncate"; readonly length: number };

export type Place = "first" | "last" | number;

const INSERT = 1;
const REPLACE = 2;
const REMOVE = 3;
const SWAP = 4;
const TRUNCATE = 5;
/** Command names, indexed by opcode. */
const NAMES = ["unknown", "insert", "replace", "remove", "swap", "truncate"];

/** Returns the name of a command, for metrics. */
export const nameOfListCommand = (bytes: Uint8Array): string => NAMES[bytes[0] ?? 0] ?? "unknown";

export function encodeListCommand(command: ListCommand): Uint8Array {
  const to = new FieldWriter();
  switch (command.type) {
    case "insert":
      writePlace(to.u8(INSERT), command.at).list(command.values);
      break;
    case "replace":
      writePlace(to.u8(REPLACE), command.at).bytes(command.value);
      writeOptional(to, command.expected);
      break;
    case "remove":
      writeOptional(writePlace(to.u8(REMOVE), command.at), command.expected);
      break;
    case "swap":
      writePlace(writePlace(to.u8(SWAP), command.at), command.with);
      break;
    case "truncate":
      to.u8(TRUNCATE).integer(command.length);
      break;
  }
  return to.done();
}

/** Returns undefined if the bytes are not a valid command. */
export function decodeListCommand(bytes: Uint8Array): ListCommand | undefined {
  return readMessage(bytes, readCommand);
}

function readCommand(from: FieldReader): ListCommand | undefined {
  const which = from.u8();
  if (which === TRUNCATE) return { type: "truncate", length: from.integer() };
  const at = readPlace(from);
  if (at === undefined) return undefined;
  switch (which) {
    case INSERT:
      return { type: "insert", at, values: from.list() };
    case REPLACE: {
      const value = from.bytes();
      const expected = readOptional(from);
      return expected && { type: "replace", at, value, expected: expected.value };
    }
    case REMOVE: {
      const expected = readOptional(from);
      return expected && { type: "remove", at, expected: expected.value };
    }
    case SWAP: {
      const other = readPlace(from);
      return other === undefined ? undefined : { type: "swap", at, with: other };
    }
    default:
      return undefined;
  }
}

function writePlace(to: FieldWriter, place: Place): FieldWriter {
  if (place === "first") return to.u8(0);
  return place === "last" ? to.u8(1) : to.u8(2).integer(place);
}

function readPlace(from: FieldReader): Place | undefined {
  const which = from.u8();
  if (which === 0) return "first";
  if (which === 1) return "last";
  return which === 2 ? from.integer() : undefined;
}

function writeOptional(to: FieldWriter, value: Uint8Array | undefined): void {
  if (value === undefined) to.u8(0);
  else to.u8(1).bytes(value);
}

/** Returns undefined if the presence flag is invalid. */
function readOptional(from: FieldReader): { readonly value: Uint8Array | undefined } | undefined {
  const which = from.u8();
  if (which === 0) return { value: undefined };
  return which === 1 ? { value: from.bytes() } : undefined;
}

export type ListAnswer =
  /** The answer to insert, swap and truncate. */
  | { readonly type: "count"; readonly count: number }
  /** The answer to replace and remove. `value` is the value found at the index, if any. */
  | {
      readonly type: "found";
      readonly isDone: boolean;
      readonly value: Uint8Array | undefined;
    }
  /** The answer to an invalid command. */
  | { readonly type: "not-understood" };

export function encodeListAnswer(answer: ListAnswer): Uint8Array {
  const to = new FieldWriter();
  if (answer.type === "not-understood") return to.u8(0).done();
  to.u8(1);
  if (answer.type === "count") to.integer(answer.count);
  else writeOptional(to.u8(answer.isDone ? 1 : 0), answer.value);
  return to.done();
}

/**
 * Decodes the answer to a command of the given `type`. Returns "not-understood" for an invalid
 * answer.
 */
export function decodeListAnswer(type: ListCommand["type"], bytes: Uint8Array): ListAnswer {
  const answer = readMessage(bytes, (from): ListAnswer | undefined => {
    if (from.u8() !== 1) return undefined;
    if (type !== "replace" && type !== "remove") return { type: "count", count: from.integer() };
    const isDone = from.u8() === 1;
    const found = readOptional(from);
    return found && { type: "found", isDone, value: found.value };
  });
  return answer ?? { type: "not-understood" };
}
