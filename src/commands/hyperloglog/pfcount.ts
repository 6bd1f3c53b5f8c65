// PFCOUNT key [key …]

import { listOf } from "../../base/list-of.ts";
import { ALL_KEYS, type Call, type Command } from "../../store/command.ts";
import type { Computation } from "../../store/slices/computation.ts";
import { type CommandKeys, lookThrough } from "../long-look.ts";
import { readSketch, writeSketch } from "./sketch-value.ts";
import { Union } from "./union.ts";

export const pfcount: Command<"integer"> = {
  name: "pfcount",
  arity: -2,
  syntax: "key [key ...]",
  flags: ["readonly"],
  keys: ALL_KEYS,
  changesValue: true,
  dynomite: { takes: [2, 2] },
  group: "hyperloglog",
  since: "2.8.9",
  complexity: "O(N), N being the number of keys; O(1) for a single one whose estimate is known",
  summary: "Estimates the number of distinct elements in the union of HyperLogLogs.",
  kernel: { file: "hyperloglog", isShortcut: true, outsideRing: true, most: 2 },
  run(call) {
    const { length } = call.args;
    if (length === 2) {
      call.reply.integer(countOne(call));
      return;
    }
    const keys = listOf(length - 1, (i) => i + 1);
    lookThrough(call, keys, length > STEP_SKETCHES, {
      compute: (at) => unionOf(at, keys),
      tell(union, reply) {
        reply.integer(union.count());
      },
    });
  },
};

/**
 * Counts one HyperLogLog and caches the estimate in the value, as Redis does. In a ring, a read
 * changes nothing, so the estimate is not cached.
 */
function countOne(call: Call): number | bigint {
  const { store } = call;
  const { sketch, isThere } = readSketch(call, 1);
  if (!isThere) return 0;
  const { known } = sketch;
  if (known !== undefined) return known;
  const count = sketch.count();
  if (!store.replicated && store.refusal === undefined) {
    sketch.know(count);
    writeSketch(call, sketch);
  }
  return count;
}

/** The number of HyperLogLogs that one step reads. */
export const STEP_SKETCHES = 8;

/** Returns the union of the HyperLogLogs at several keys. */
export function* unionOf(at: CommandKeys, keys: readonly number[]): Computation<Union> {
  const union = new Union();
  for (let i = 0; i < keys.length; i++) {
    if (i % STEP_SKETCHES === STEP_SKETCHES - 1) yield;
    union.add(readSketch(at, keys[i]!).sketch);
  }
  return union;
}
