// RENAMENX key newkey

import type { Command } from "../../store/command.ts";
import { isSameKey, requireSource } from "./rename.ts";

export const renamenx: Command<"integer"> = {
  name: "renamenx",
  arity: 3,
  syntax: "key newkey",
  flags: ["write", "fast"],
  keys: { first: 1, last: 2, step: 1 },
  keyFlags: [
    ["RW", "access", "delete"],
    ["OW", "insert"],
  ],
  group: "generic",
  since: "1.0.0",
  complexity: "O(1); for a string O(N), N being its length",
  summary: "Renames a key, unless the destination key already exists.",
  kernel: { file: "key", isShortcut: true, outsideRing: true },
  run(call) {
    const { database, reply } = call;
    requireSource(call);
    const isFree = !isSameKey(call) && database.find(call.key(2)) === 0;
    if (isFree) database.rename(call.key(1), call.key(2));
    reply.integer(isFree ? 1 : 0);
  },
};
