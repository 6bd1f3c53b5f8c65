// SMOVE source destination member

import { type Call, type Command, wrongType } from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { isSameKey } from "../generic/rename.ts";
import { openElements } from "../hash-value.ts";
import { runWords } from "../kernel-words.ts";

export const smove: Command<"integer"> = {
  name: "smove",
  arity: 4,
  syntax: "source destination member",
  flags: ["write", "fast"],
  keys: { first: 1, last: 2, step: 1 },
  keyFlags: [
    ["RW", "access", "delete"],
    ["RW", "insert"],
  ],
  dynomite: { takes: true },
  group: "set",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Moves a member between two sets. Returns 0 if the source does not contain the member.",
  kernel: { file: "sets", isShortcut: true, outsideRing: true },
  ring: { format: "allTypes" },
  run: (call) => call.reply.integer(move(call) ? 1 : 0),
};

function move(call: Call): boolean {
  const { args, database, store } = call;
  if (database.find(call.key(1)) === 0) return false;
  const source = openElements(store, database, call.key(1), KIND.set);
  const isThere = source.find({ pointer: args.pointer(3), length: args.size(3) }) !== undefined;
  const target = database.find(call.key(2));
  if (target !== 0 && database.type(target) !== "set") throw wrongType();
  if (!isThere || isSameKey(call)) return isThere;
  const [from, to, member] = [args.bytes(1), args.bytes(2), args.bytes(3)];
  // Add before removing, so that nothing changes if memory runs out.
  runWords(call, [SADD, to, member]);
  runWords(call, [SREM, from, member]);
  return true;
}

const TEXT = new TextEncoder();
const SADD = TEXT.encode("sadd");
const SREM = TEXT.encode("srem");
