// BLMOVE source destination LEFT | RIGHT LEFT | RIGHT timeout

import { type Command, syntaxError } from "../../store/command.ts";
import { readSeconds, runOrWait } from "../waiting.ts";
import { lmove } from "./lmove.ts";

export const blmove: Command<"bulk | null"> = {
  name: "blmove",
  arity: 6,
  syntax: "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout",
  flags: ["write", "denyoom", "noscript", "blocking"],
  keys: { first: 1, last: 2, step: 1 },
  keyFlags: [
    ["RW", "access", "delete"],
    ["RW", "insert"],
  ],
  redisServer: { way: "blocking", tries: { name: "lmove" } },
  group: "list",
  since: "6.2.0",
  complexity: "O(1)",
  summary:
    "Moves the head or tail element of a list to another list. Blocks while the source is empty.",
  kernel: { file: "blocking", isShortcut: true, outsideRing: true },
  ring: { format: "allTypes" },
  run(call) {
    if (![3, 4].every((index) => /^(?:left|right)$/.test(call.args.word(index)))) {
      throw syntaxError();
    }
    const timeoutMs = readSeconds(call, 5);
    const waitRequest = { type: "list", keys: [1], timeoutMs, isOfOne: true } as const;
    runOrWait(call, lmove, ["lmove", 1, 2, 3, 4], waitRequest);
  },
};
