// DELEX key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]

import { type Call, type Command, CommandError, ONE_KEY, wrongArity } from "../../store/command.ts";
import { counterText } from "../counter-value.ts";
import { SINCE_VERSION_4 } from "../since-version-4.ts";
import { requireVersion8 } from "../since-version-8.ts";
import { comparesDigest, holds } from "./comparison.ts";

export const delex: Command = {
  ...SINCE_VERSION_4,
  name: "delex",
  arity: -2,
  syntax: "key [IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  // The reply reveals whether the key has a given value.
  keyFlags: [["RW", "access", "delete"]],
  group: "string",
  since: "8.4.0",
  complexity: "O(1), or O(N) for the digest of N bytes",
  summary: "Deletes a key, optionally only if its value or digest equals or differs from a string.",
  run(call) {
    const { args, database, reply } = call;
    if (args.length !== 2 && args.length !== 4) throw wrongArity("delex");
    const isDeleted = (args.length === 2 || meetsCondition(call)) && database.remove(call.key(1));
    reply.integer(isDeleted ? 1 : 0);
  },
};

/** As in Redis, the condition is validated only if the key exists. */
function meetsCondition(call: Call): boolean {
  const entry = call.database.find(call.key(1));
  if (entry === 0) return false;
  if (call.database.isObject(entry) && counterText(call, 1) === undefined) {
    throw new CommandError("ERR Key should be of string type if conditions are specified");
  }
  const word = call.args.word(2);
  if (comparesDigest(word)) requireVersion8(call.store, word, noDigests);
  else if (word !== "ifeq" && word !== "ifne") {
    throw new CommandError("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  }
  return holds(call, { word, index: 3 });
}

const noDigests = () =>
  new CommandError("ERR IFDEQ and IFDNE are not supported; nothing was deleted. Use IFEQ or IFNE");
