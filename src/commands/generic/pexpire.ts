// PEXPIRE key milliseconds [NX | XX | GT | LT]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { setExpiry } from "./expiry.ts";

export const pexpire: Command<"integer"> = {
  name: "pexpire",
  arity: -3,
  syntax: "key milliseconds [NX | XX | GT | LT]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  dynomite: { takes: [3, 3] },
  group: "generic",
  since: "2.6.0",
  complexity: "O(1)",
  summary: "Sets a key's time to live in milliseconds.",
  kernel: { file: "key", most: 4 },
  run(call) {
    setExpiry(call, { unitMs: 1, absolute: false });
  },
};
