// SUNION key [key …]

import { ALL_KEYS, type Command } from "../../store/command.ts";
import { inIntsetOrder, replyingOf, union } from "./operations.ts";

export const sunion: Command<"bulk[]"> = {
  name: "sunion",
  arity: -2,
  syntax: "key [key ...]",
  flags: ["readonly"],
  keys: ALL_KEYS,
  dynomite: { takes: true, unordered: 1 },
  group: "set",
  since: "1.0.0",
  complexity: "O(N), N being the members of all sets",
  summary: "Returns the union of the given sets.",
  ring: { format: "allTypes" },
  kernel: { file: "combinations", isShortcut: true, outsideRing: true },
  run: replyingOf(inIntsetOrder(union)),
};
