// SRANDMEMBER key [count]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { replyRandom } from "../random-elements.ts";

export const srandmember: Command<"bulk | null; count: bulk[]"> = {
  name: "srandmember",
  arity: -2,
  syntax: "key [count]",
  flags: ["readonly"],
  keys: ONE_KEY,
  dynomite: { takes: [2, 2], isRandom: true },
  group: "set",
  since: "1.0.0",
  complexity: "O(N), N being the number of members that are answered",
  summary: "Returns random members of a set.",
  kernel: { file: "random-elements", isShortcut: true },
  ring: { format: "allTypes" },
  run: (call) => replyRandom(call, KIND.set),
};
