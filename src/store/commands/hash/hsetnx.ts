// HSETNX key field value

import { type Command, ONE_FIELD, ONE_KEY } from "../command.ts";
import { changeHash, fieldValue, findHash } from "../hash-value.ts";
import { kernelOr } from "../standalone-only.ts";

export const hsetnx: Command = {
  name: "hsetnx",
  arity: 4,
  syntax: "key field value",
  flags: ["write", "denyoom", "fast"],
  keys: ONE_KEY,
  keyFlags: [["RW", "insert"]],
  dynomite: { takes: true },
  elements: ONE_FIELD,
  group: "hash",
  since: "2.0.0",
  complexity: "O(1)",
  summary: "Sets a hash field, unless the field already exists.",
  kernel: { file: "hashes", alone: true },
  run: kernelOr((call) => {
    const { args, reply, store } = call;
    const field = args.text(2);
    const isNew = findHash(call)?.has(field) !== true;
    if (isNew) changeHash(call, (hash) => hash.set(field, fieldValue(args, 3), store.hashLimits));
    reply.integer(isNew ? 1 : 0);
  }),
};
