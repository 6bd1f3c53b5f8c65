// HPEXPIRETIME key FIELDS numfields field [field ...]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { tellingExpiry } from "./field-expiry.ts";

export const hpexpiretime: Command = {
  name: "hpexpiretime",
  arity: -5,
  syntax: "key FIELDS numfields field [field ...]",
  flags: ["readonly", "fast"],
  keys: ONE_KEY,
  group: "hash",
  since: "7.4.0",
  complexity: "O(N), N being the number of fields that are named",
  summary: "Returns the Unix time, in milliseconds, at which hash fields expire.",
  kernel: { file: "fields", isShortcut: true },
  ring: { format: "allTypes" },
  run: tellingExpiry({ unitMs: 1, absolute: true }),
};
