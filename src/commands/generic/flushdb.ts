// FLUSHDB [ASYNC | SYNC]

import { type Command, NO_KEYS } from "../../store/command.ts";
import { checkFlushOption } from "./flushall.ts";

export const flushdb: Command<"OK"> = {
  name: "flushdb",
  arity: -1,
  syntax: "[ASYNC | SYNC]",
  flags: ["write"],
  keys: NO_KEYS,
  group: "server",
  since: "1.0.0",
  complexity: "O(N), N being the number of keys in the database",
  summary: "Deletes every key in the selected database.",
  ring: { overAll: true },
  dangerous: true,
  run({ args, database, reply, store, isOfScript }) {
    checkFlushOption(args);
    store.beforeFlush?.([database], isOfScript === true);
    database.flush();
    reply.ok();
  },
};
