// SUNIONSTORE destination key [key …]

import { ALL_KEYS, type Command } from "../../store/command.ts";
import { storedUnion, storingOf } from "./operations.ts";

export const sunionstore: Command<"integer"> = {
  name: "sunionstore",
  arity: -3,
  syntax: "destination key [key ...]",
  flags: ["write", "denyoom"],
  keys: ALL_KEYS,
  keyFlags: [
    ["OW", "update"],
    ["RO", "access"],
  ],
  dynomite: { takes: true },
  group: "set",
  since: "1.0.0",
  complexity: "O(N), N being the members of all sets",
  summary: "Stores the union of sets and returns its size.",
  ring: { format: "allTypes" },
  kernel: { file: "combinations", isShortcut: true, outsideRing: true },
  run: storingOf(storedUnion),
};
