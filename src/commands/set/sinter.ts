// SINTER key [key …]

import { ALL_KEYS, type Command } from "../../store/command.ts";
import { intersection, replyingOf } from "./operations.ts";

export const sinter: Command<"bulk[]"> = {
  name: "sinter",
  arity: -2,
  syntax: "key [key ...]",
  flags: ["readonly"],
  keys: ALL_KEYS,
  dynomite: { takes: true, unordered: 1 },
  group: "set",
  since: "1.0.0",
  complexity: "O(N*M), N being the members of the smallest set and M the number of sets",
  summary: "Returns the intersection of the given sets.",
  ring: { format: "allTypes" },
  kernel: { file: "combinations", isShortcut: true, outsideRing: true },
  run: replyingOf(intersection),
};
