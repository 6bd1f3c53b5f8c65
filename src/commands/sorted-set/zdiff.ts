// ZDIFF numkeys key [key …] [WITHSCORES]

import type { Command } from "../../store/command.ts";
import { NUMBERED_KEYS } from "../numbered-keys.ts";
import { difference, replyingOf } from "./operations.ts";

export const zdiff: Command = {
  name: "zdiff",
  arity: -3,
  syntax: "numkeys key [key ...] [WITHSCORES]",
  flags: ["readonly", "movablekeys"],
  ...NUMBERED_KEYS,
  group: "sorted-set",
  since: "6.2.0",
  complexity: "O(N) + O(M*log(M)), N being the members of all sources and M those of the result",
  summary: "Returns the difference between the first sorted set and the other sorted sets.",
  ring: { format: "allTypes" },
  kernel: { file: "combinations", isShortcut: true, outsideRing: true },
  run: replyingOf(difference, { isDifference: true }),
};
