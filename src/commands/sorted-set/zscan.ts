// ZSCAN key cursor [MATCH pattern] [COUNT count] [NOSCORES]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { scanMembers } from "./member-scan.ts";

export const zscan: Command<"[bulk, bulk[]]"> = {
  name: "zscan",
  arity: -3,
  syntax: "key cursor [MATCH pattern] [COUNT count] [NOSCORES]",
  flags: ["readonly"],
  keys: ONE_KEY,
  cursor: 2,
  dynomite: { takes: true },
  group: "sorted-set",
  since: "2.8.0",
  complexity: "O(N) for each call, N being the number of members; a walk has 64 calls at most",
  summary:
    "Iterates over a sorted set with a cursor. Returns every member that exists for the whole iteration, with its score.",
  kernel: { file: "scans", isShortcut: true },
  ring: { format: "allTypes" },
  run: scanMembers,
};
