// BLMPOP timeout numkeys key [key …] LEFT | RIGHT [COUNT count]

import { counted } from "../../base/find-keys.ts";
import { type Command, NO_KEYS } from "../../store/command.ts";
import { popSeveralOrWait } from "../waiting.ts";
import { lmpop } from "./lmpop.ts";

export const blmpop: Command = {
  name: "blmpop",
  arity: -5,
  syntax: "timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
  flags: ["write", "blocking", "movablekeys"],
  keys: NO_KEYS,
  findKeys: counted(2),
  keyFlags: [["RW", "access", "delete"]],
  redisServer: { way: "blocking", tries: { name: "lmpop", timeout: "first" } },
  group: "list",
  since: "7.0.0",
  complexity: "O(N+M), N being the number of keys and M the number of elements that are returned",
  summary: "Pops elements from the first non-empty list. Blocks while all the lists are empty.",
  ring: { format: "allTypes", merge: "first" },
  kernel: { file: "pop-several", isShortcut: true, outsideRing: true },
  run: popSeveralOrWait("list", lmpop),
};
