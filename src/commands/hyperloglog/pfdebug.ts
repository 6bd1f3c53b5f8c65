// PFDEBUG GETREG | DECODE | ENCODING | TODENSE key: inspects the internals of a HyperLogLog.

import { HYPERLOGLOG } from "../../base/layouts/limits.ts";
import { ownValue } from "../../base/own-value.ts";
import { type Call, type Command, CommandError } from "../../store/command.ts";
import { OF_SERVERS } from "../../store/other-engines.ts";
import type { Sketch } from "./sketch.ts";
import { readSketch, writeSketch } from "./sketch-value.ts";
import { readRun } from "./sparse-runs.ts";

export const pfdebug: Command = {
  name: "pfdebug",
  arity: 3,
  syntax: "subcommand key",
  flags: ["write", "denyoom", "admin"],
  keys: { first: 2, last: 2, step: 1 },
  keyFlags: [["RW", "access"]],
  redisServer: {
    notInRing: {
      because: `it is for tests of a server that has no other clients. ${OF_SERVERS}`,
    },
  },
  group: "hyperloglog",
  since: "2.8.9",
  complexity: "O(1)",
  summary: "Inspects the internal state of a HyperLogLog. Intended for tests.",
  run(call) {
    const subcommand = ownValue(SUBCOMMANDS, call.args.word(1));
    const { sketch, isThere } = readSketch(call, 2);
    if (!isThere) throw new CommandError("ERR The specified key does not exist");
    if (subcommand === undefined) {
      throw new CommandError(`ERR Unknown PFDEBUG subcommand '${call.args.text(1)}'`);
    }
    subcommand(call, sketch);
  },
};

function makeDense(call: Call, sketch: Sketch): boolean {
  if (sketch.isDense) return false;
  sketch.makeDense();
  writeSketch(call, sketch, 2);
  return true;
}

const SUBCOMMANDS: Readonly<Record<string, (call: Call, sketch: Sketch) => void>> = {
  getreg(call, sketch) {
    makeDense(call, sketch);
    const registers = sketch.registers();
    call.reply.array(registers.length);
    for (const value of registers) call.reply.integer(value);
  },
  decode({ reply }, { bytes, isDense }) {
    if (isDense) throw new CommandError("ERR HLL encoding is not sparse");
    const runs: string[] = [];
    for (let at = HYPERLOGLOG.headerBytes; at < bytes.length;) {
      const run = readRun(bytes, at);
      const zeros = run.bytes === 2 ? "Z" : "z";
      runs.push(run.value === 0 ? `${zeros}:${run.length}` : `v:${run.value},${run.length}`);
      at += run.bytes;
    }
    reply.bulk(runs.join(" "));
  },
  encoding: ({ reply }, { isDense }) => reply.simple(isDense ? "dense" : "sparse"),
  todense: (call, sketch) => call.reply.integer(makeDense(call, sketch) ? 1 : 0),
};
