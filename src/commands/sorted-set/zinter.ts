// ZINTER numkeys key [key …] [WEIGHTS weight …] [AGGREGATE SUM | MIN | MAX | COUNT] [WITHSCORES]

import type { Command } from "../../store/command.ts";
import { NUMBERED_KEYS } from "../numbered-keys.ts";
import { intersection, replyingOf } from "./operations.ts";

export const zinter: Command = {
  name: "zinter",
  arity: -3,
  syntax:
    "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
  flags: ["readonly", "movablekeys"],
  ...NUMBERED_KEYS,
  group: "sorted-set",
  since: "6.2.0",
  complexity:
    "O(N*K) + O(M*log(M)), N being the members of the smallest of K sources and M those of the result",
  summary: "Returns the intersection of the given sorted sets.",
  ring: { format: "allTypes" },
  kernel: { file: "combinations", isShortcut: true, outsideRing: true },
  run: replyingOf(intersection),
};
