// BRPOP key [key …] timeout

import { ALL_BUT_LAST, type Command } from "../../store/command.ts";
import { popFirst } from "../waiting.ts";
import { rpop } from "./rpop.ts";

export const brpop: Command<"[bulk, bulk] | null"> = {
  name: "brpop",
  arity: -3,
  syntax: "key [key ...] timeout",
  flags: ["write", "noscript", "blocking"],
  keys: ALL_BUT_LAST,
  keyFlags: [["RW", "access", "delete"]],
  redisServer: { way: "blocking", tries: { name: "rpop", eachKey: true } },
  group: "list",
  since: "2.0.0",
  complexity: "O(N), N being the number of keys",
  summary: "Pops the tail of the first non-empty list. Blocks while all the lists are empty.",
  kernel: { file: "blocking", isShortcut: true },
  ring: { format: "allTypes", merge: "first" },
  run: popFirst("list", rpop, 1),
};
