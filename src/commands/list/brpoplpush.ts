// BRPOPLPUSH source destination timeout

import type { Command } from "../../store/command.ts";
import { readSeconds, runOrWait } from "../waiting.ts";
import { rpoplpush } from "./rpoplpush.ts";

export const brpoplpush: Command = {
  name: "brpoplpush",
  arity: 4,
  syntax: "source destination timeout",
  flags: ["write", "denyoom", "noscript", "blocking"],
  keys: { first: 1, last: 2, step: 1 },
  keyFlags: [
    ["RW", "access", "delete"],
    ["RW", "insert"],
  ],
  redisServer: { way: "blocking", tries: { name: "rpoplpush" } },
  group: "list",
  since: "2.2.0",
  complexity: "O(1)",
  summary:
    "Moves the tail element of a list to the head of another list. Blocks while the source is empty.",
  kernel: { file: "blocking", isShortcut: true, outsideRing: true },
  ring: { format: "allTypes" },
  run(call) {
    const timeoutMs = readSeconds(call, 3);
    const waitRequest = { type: "list", keys: [1], timeoutMs, isOfOne: true } as const;
    runOrWait(call, rpoplpush, ["rpoplpush", 1, 2], waitRequest);
  },
};
