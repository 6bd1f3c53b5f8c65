// BITPOS key bit [start [end [BYTE | BIT]]]

import { type Command, CommandError, ONE_KEY, syntaxError } from "../../store/command.ts";
import type { Computation } from "../../store/slices/computation.ts";
import { type CommandKeys, lookThrough } from "../long-look.ts";
import { type Range, readInteger } from "../parse.ts";
import { findString } from "../string-value.ts";
import { partsOf, readUnit, resolveBits, STEP_BITS } from "./bit-range.ts";
import { findBit } from "./bits.ts";

export const bitpos: Command<"integer"> = {
  name: "bitpos",
  arity: -3,
  syntax: "key bit [start [end [BYTE | BIT]]]",
  flags: ["readonly"],
  keys: ONE_KEY,
  group: "bitmap",
  since: "2.8.7",
  complexity: "O(N), N being the bytes looked at",
  summary: "Returns the position of the first 0 or 1 bit in a string, or in a range of it.",
  kernel: { file: "bits", isShortcut: true },
  run(call) {
    const { args, database, reply } = call;
    const wanted = readInteger(args, 2);
    if (wanted !== 0n && wanted !== 1n) {
      throw new CommandError("ERR The bit argument must be 1 or 0.");
    }
    const bit = wanted === 1n ? 1 : 0;
    const entry = findString(call, 1);
    // A missing key counts as endless zeros, and the other arguments are not validated.
    if (entry === 0) {
      reply.integer(bit === 1 ? -1 : 0);
      return;
    }
    if (args.length > 6) throw syntaxError();
    const start = args.length > 3 ? readInteger(args, 3) : 0n;
    const unit = args.length > 5 ? readUnit(args, 5) : "byte";
    const end = args.length > 4 ? readInteger(args, 4) : -1n;
    const length = database.length(entry);
    const range = resolveBits(start, end, unit, length);
    if (range === undefined) {
      reply.integer(-1);
      return;
    }
    // Without an explicit end, the string counts as padded with zeros.
    const missing = bit === 0 && args.length <= 4 ? length * 8 : -1;
    lookThrough(call, [1], range.last - range.first > STEP_BITS, {
      compute: (keys) => findIn(keys, range, bit, missing),
      tell(position, reply) {
        reply.integer(position);
      },
    });
  },
};

function* findIn(
  keys: CommandKeys,
  range: Range,
  bit: 0 | 1,
  missing: number,
): Computation<number> {
  for (const part of partsOf(range)) {
    const position = findBit(keys.database.value(findString(keys, 1)), bit, part);
    if (position !== -1) return position;
    if (part.last < range.last) yield;
  }
  return missing;
}
