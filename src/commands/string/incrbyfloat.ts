// INCRBYFLOAT key increment. The arithmetic is in long-double.ts.

import { type Command, CommandError, ONE_KEY } from "../../store/command.ts";
import { addLongDoubles, formatLongDouble, isInfinite, parseLongDouble } from "../long-double.ts";
import { MAX_FLOAT_CHARACTERS, notAFloat, readFloat } from "../parse.ts";
import { findString, shortText } from "../string-value.ts";
import { writeSum } from "./incr.ts";

export const incrbyfloat: Command<"bulk"> = {
  name: "incrbyfloat",
  arity: 3,
  syntax: "key increment:double",
  flags: ["write", "denyoom", "fast"],
  keys: ONE_KEY,
  keyFlags: [["RW", "access", "update"]],
  dynomite: { takes: true },
  group: "string",
  since: "2.6.0",
  complexity: "O(1)",
  summary: "Increments a number by a floating-point amount. A missing key starts at 0.",
  kernel: { file: "floats", isShortcut: true, outsideRing: true },
  run(call) {
    const { database } = call;
    const entry = findString(call, 1);
    const text = entry === 0 ? "0" : shortText(database, entry, MAX_FLOAT_CHARACTERS);
    const value = text === undefined ? undefined : parseLongDouble(text);
    if (value === undefined) throw notAFloat();
    const sum = addLongDoubles(value, readFloat(call.args, 2));
    if (isInfinite(sum)) {
      throw new CommandError("ERR increment would produce NaN or Infinity");
    }
    const result = formatLongDouble(sum);
    writeSum(call, entry, result);
    call.reply.latin1(result);
  },
};
