// HMGET key field [field …]

import { Elements } from "../../elements.ts";
import { ALL_FIELDS, type Command, ONE_KEY } from "../command.ts";
import { findHash, replyValue } from "../hash-value.ts";
import { runInKernel } from "../standalone-only.ts";

export const hmget: Command = {
  name: "hmget",
  arity: -3,
  syntax: "key field [field ...]",
  flags: ["readonly", "fast"],
  keys: ONE_KEY,
  dynomite: { takes: true },
  elements: ALL_FIELDS,
  group: "hash",
  since: "2.0.0",
  complexity: "O(N), N being the number of fields asked for",
  summary: "Returns the values of the given hash fields.",
  kernel: { file: "hashes", alone: true },
  run(call) {
    const { args, database, reply, store } = call;
    if (store.types !== undefined) {
      runInKernel(call, () => {
        // The reply is long: refuse it before memory is taken for it, if it exceeds the limit.
        reply.checkLimit(new Elements(store, database.index, call.key(1)).valueBytes(args, 2));
        return false;
      });
      return;
    }
    const hash = findHash(call);
    reply.array(args.length - 2);
    for (let i = 2; i < args.length; i++) replyValue(reply, hash?.get(args.text(i)));
  },
};
