// PFADD key [element …]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { readSketch, writeSketch } from "./sketch-value.ts";

export const pfadd: Command<"integer"> = {
  name: "pfadd",
  arity: -2,
  syntax: "key [element [element ...]]",
  flags: ["write", "denyoom", "fast"],
  keys: ONE_KEY,
  keyFlags: [["RW", "insert"]],
  dynomite: { takes: true },
  group: "hyperloglog",
  since: "2.8.9",
  complexity: "O(1) for each element",
  summary:
    "Adds elements to a HyperLogLog. Returns 1 if the estimated cardinality may have changed.",
  kernel: { file: "hyperloglog", isShortcut: true, outsideRing: true },
  run(call) {
    const { args, reply } = call;
    const { sketch, isThere } = readSketch(call, 1);
    let isChanged = !isThere;
    for (let i = 2; i < args.length; i++) if (sketch.add(args.view(i))) isChanged = true;
    if (isChanged) {
      sketch.outdate();
      writeSketch(call, sketch);
    }
    reply.integer(isChanged ? 1 : 0);
  },
};
