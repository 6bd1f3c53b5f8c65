// HSCAN key cursor [MATCH pattern] [COUNT count] [NOVALUES]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { scanElements } from "../element-scan.ts";

export const hscan: Command<"[bulk, bulk[]]"> = {
  name: "hscan",
  arity: -3,
  syntax: "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
  flags: ["readonly"],
  keys: ONE_KEY,
  dynomite: { takes: true },
  cursor: 2,
  group: "hash",
  since: "2.8.0",
  complexity: "O(1) for each call, O(N) for all calls of a walk through N fields",
  summary:
    "Iterates over a hash with a cursor. Returns every field that exists for the whole iteration.",
  kernel: { file: "scans", isShortcut: true },
  run: (call) => scanElements(call, KIND.hash),
};
