// PEXPIREAT key unix-time-milliseconds [NX | XX | GT | LT]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { setExpiry } from "./expiry.ts";

export const pexpireat: Command<"integer"> = {
  name: "pexpireat",
  arity: -3,
  syntax: "key unix-time-milliseconds [NX | XX | GT | LT]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  dynomite: { takes: [3, 3] },
  group: "generic",
  since: "2.6.0",
  complexity: "O(1)",
  summary: "Sets a key to expire at a Unix time in milliseconds.",
  kernel: { file: "key", isShortcut: true },
  run(call) {
    setExpiry(call, { unitMs: 1, absolute: true });
  },
};
