// HEXPIRE key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { expiringAt } from "./field-expiry.ts";

export const hexpire: Command<"integer[]"> = {
  name: "hexpire",
  arity: -6,
  syntax: "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  group: "hash",
  since: "7.4.0",
  complexity: "O(N), N being the number of fields that are named",
  summary: "Sets the time to live of hash fields in seconds.",
  kernel: { file: "fields", isShortcut: true, outsideRing: true },
  ring: { format: "allTypes" },
  run: expiringAt({ unitMs: 1000, absolute: false }),
};
