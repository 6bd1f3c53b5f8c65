// HDEL key field [field …]

import { ALL_FIELDS, type Command, ONE_KEY } from "../command.ts";
import { findHash } from "../hash-value.ts";
import { kernelOr } from "../standalone-only.ts";

export const hdel: Command = {
  name: "hdel",
  arity: -3,
  syntax: "key field [field ...]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  keyFlags: [["RW", "delete"]],
  dynomite: { takes: true },
  elements: ALL_FIELDS,
  group: "hash",
  since: "2.0.0",
  complexity: "O(N), N being the number of fields that are removed",
  summary: "Deletes fields from a hash and returns the number deleted.",
  kernel: { file: "hashes", alone: true },
  run: kernelOr((call) => {
    const { args, reply } = call;
    const hash = findHash(call);
    let removed = 0;
    if (hash !== undefined) {
      for (let i = 2; i < args.length; i++) if (hash.delete(args.text(i))) removed++;
      if (removed !== 0) call.database.objectChanged(call.key(1));
    }
    reply.integer(removed);
  }),
};
