// BF.INSERT key [CAPACITY capacity] [ERROR error] [EXPANSION expansion] [NOCREATE] [NONSCALING] ITEMS item [item ...]

import { fromLatin1 } from "../../base/latin1.ts";
import { type Call, type Command, CommandError, wrongArity } from "../../store/command.ts";
import { runInKernel } from "../kernel-command.ts";
import { type Word, withWords } from "../kernel-words.ts";
import { DEFAULTS, readCapacity, readErrorRate, readExpansion } from "./parameters.ts";
import { createFilter, FILTER_FACTS, findFilter, requireFilter } from "./stored-filter.ts";

const MADD = /* @__PURE__ */ fromLatin1("BF.MADD");

/** The options with a value. Redis recognizes all options by their first letters. */
const NUMBERS = [
  { start: "er", name: "errorRate", read: readErrorRate, error: "Bad error rate" },
  { start: "e", name: "expansion", read: readExpansion, error: "Bad expansion" },
  { start: "c", name: "capacity", read: readCapacity, error: "Bad capacity" },
] as const;

export const bfInsert: Command = {
  ...FILTER_FACTS,
  name: "bf.insert",
  arity: -4,
  syntax:
    "key [CAPACITY capacity:integer] [ERROR error:double] [EXPANSION expansion:integer] [NOCREATE] [NONSCALING] ITEMS item [item ...]",
  flags: ["write", "denyoom"],
  complexity: "O(N*K), N being the number of items and K the number of hashes",
  summary: "Adds items to a Bloom filter, and creates a missing filter with the given parameters.",
  run(call) {
    const { args, database, reply, store } = call;
    const { parameters, mayCreate, firstItem } = readOptions(call);
    if (!mayCreate) requireFilter(call);
    else if (findFilter(call) === undefined) createFilter(call, parameters);
    const words: Word[] = [MADD, call.key(1)];
    for (let index = firstItem; index < args.length; index++) words.push(call.key(index));
    withWords(store, words, (madd) => runInKernel({ store, database, args: madd, reply }));
  },
};

function readOptions({ args }: Call) {
  const parameters = { ...DEFAULTS };
  let mayCreate = true;
  for (let index = 2; index < args.length; index++) {
    const word = args.word(index);
    const number = NUMBERS.find(({ start }) => word.startsWith(start));
    if (number !== undefined || word.startsWith("i")) {
      if (++index === args.length) break;
      if (number === undefined) return { parameters, mayCreate, firstItem: index };
      parameters[number.name] = number.read(args, index, number.error);
    } else if (word.startsWith("noc")) mayCreate = false;
    else if (word.startsWith("n")) parameters.isScaling = false;
    else throw new CommandError("Unknown argument received");
  }
  throw wrongArity("bf.insert");
}
