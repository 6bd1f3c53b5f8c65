// ZDIFFSTORE destination numkeys key [key …]

import { countedBehindTarget } from "../../base/find-keys.ts";
import { type Command, ONE_KEY } from "../../store/command.ts";
import { difference, storingOf } from "./operations.ts";

export const zdiffstore: Command = {
  name: "zdiffstore",
  arity: -4,
  syntax: "destination numkeys key [key ...]",
  flags: ["write", "denyoom", "movablekeys"],
  keys: ONE_KEY,
  findKeys: countedBehindTarget(2),
  keyFlags: [
    ["OW", "update"],
    ["RO", "access"],
  ],
  group: "sorted-set",
  since: "6.2.0",
  complexity: "O(N) + O(M*log(M)), N being the members of all sources and M those of the result",
  summary:
    "Stores the difference between the first sorted set and the others, and returns its size.",
  ring: { format: "allTypes" },
  kernel: { file: "combinations", isShortcut: true, outsideRing: true },
  run: storingOf(difference, { isDifference: true }),
};
