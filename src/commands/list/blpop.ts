// BLPOP key [key …] timeout

import { ALL_BUT_LAST, type Command } from "../../store/command.ts";
import { popFirst } from "../waiting.ts";
import { lpop } from "./lpop.ts";

export const blpop: Command<"[bulk, bulk] | null"> = {
  name: "blpop",
  arity: -3,
  syntax: "key [key ...] timeout",
  flags: ["write", "noscript", "blocking"],
  keys: ALL_BUT_LAST,
  keyFlags: [["RW", "access", "delete"]],
  redisServer: { way: "blocking", tries: { name: "lpop", eachKey: true } },
  group: "list",
  since: "2.0.0",
  complexity: "O(N), N being the number of keys",
  summary: "Pops the head of the first non-empty list. Blocks while all the lists are empty.",
  kernel: { file: "blocking", isShortcut: true },
  ring: { format: "allTypes", merge: "first" },
  run: popFirst("list", lpop, 1),
};
