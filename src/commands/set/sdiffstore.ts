// SDIFFSTORE destination key [key …]

import { ALL_KEYS, type Command } from "../../store/command.ts";
import { difference, storingOf } from "./operations.ts";

export const sdiffstore: Command<"integer"> = {
  name: "sdiffstore",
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
  summary: "Stores the difference between the first set and the other sets, and returns its size.",
  ring: { format: "allTypes" },
  kernel: { file: "combinations", isShortcut: true, outsideRing: true },
  run: storingOf(difference),
};
