// SORT_RO key [BY pattern] [LIMIT offset count] [GET pattern …] [ASC | DESC] [ALPHA]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { patternsOf } from "./sort-patterns.ts";
import { sortElements } from "./sorting.ts";

export const sortRo: Command = {
  name: "sort_ro",
  arity: -2,
  syntax:
    "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]",
  flags: ["readonly", "movablekeys"],
  keys: ONE_KEY,
  group: "generic",
  since: "7.0.0",
  complexity: "O(N+M*log(M)), N being the number of elements and M of those that are returned",
  summary: "Returns the elements of a list, set or sorted set in sorted order.",
  dangerous: true,
  ring: { format: "allTypes" },
  patterns: patternsOf,
  kernel: { file: "sort", isShortcut: true, outsideRing: true },
  run: (call) => sortElements(call, false),
};
