// SSCAN key cursor [MATCH pattern] [COUNT count]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { scanElements } from "../element-scan.ts";

export const sscan: Command<"[bulk, bulk[]]"> = {
  name: "sscan",
  arity: -3,
  syntax: "key cursor [MATCH pattern] [COUNT count]",
  flags: ["readonly"],
  keys: ONE_KEY,
  cursor: 2,
  dynomite: { takes: true },
  group: "set",
  since: "2.8.0",
  complexity: "O(1) for each call, O(N) for all calls of a walk through N members",
  summary:
    "Iterates over a set with a cursor. Returns every member that exists for the whole iteration.",
  kernel: { file: "scans", isShortcut: true },
  ring: { format: "allTypes" },
  run: (call) => scanElements(call, KIND.set),
};
