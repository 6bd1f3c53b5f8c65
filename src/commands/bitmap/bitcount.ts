// BITCOUNT key [start end [BYTE | BIT]]

import { type Call, type Command, ONE_KEY, syntaxError } from "../../store/command.ts";
import type { Computation } from "../../store/slices/computation.ts";
import { type CommandKeys, lookThrough } from "../long-look.ts";
import { isReversed, type Range, readInteger } from "../parse.ts";
import { findString } from "../string-value.ts";
import { partsOf, readUnit, resolveBits, STEP_BITS } from "./bit-range.ts";
import { countOnes } from "./bits.ts";

export const bitcount: Command<"integer"> = {
  name: "bitcount",
  arity: -2,
  syntax: "key [start end [BYTE | BIT]]",
  flags: ["readonly"],
  keys: ONE_KEY,
  dynomite: { takes: [2, 4] },
  group: "bitmap",
  since: "2.6.0",
  complexity: "O(N), N being the bytes looked at",
  summary: "Counts the set bits in a string, or in a range of it.",
  kernel: { file: "bits", isShortcut: true },
  run(call) {
    const { database, reply } = call;
    const entry = findString(call, 1);
    // For a missing key, the other arguments are not validated.
    const range = entry === 0 ? undefined : readRange(call, database.length(entry));
    if (range === undefined) {
      reply.integer(0);
      return;
    }
    lookThrough(call, [1], range.last - range.first > STEP_BITS, {
      compute: (keys) => countIn(keys, range),
      tell(count, reply) {
        reply.integer(count);
      },
    });
  },
};

function readRange({ args }: Call, length: number): Range | undefined {
  if (args.length === 2) return resolveBits(0n, -1n, "byte", length);
  if (args.length > 5) throw syntaxError();
  const start = readInteger(args, 2);
  // Valkey accepts a start without an end.
  const end = args.length === 3 ? -1n : readInteger(args, 3);
  if (isReversed(start, end)) return undefined;
  return resolveBits(start, end, args.length === 5 ? readUnit(args, 4) : "byte", length);
}

function* countIn(keys: CommandKeys, range: Range): Computation<number> {
  let count = 0;
  for (const part of partsOf(range)) {
    count += countOnes(keys.store.kernel, keys.database.value(findString(keys, 1)), part);
    if (part.last < range.last) yield;
  }
  return count;
}
