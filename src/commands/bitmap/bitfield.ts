// BITFIELD key [GET type offset | [OVERFLOW WRAP | SAT | FAIL] SET type offset value | INCRBY type
// offset increment ...]

import { listOf } from "../../base/list-of.ts";
import { type Call, type Command, ONE_KEY } from "../../store/command.ts";
import { bytesOf, findString } from "../string-value.ts";
import { addToField, fitField, readField, writeField } from "./field.ts";
import { type FieldOperation, readOperations } from "./field-operations.ts";

export const bitfield: Command = {
  name: "bitfield",
  needs(args) {
    const words = listOf(args.length - 2, (index) => args.word(index + 2));
    const writes = words.includes("set") || words.includes("incrby");
    return (writes ? (["read", "write"] as const) : (["read"] as const)).map((kind) => ({
      kind,
      name: args.text(1),
    }));
  },
  arity: -2,
  syntax:
    "key [<GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value:integer | INCRBY encoding offset increment>> [<GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value:integer | INCRBY encoding offset increment>> ...]]",
  flags: ["write", "denyoom"],
  keys: ONE_KEY,
  keyFlags: [["RW", "access", "update"]],
  group: "bitmap",
  since: "3.2.0",
  complexity: "O(1) for each operation",
  summary: "Reads, sets and increments integers of a given width at bit offsets in a string.",
  kernel: { file: "bit-fields", isShortcut: true, outsideRing: true },
  run(call) {
    runOperations(call, readOperations(call));
  },
};

/**
 * Runs the operations in order on the string at argument 1, and replies with an array of their
 * results.
 */
export function runOperations(call: Call, operations: readonly FieldOperation[]): void {
  const { database, reply } = call;
  const entry = findString(call, 1);
  let value = bytesOf(database, entry);
  let length = 0;
  for (const { kind, offset, type } of operations) {
    if (kind === "get") continue;
    const end = Math.ceil((offset + type.bits) / 8);
    database.willOverwrite(entry, Math.floor(offset / 8), end);
    length = Math.max(length, end);
  }
  const grows = length > value.length;
  if (grows) value = database.extend(call.key(1), length);
  reply.array(operations.length);
  let changed = false;
  for (const operation of operations) {
    const { result, changes } = runOperation(value, operation);
    if (result === undefined) reply.null();
    else reply.integer(result);
    if (changes) changed = true;
  }
  // Setting a field to its current value is not a change, and does not trigger WATCH.
  if (changed && !grows) database.extend(call.key(1), length);
}

/**
 * The result of an operation: the old value for SET, otherwise the resulting value, or undefined if
 * OVERFLOW FAIL prevented the write.
 */
interface Outcome {
  readonly result: number | bigint | undefined;
  readonly changes: boolean;
}

function runOperation(bytes: Uint8Array, operation: FieldOperation): Outcome {
  const { kind, type, offset, overflow } = operation;
  const before = readField(bytes, offset, type);
  if (kind === "get") return { result: before, changes: false };
  const wanted = kind === "set" ? operation.value : addToField(before, operation.value);
  const after = fitField(wanted, type, overflow);
  if (after === undefined) return { result: undefined, changes: false };
  writeField(bytes, offset, type, after);
  return {
    result: kind === "set" ? before : after,
    changes: readField(bytes, offset, type) !== before,
  };
}
