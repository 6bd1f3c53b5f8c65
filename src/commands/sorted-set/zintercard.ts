// ZINTERCARD numkeys key [key …] [LIMIT limit]

import type { Command } from "../../store/command.ts";
import { counted } from "../../store/slices/computation.ts";
import { combine } from "../../store/sources.ts";
import { NUMBERED_KEYS } from "../numbered-keys.ts";
import { intersection } from "../set/operations.ts";
import { readKeys, readOptions } from "./operation-options.ts";
import { KINDS } from "./operations.ts";

export const zintercard: Command = {
  name: "zintercard",
  arity: -3,
  syntax: "numkeys key [key ...] [LIMIT limit]",
  flags: ["readonly", "movablekeys"],
  ...NUMBERED_KEYS,
  group: "sorted-set",
  since: "7.0.0",
  complexity: "O(N*K), N being the members of the smallest of K sources",
  summary: "Counts the members in the intersection of sorted sets, up to an optional limit.",
  ring: { format: "allTypes" },
  kernel: { file: "combinations", isShortcut: true, outsideRing: true },
  run(call) {
    const keys = readKeys(call, 1);
    combine(call, keys, KINDS, () => {
      const options = readOptions(call, keys, { counts: true });
      const most = options.limit || Number.POSITIVE_INFINITY;
      return {
        compute: (sources) => counted(intersection(sources), most),
        tell(count, reply) {
          reply.integer(count);
        },
      };
    });
  },
};
