// ZMPOP numkeys key [key …] MIN | MAX [COUNT count]

import type { Command } from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { TELL } from "../../store/slices/held-elements.ts";
import { NUMBERED_KEYS } from "../numbered-keys.ts";
import { type Popping, popSeveral } from "../pop-several.ts";

export const zmpop: Command = {
  name: "zmpop",
  arity: -4,
  syntax: "numkeys key [key ...] <MIN | MAX> [COUNT count]",
  flags: ["write", "movablekeys"],
  ...NUMBERED_KEYS,
  keyFlags: [["RW", "access", "delete"]],
  group: "sorted-set",
  since: "7.0.0",
  complexity:
    "O(K) + O(M*log(N)), K being the number of keys, N the members of the sorted set and M those that are returned",
  summary: "Pops the lowest- or highest-scoring members of the first non-empty sorted set.",
  ring: { format: "allTypes", merge: "first" },
  kernel: { file: "pop-several", isShortcut: true, outsideRing: true },
  run: (call) => popSeveral(call, SORTED_SETS),
};

const SORTED_SETS: Popping = {
  kind: KIND.zset,
  ends: ["min", "max"],
  removal: (count, isLast) =>
    isLast
      ? ["zremrangebyrank", String(-count), "-1"]
      : ["zremrangebyrank", "0", String(count - 1)],
  what: TELL.names | TELL.scores | TELL.pairs,
};
