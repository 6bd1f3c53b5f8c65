// LMPOP numkeys key [key …] LEFT | RIGHT [COUNT count]

import type { Command } from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { TELL } from "../../store/slices/held-elements.ts";
import { NUMBERED_KEYS } from "../numbered-keys.ts";
import { type Popping, popSeveral } from "../pop-several.ts";

export const lmpop: Command = {
  name: "lmpop",
  arity: -4,
  syntax: "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
  flags: ["write", "movablekeys"],
  ...NUMBERED_KEYS,
  keyFlags: [["RW", "access", "delete"]],
  group: "list",
  since: "7.0.0",
  complexity: "O(N+M), N being the number of keys and M the number of elements that are returned",
  summary: "Pops elements from the head or tail of the first non-empty list.",
  ring: { format: "allTypes", merge: "first" },
  kernel: { file: "pop-several", isShortcut: true, outsideRing: true },
  run: (call) => popSeveral(call, LISTS),
};

const LISTS: Popping = {
  kind: KIND.list,
  ends: ["left", "right"],
  removal: (count, isLast) =>
    isLast ? ["ltrim", "0", String(-count - 1)] : ["ltrim", String(count), "-1"],
  what: TELL.names,
};
