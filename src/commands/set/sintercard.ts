// SINTERCARD numkeys key [key …] [LIMIT limit]

import { type Call, type Command, CommandError, syntaxError } from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { counted } from "../../store/slices/computation.ts";
import { combine } from "../../store/sources.ts";
import { NUMBERED_KEYS, readCount, readKeys } from "../numbered-keys.ts";
import { intersection } from "./operations.ts";

export const sintercard: Command<"integer"> = {
  name: "sintercard",
  arity: -3,
  syntax: "numkeys key [key ...] [LIMIT limit]",
  flags: ["readonly", "movablekeys"],
  ...NUMBERED_KEYS,
  group: "set",
  since: "7.0.0",
  complexity: "O(N*M), N being the members of the smallest set and M the number of sets",
  summary: "Counts the members in the intersection of sets, up to an optional limit.",
  ring: { format: "allTypes" },
  kernel: { file: "combinations", isShortcut: true, outsideRing: true },
  run(call) {
    const keys = readKeys(call, tooMany);
    const limit = readLimit(call, 2 + keys.length) || Number.POSITIVE_INFINITY;
    combine(call, keys, [KIND.set], () => ({
      compute: (sources) => counted(intersection(sources), limit),
      tell(count, reply) {
        reply.integer(count);
      },
    }));
  },
};

const tooMany = () => new CommandError("ERR Number of keys can't be greater than number of args");

function readLimit(call: Call, from: number): number {
  let limit = 0;
  for (let i = from; i < call.args.length; i += 2) {
    if (call.args.word(i) !== "limit" || i + 1 === call.args.length) throw syntaxError();
    limit = readCount(call, i + 1, 0, "LIMIT can't be negative");
  }
  return limit;
}
