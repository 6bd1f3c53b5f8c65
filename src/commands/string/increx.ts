// INCREX key [BYFLOAT float | BYINT integer] [SATURATE] [LBOUND bound] [UBOUND bound]
// [EX … | PX … | EXAT … | PXAT … | PERSIST] [ENX]

import { fromLatin1 } from "../../base/latin1.ts";
import {
  type Call,
  type Command,
  CommandError,
  notAnInteger,
  ONE_KEY,
} from "../../store/command.ts";
import { addToCounter, counterText, isCounter } from "../counter-value.ts";
import {
  addLongDoubles,
  formatLongDouble,
  isBelow,
  isInfinite,
  type LongDouble,
  negate,
  parseLongDouble,
} from "../long-double.ts";
import { MAX_FLOAT_CHARACTERS, notAFloat, parseInteger } from "../parse.ts";
import { shareString } from "../shares.ts";
import { SINCE_VERSION_8 } from "../since-version-8.ts";
import { findString, shortText, writeText } from "../string-value.ts";
import { type Bounded, type IncrementOptions, readIncrementOptions } from "./increment-options.ts";

export const increx: Command = {
  ...SINCE_VERSION_8,
  name: "increx",
  arity: -2,
  syntax:
    "key [BYFLOAT float:double | BYINT integer:integer] [SATURATE] [LBOUND lowerbound] [UBOUND upperbound] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] [ENX]",
  flags: ["write", "denyoom", "fast"],
  keys: ONE_KEY,
  keyFlags: [["RW", "access", "update"]],
  group: "string",
  since: "8.8.0",
  complexity: "O(1)",
  summary:
    "Increments a number, with optional bounds and an expiry. Returns the new value and the amount added.",
  run(call) {
    const { reply } = call;
    const options = readIncrementOptions(call);
    const { step } = options;
    const results = step.isFloat ? addFloat(call, step, options) : addInteger(call, step, options);
    reply.array(2);
    for (const result of results) {
      if (typeof result === "bigint") reply.integer(result);
      else if (reply.protocol === 2) reply.latin1(result);
      // The text has more digits than reply.double() can write.
      else reply.raw(fromLatin1(`,${result}\r\n`));
    }
  },
};

function addInteger(
  call: Call,
  { by, lower, upper }: Bounded<bigint>,
  options: IncrementOptions,
): [value: bigint, added: bigint] {
  const value = parseInteger(counterText(call, 1) ?? storedText(call));
  if (value === undefined) throw notAnInteger();
  const sum = value + by;
  const bound = sum < lower ? lower : sum > upper ? upper : undefined;
  if (bound !== undefined && !options.saturates) return [value, 0n];
  const result = bound ?? sum;
  const added = result - value;
  if (BigInt.asIntN(64, added) !== added)
    throw new CommandError("ERR applied increment would overflow");
  writeResult(call, options, String(result), added);
  return [result, added];
}

function addFloat(
  call: Call,
  { by, lower, upper }: Bounded<LongDouble>,
  options: IncrementOptions,
): [value: string, added: string] {
  const value = parseLongDouble(storedText(call));
  if (value === undefined) throw notAFloat();
  if (isInfinite(value)) throw new CommandError("ERR value cannot be Infinity");
  const sum = addLongDoubles(value, by);
  let bound = isBelow(sum, lower) ? lower : isBelow(upper, sum) ? upper : undefined;
  // An overflow exceeds even an infinite bound.
  if (isInfinite(sum)) bound ??= sum;
  if (bound !== undefined && !options.saturates) return [formatLongDouble(value), "0"];
  const added = addLongDoubles(bound ?? sum, negate(value));
  if (isInfinite(added)) throw new CommandError("ERR applied increment would be Infinity");
  const result = formatLongDouble(bound ?? sum);
  writeResult(call, options, result);
  return [result, formatLongDouble(added)];
}

/** Returns "0" for a missing key, and "" for a string that is too long to be a number. */
function storedText(call: Call): string {
  const entry = findString(call, 1);
  return entry === 0 ? "0" : (shortText(call.database, entry, MAX_FLOAT_CHARACTERS) ?? "");
}

/** Stores the result and its expiry. `added` is undefined for a float. */
function writeResult(call: Call, options: IncrementOptions, result: string, added?: bigint): void {
  const { database, store } = call;
  const key = call.key(1);
  const entry = database.peek(key);
  const before = entry === 0 ? 0 : database.expiry(entry);
  const expiry = options.keepsExpiry && before !== 0 ? before : (options.expiry ?? before);
  if (expiry !== before && expiry !== 0 && expiry <= store.expiredUpTo) {
    database.remove(key);
    return;
  }
  const isDeclared = isCounter(call, 1);
  if (isDeclared && added !== undefined) addToCounter(call, added);
  else if (isDeclared || !shareString(call, 1, fromLatin1(result), "decimal")) {
    writeText(call, 1, result, expiry);
    return;
  }
  if (expiry !== before) database.setExpiry(key, expiry);
}
