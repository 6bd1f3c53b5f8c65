// ZUNIONSTORE destination numkeys key [key …] [WEIGHTS weight …] [AGGREGATE SUM | MIN | MAX | COUNT]

import { countedBehindTarget } from "../../base/find-keys.ts";
import { type Command, ONE_KEY } from "../../store/command.ts";
import { storingOf, union } from "./operations.ts";

export const zunionstore: Command<"integer"> = {
  name: "zunionstore",
  arity: -4,
  syntax:
    "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]",
  flags: ["write", "denyoom", "movablekeys"],
  keys: ONE_KEY,
  findKeys: countedBehindTarget(2),
  keyFlags: [
    ["OW", "update"],
    ["RO", "access"],
  ],
  dynomite: { takes: true, isPassedOn: true },
  group: "sorted-set",
  since: "2.0.0",
  complexity: "O(N) + O(M*log(M)), N being the members of all sources and M those of the result",
  summary: "Stores the union of sorted sets and returns its size.",
  ring: { format: "allTypes" },
  kernel: { file: "combinations", isShortcut: true, outsideRing: true },
  run: storingOf(union),
};
