// BITOP AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE destination key [key ...]

import { listOf } from "../../base/list-of.ts";
import { LOG_VERSION } from "../../base/log-version.ts";
import { type Call, type Command, CommandError, syntaxError } from "../../store/command.ts";
import type { Computation } from "../../store/slices/computation.ts";
import { type CommandKeys, lookThrough } from "../long-look.ts";
import { findString } from "../string-value.ts";
import { BASIC_OPERATIONS, combine, type Operation, SET_OPERATIONS, type Span } from "./combine.ts";

export const bitop: Command = {
  name: "bitop",
  arity: -4,
  syntax: "<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]",
  flags: ["write", "denyoom"],
  keys: { first: 2, last: -1, step: 1 },
  keyFlags: [
    ["OW", "update"],
    ["RO", "access"],
  ],
  group: "bitmap",
  since: "2.6.0",
  complexity: "O(N), N being the bytes of all the strings",
  summary: "Applies a bitwise operation to strings and stores the result in a destination key.",
  kernel: { file: "bit-fields", isShortcut: true, outsideRing: true },
  run(call) {
    const { args, database, reply, store } = call;
    const operation = readOperation(call);
    const sources = findSources(call, args.length);
    const length = sources.reduce((longest, span) => Math.max(longest, span.length), 0);
    if (length === 0) {
      database.remove(call.key(2));
      reply.integer(0);
    } else if (length * sources.length <= STEP_BYTES || store.hasRingKernel) {
      // The sources stay readable at their addresses, but the result may overlap one of them.
      const result = database.write(call.key(2), length, 0);
      combine(operation, store, sources, result);
      reply.integer(length);
    } else {
      combineInSteps(call, operation);
    }
  },
};

/** The number of bytes that one step reads. */
const STEP_BYTES = 1024 * 1024;

function combineInSteps(call: Call, operation: Operation): void {
  const { length: count } = call.args;
  const keys = listOf(count - 2, (i) => i + 2);
  lookThrough(call, keys, true, {
    *compute(at): Computation<Uint8Array> {
      const length = Math.max(...findSources(at, count).map((span) => span.length));
      const result = new Uint8Array(length);
      const step = Math.max(MIN_STEP_BYTES, Math.floor(STEP_BYTES / (count - 3)));
      for (let from = 0; from < length; from += step) {
        const part = result.subarray(from, from + step);
        combine(operation, at.store, findSources(at, count), part, from);
        yield;
      }
      return result;
    },
    tell(result, reply, { database, key }) {
      if (result.length === 0) database.remove(key(2));
      else database.set(key(2), result);
      reply.integer(result.length);
    },
  });
}

const MIN_STEP_BYTES = 16 * 1024;

function readOperation({ args, store }: Call): Operation {
  const word = args.size(1) <= 5 ? args.word(1) : "";
  const newer = store.logVersion < LOG_VERSION.offlineDevices ? [] : SET_OPERATIONS;
  const isNamed = (known: string) => known === word;
  const name = BASIC_OPERATIONS.find(isNamed) ?? newer.find(isNamed);
  if (name === undefined) throw syntaxError();
  if ((name === "diff" || name === "diff1" || name === "andor") && args.length === 4) {
    const shown = name.toUpperCase();
    throw new CommandError(`ERR BITOP ${shown} must be called with at least two source keys.`);
  }
  if (name === "not" && args.length !== 4) {
    throw new CommandError("ERR BITOP NOT must be called with a single source key.");
  }
  return name;
}

/** Returns the source strings, from argument 3 on. `count` is the total number of arguments. */
function findSources(call: CommandKeys, count: number): Span[] {
  const sources: Span[] = [];
  for (let i = 3; i < count; i++) {
    const entry = findString(call, i);
    const length = entry === 0 ? 0 : call.database.length(entry);
    sources.push({ pointer: entry === 0 ? 0 : call.database.valuePointer(entry), length });
  }
  return sources;
}
