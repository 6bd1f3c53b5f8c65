// HINCRBY key field increment

import { type Command, CommandError, ONE_FIELD, ONE_KEY } from "../command.ts";
import { changeHash, textOf } from "../hash-value.ts";
import { MAX_INTEGER_CHARACTERS, parseInteger, readInteger } from "../parse.ts";
import { kernelOr } from "../standalone-only.ts";

export const hincrby: Command = {
  name: "hincrby",
  arity: 4,
  syntax: "key field increment",
  flags: ["write", "denyoom", "fast"],
  keys: ONE_KEY,
  keyFlags: [["RW", "access", "update"]],
  dynomite: { takes: true },
  elements: ONE_FIELD,
  group: "hash",
  since: "2.0.0",
  complexity: "O(1)",
  summary: "Increments a hash field by an integer. A missing field starts at 0.",
  kernel: { file: "hashes", alone: true },
  run: kernelOr((call) => {
    const { args, reply, store } = call;
    const increment = readInteger(args, 3);
    const sum = changeHash(call, (hash) => {
      const field = args.text(2);
      const before = hash.get(field) ?? "0";
      const isShort = before.length <= MAX_INTEGER_CHARACTERS;
      const value = isShort ? parseInteger(textOf(before)) : undefined;
      if (value === undefined) throw new CommandError("ERR hash value is not an integer");
      const sum = value + increment;
      if (BigInt.asIntN(64, sum) !== sum) {
        throw new CommandError("ERR increment or decrement would overflow");
      }
      hash.set(field, String(sum), store.hashLimits);
      return sum;
    });
    reply.integer(sum);
  }),
};
