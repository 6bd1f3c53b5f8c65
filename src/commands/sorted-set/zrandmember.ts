// ZRANDMEMBER key [count [WITHSCORES]]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { replyRandom } from "../random-elements.ts";

export const zrandmember: Command = {
  name: "zrandmember",
  arity: -2,
  syntax: "key [count [WITHSCORES]]",
  flags: ["readonly"],
  keys: ONE_KEY,
  group: "sorted-set",
  since: "6.2.0",
  complexity: "O(N), N being the number of members that are answered",
  summary: "Returns random members of a sorted set.",
  kernel: { file: "random-elements", isShortcut: true },
  ring: { format: "allTypes" },
  run: (call) => replyRandom(call, KIND.zset),
};
