// EXPIRETIME key

import { type Command, ONE_KEY } from "../../store/command.ts";
import { replyExpiry } from "./expiry.ts";

export const expiretime: Command<"integer"> = {
  name: "expiretime",
  arity: 2,
  syntax: "key",
  flags: ["readonly", "fast"],
  keys: ONE_KEY,
  group: "generic",
  since: "7.0.0",
  complexity: "O(1)",
  summary: "Returns the Unix time, in seconds, at which a key expires.",
  kernel: { file: "key", isShortcut: true },
  run(call) {
    replyExpiry(call, { unitMs: 1000, absolute: true });
  },
};
