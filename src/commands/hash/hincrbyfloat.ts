// HINCRBYFLOAT key field increment. The arithmetic is in long-double.ts.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { type Command, CommandError, ONE_FIELD, ONE_KEY } from "../../store/command.ts";
import { findField } from "../hash-value.ts";
import { runWords } from "../kernel-words.ts";
import {
  addLongDoubles,
  formatLongDouble,
  isInfinite,
  type LongDouble,
  parseLongDouble,
} from "../long-double.ts";
import { MAX_FLOAT_CHARACTERS, readFloat } from "../parse.ts";
import { shareField } from "../shares.ts";
import { expireFields, expiriesOf } from "./field-expiry.ts";

export const hincrbyfloat: Command<"bulk"> = {
  name: "hincrbyfloat",
  arity: 4,
  syntax: "key field increment:double",
  flags: ["write", "denyoom", "fast"],
  keys: ONE_KEY,
  keyFlags: [["RW", "access", "update"]],
  dynomite: { takes: true },
  elements: ONE_FIELD,
  group: "hash",
  since: "2.6.0",
  complexity: "O(1)",
  summary: "Increments a hash field by a floating-point number. A missing field starts at 0.",
  kernel: { file: "floats", isShortcut: true, outsideRing: true },
  run(call) {
    const { args, reply } = call;
    const increment = readFloat(args, 3);
    if (isInfinite(increment)) throw new CommandError("ERR value is NaN or Infinity");
    const sum = sumOf(findField(call) ?? ZERO, increment);
    const value = fromLatin1(sum);
    if (!shareField(call, value)) {
      const expiry = expiriesOf(call, [2])[0]!;
      runWords(call, [HSET, call.key(1), call.key(2), value]);
      if (expiry > 0) expireFields(call, [2], expiry);
    }
    reply.latin1(sum);
  },
};

const HSET = fromLatin1("hset");
const ZERO = fromLatin1("0");

function sumOf(before: Uint8Array, increment: LongDouble): string {
  const isShort = before.length <= MAX_FLOAT_CHARACTERS;
  const value = isShort ? parseLongDouble(latin1(before)) : undefined;
  if (value === undefined) throw new CommandError("ERR hash value is not a float");
  const sum = addLongDoubles(value, increment);
  if (isInfinite(sum)) throw new CommandError("ERR increment would produce NaN or Infinity");
  return formatLongDouble(sum);
}
