// PFMERGE destkey [sourcekey …]

import { listOf } from "../../base/list-of.ts";
import { ALL_KEYS, type Command } from "../../store/command.ts";
import { lookThrough } from "../long-look.ts";
import { STEP_SKETCHES, unionOf } from "./pfcount.ts";
import { readSketch, writeSketch } from "./sketch-value.ts";

export const pfmerge: Command = {
  name: "pfmerge",
  arity: -2,
  syntax: "destkey [sourcekey [sourcekey ...]]",
  flags: ["write", "denyoom"],
  keys: ALL_KEYS,
  keyFlags: [
    ["RW", "access", "insert"],
    ["RO", "access"],
  ],
  group: "hyperloglog",
  since: "2.8.9",
  complexity: "O(N), N being the number of keys",
  summary: "Merges HyperLogLogs into a destination HyperLogLog.",
  run(call) {
    const keys = listOf(call.args.length - 1, (i) => i + 1);
    lookThrough(call, keys, keys.length > STEP_SKETCHES, {
      compute: (at) => unionOf(at, keys),
      tell(union, reply, at) {
        const { sketch } = readSketch(at, 1);
        union.mergeInto(sketch);
        sketch.outdate();
        writeSketch(at, sketch);
        reply.ok();
      },
    });
  },
};
