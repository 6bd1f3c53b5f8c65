// EXPIRE key seconds [NX | XX | GT | LT]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { setExpiry } from "./expiry.ts";

export const expire: Command<"integer"> = {
  name: "expire",
  arity: -3,
  syntax: "key seconds [NX | XX | GT | LT]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  dynomite: { takes: [3, 3] },
  group: "generic",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Sets a key's time to live in seconds.",
  kernel: { file: "key", most: 4 },
  run(call) {
    setExpiry(call, { unitMs: 1000, absolute: false });
  },
};
