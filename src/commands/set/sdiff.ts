// SDIFF key [key …]

import { ALL_KEYS, type Command } from "../../store/command.ts";
import { difference, inIntsetOrder, replyingOf } from "./operations.ts";

export const sdiff: Command<"bulk[]"> = {
  name: "sdiff",
  arity: -2,
  syntax: "key [key ...]",
  flags: ["readonly"],
  keys: ALL_KEYS,
  dynomite: { takes: true, unordered: 1 },
  group: "set",
  since: "1.0.0",
  complexity: "O(N), N being the members of all sets",
  summary: "Returns the difference between the first set and the other sets.",
  ring: { format: "allTypes" },
  kernel: { file: "combinations", isShortcut: true, outsideRing: true },
  run: replyingOf(inIntsetOrder(difference)),
};
