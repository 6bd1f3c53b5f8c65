// BZMPOP timeout numkeys key [key …] MIN | MAX [COUNT count]

import { counted } from "../../base/find-keys.ts";
import { type Command, NO_KEYS } from "../../store/command.ts";
import { popSeveralOrWait } from "../waiting.ts";
import { zmpop } from "./zmpop.ts";

export const bzmpop: Command = {
  name: "bzmpop",
  arity: -5,
  syntax: "timeout numkeys key [key ...] <MIN | MAX> [COUNT count]",
  flags: ["write", "blocking", "movablekeys"],
  keys: NO_KEYS,
  findKeys: counted(2),
  keyFlags: [["RW", "access", "delete"]],
  redisServer: { way: "blocking", tries: { name: "zmpop", timeout: "first" } },
  group: "sorted-set",
  since: "7.0.0",
  complexity:
    "O(K) + O(M*log(N)), K being the number of keys, N the members of the sorted set and M those that are returned",
  summary:
    "Pops the lowest- or highest-scoring members of the first non-empty sorted set. Blocks while all are empty.",
  ring: { format: "allTypes", merge: "first" },
  kernel: { file: "pop-several", isShortcut: true, outsideRing: true },
  run: popSeveralOrWait("zset", zmpop),
};
