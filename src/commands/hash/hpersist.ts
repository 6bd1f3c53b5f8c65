// HPERSIST key FIELDS numfields field [field ...]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { keepFields } from "./field-expiry.ts";

export const hpersist: Command<"integer[]"> = {
  name: "hpersist",
  arity: -5,
  syntax: "key FIELDS numfields field [field ...]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  group: "hash",
  since: "7.4.0",
  complexity: "O(N), N being the number of fields that are named",
  summary: "Removes the time to live of hash fields, so that they no longer expire.",
  ring: { format: "allTypes" },
  kernel: { file: "fields", isShortcut: true, outsideRing: true },
  run: keepFields,
};
