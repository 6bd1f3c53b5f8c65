// SORT key [BY pattern] [LIMIT offset count] [GET pattern …] [ASC | DESC] [ALPHA] [STORE
// destination]

import { withTarget } from "../../base/find-keys.ts";
import { type Command, ONE_KEY } from "../../store/command.ts";
import { patternsOf } from "./sort-patterns.ts";
import { sortElements } from "./sorting.ts";

export const sort: Command = {
  name: "sort",
  arity: -2,
  syntax:
    "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA] [STORE destination]",
  flags: ["write", "denyoom", "movablekeys"],
  keys: ONE_KEY,
  findKeys: withTarget(2),
  keyFlags: [
    ["RO", "access"],
    ["OW", "update"],
  ],
  withoutStore: "sort_ro",
  dynomite: { takes: true, isPassedOn: true },
  group: "generic",
  since: "1.0.0",
  complexity: "O(N+M*log(M)), N being the number of elements and M of those that are returned",
  summary: "Sorts the elements of a list, set or sorted set, and returns or stores the result.",
  dangerous: true,
  ring: { format: "allTypes" },
  patterns: patternsOf,
  kernel: { file: "sort", isShortcut: true, outsideRing: true },
  run: (call) => sortElements(call, true),
};
