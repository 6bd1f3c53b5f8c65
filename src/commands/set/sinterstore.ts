// SINTERSTORE destination key [key …]

import { ALL_KEYS, type Command } from "../../store/command.ts";
import { intersection, storingOf } from "./operations.ts";

export const sinterstore: Command<"integer"> = {
  name: "sinterstore",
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
  complexity: "O(N*M), N being the members of the smallest set and M the number of sets",
  summary: "Stores the intersection of sets and returns its size.",
  ring: { format: "allTypes" },
  kernel: { file: "combinations", isShortcut: true, outsideRing: true },
  run: storingOf(intersection),
};
