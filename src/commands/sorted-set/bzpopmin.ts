// BZPOPMIN key [key …] timeout

import { ALL_BUT_LAST, type Command } from "../../store/command.ts";
import { popFirst } from "../waiting.ts";
import { zpopmin } from "./zpopmin.ts";

export const bzpopmin: Command<"[bulk, bulk, double] | null"> = {
  name: "bzpopmin",
  arity: -3,
  syntax: "key [key ...] timeout",
  flags: ["write", "noscript", "blocking", "fast"],
  keys: ALL_BUT_LAST,
  keyFlags: [["RW", "access", "delete"]],
  redisServer: { way: "blocking", tries: { name: "zpopmin", eachKey: true } },
  group: "sorted-set",
  since: "5.0.0",
  complexity: "O(log(N)), N being the number of members",
  summary:
    "Pops the lowest-scoring member of the first non-empty sorted set. Blocks while all are empty.",
  kernel: { file: "blocking", isShortcut: true },
  ring: { format: "allTypes", merge: "first" },
  run: popFirst("zset", zpopmin, 2),
};
