// HMSET key field value [field value …]

import { type Command, FIELDS_WITH_VALUES, ONE_KEY } from "../command.ts";
import { kernelOr } from "../standalone-only.ts";
import { setFields } from "./hset.ts";

export const hmset: Command = {
  name: "hmset",
  arity: -4,
  syntax: "key field value [field value ...]",
  flags: ["write", "denyoom", "fast"],
  keys: ONE_KEY,
  dynomite: { takes: [4, Number.POSITIVE_INFINITY, 2] },
  elements: FIELDS_WITH_VALUES,
  group: "hash",
  since: "2.0.0",
  complexity: "O(N), N being the number of fields that are set",
  summary: "Sets one or more hash fields.",
  kernel: { file: "hashes", alone: true },
  run: kernelOr((call) => {
    setFields(call, "hmset");
    call.reply.ok();
  }),
};
