// HRANDFIELD key [count [WITHVALUES]]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { replyRandom } from "../random-elements.ts";

export const hrandfield: Command = {
  name: "hrandfield",
  arity: -2,
  syntax: "key [count [WITHVALUES]]",
  flags: ["readonly"],
  keys: ONE_KEY,
  group: "hash",
  since: "6.2.0",
  complexity: "O(N), N being the number of fields that are answered",
  summary: "Returns random fields of a hash.",
  kernel: { file: "random-elements", isShortcut: true },
  run: (call) => replyRandom(call, KIND.hash),
};
