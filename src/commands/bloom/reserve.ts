// BF.RESERVE key error_rate capacity [EXPANSION expansion] [NONSCALING]

import { type Call, type Command, CommandError, wrongArity } from "../../store/command.ts";
import {
  DEFAULTS,
  type FilterParameters,
  readCapacity,
  readErrorRate,
  readExpansion,
} from "./parameters.ts";
import { createFilter, FILTER_FACTS, findFilter } from "./stored-filter.ts";

const FIRST_OPTION = 4;
const MAX_ARGUMENTS = 7;

export const bfReserve: Command<"OK"> = {
  ...FILTER_FACTS,
  name: "bf.reserve",
  arity: -4,
  syntax: "key error_rate:double capacity:integer [EXPANSION expansion:integer] [NONSCALING]",
  flags: ["write", "denyoom", "fast"],
  complexity: "O(1)",
  summary: "Creates an empty Bloom filter with an error rate and a capacity.",
  run(call) {
    const parameters = readParameters(call);
    if (findFilter(call) !== undefined) throw new CommandError("ERR item exists");
    createFilter(call, parameters);
    call.reply.ok();
  },
};

/** As in Redis, unknown options are ignored. */
function readParameters({ args }: Call): FilterParameters {
  if (args.length > MAX_ARGUMENTS) throw wrongArity("bf.reserve");
  const errorRate = readErrorRate(args, 2);
  const capacity = readCapacity(args, 3);
  const words = Array.from({ length: args.length }, (_, index) => args.word(index));
  const isScaling = !words.includes("nonscaling", FIRST_OPTION);
  const valueAt = words.indexOf("expansion", FIRST_OPTION) + 1;
  if (valueAt === 0) return { ...DEFAULTS, errorRate, capacity, isScaling };
  if (valueAt === args.length) throw new CommandError("ERR no expansion");
  const expansion = readExpansion(args, valueAt);
  if (expansion !== 0 && !isScaling) throw new CommandError("Nonscaling filters cannot expand");
  return { errorRate, capacity, expansion, isScaling };
}
