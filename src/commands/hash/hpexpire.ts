// HPEXPIRE key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { expiringAt } from "./field-expiry.ts";

export const hpexpire: Command<"integer[]"> = {
  name: "hpexpire",
  arity: -6,
  syntax: "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  group: "hash",
  since: "7.4.0",
  complexity: "O(N), N being the number of fields that are named",
  summary: "Sets the time to live of hash fields in milliseconds.",
  ring: { format: "allTypes" },
  kernel: { file: "fields", isShortcut: true, outsideRing: true },
  run: expiringAt({ unitMs: 1, absolute: false }),
};
