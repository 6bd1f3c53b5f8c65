// PFCOUNT key [key …]

import { listOf } from "../../base/list-of.ts";
import { ALL_KEYS, type Call, type Command } from "../../store/command.ts";
import type { Computation } from "../../store/slices/computation.ts";
import { type CommandKeys, lookThrough } from "../long-look.ts";
import { REGISTERS } from "./format.ts";
import { countOf } from "./sketch.ts";
import { readSketch, writeSketch } from "./sketch-value.ts";

export const pfcount: Command<"integer"> = {
  name: "pfcount",
  arity: -2,
  syntax: "key [key ...]",
  flags: ["readonly"],
  keys: ALL_KEYS,
  redisServer: { changesValue: true },
  dynomite: { takes: [2, 2] },
  group: "hyperloglog",
  since: "2.8.9",
  complexity: "O(N), N being the number of keys; O(1) for a single one whose estimate is known",
  summary: "Estimates the number of distinct elements in the union of HyperLogLogs.",
  run(call) {
    const { length } = call.args;
    if (length === 2) {
      call.reply.integer(countOne(call));
      return;
    }
    const keys = listOf(length - 1, (i) => i + 1);
    lookThrough(call, keys, length > STEP_SKETCHES, {
      compute: (at) => highestOf(at, keys),
      tell({ registers }, reply) {
        reply.integer(countOf(registers));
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

/**
 * Returns the maximum of each register across several HyperLogLogs, and whether any of them is
 * dense.
 */
export function* highestOf(
  at: CommandKeys,
  keys: readonly number[],
): Computation<{ readonly registers: Uint8Array; readonly isDense: boolean }> {
  const registers = new Uint8Array(REGISTERS);
  let isDense = false;
  for (const [i, key] of keys.entries()) {
    if (i % STEP_SKETCHES === STEP_SKETCHES - 1) yield;
    const { sketch } = readSketch(at, key);
    sketch.mergeInto(registers);
    isDense ||= sketch.isDense;
  }
  return { registers, isDense };
}
