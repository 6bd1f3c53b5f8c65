// FLUSHALL [ASYNC | SYNC]

import type { Arguments } from "../../store/arguments.ts";
import { type Command, NO_KEYS, syntaxError } from "../../store/command.ts";

export const flushall: Command<"OK"> = {
  name: "flushall",
  arity: -1,
  syntax: "[ASYNC | SYNC]",
  flags: ["write"],
  keys: NO_KEYS,
  group: "server",
  since: "1.0.0",
  complexity: "O(N), N being the number of keys in all databases",
  summary: "Deletes every key in every database.",
  ring: { overAll: true },
  dangerous: true,
  run({ args, reply, store, isOfScript }) {
    checkFlushOption(args);
    store.beforeFlush?.(store.usedDatabases, isOfScript === true);
    store.flushAll();
    reply.ok();
  },
};

/**
 * Accepts one optional ASYNC or SYNC, which are equivalent here. Throws a syntax error otherwise.
 */
export function checkFlushOption(args: Arguments): void {
  if (args.length === 1) return;
  if (args.length > 2 || !["async", "sync"].includes(args.word(1))) throw syntaxError();
}
