// ZUNION numkeys key [key …] [WEIGHTS weight …] [AGGREGATE SUM | MIN | MAX | COUNT] [WITHSCORES]

import type { Command } from "../../store/command.ts";
import { NUMBERED_KEYS } from "../numbered-keys.ts";
import { replyingOf, union } from "./operations.ts";

export const zunion: Command = {
  name: "zunion",
  arity: -3,
  syntax:
    "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
  flags: ["readonly", "movablekeys"],
  ...NUMBERED_KEYS,
  group: "sorted-set",
  since: "6.2.0",
  complexity: "O(N) + O(M*log(M)), N being the members of all sources and M those of the result",
  summary: "Returns the union of sorted sets, combining scores by sum, minimum or maximum.",
  ring: { format: "allTypes" },
  kernel: { file: "combinations", isShortcut: true, outsideRing: true },
  run: replyingOf(union),
};
