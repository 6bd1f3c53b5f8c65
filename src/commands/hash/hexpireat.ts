// HEXPIREAT key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { expiringAt } from "./field-expiry.ts";

export const hexpireat: Command = {
  name: "hexpireat",
  arity: -6,
  syntax: "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  group: "hash",
  since: "7.4.0",
  complexity: "O(N), N being the number of fields that are named",
  summary: "Sets hash fields to expire at a Unix time in seconds.",
  ring: { format: "allTypes" },
  kernel: { file: "fields", isShortcut: true, outsideRing: true },
  run: expiringAt({ unitMs: 1000, absolute: true }),
};
