// DUMP key

import { type Call, type Command, CommandError, ONE_KEY } from "../../store/command.ts";
import type { ValueFormat } from "../../store/value-format.ts";

export const dump: Command = {
  name: "dump",
  arity: 2,
  syntax: "key",
  flags: ["readonly"],
  keys: ONE_KEY,
  dynomite: { takes: true },
  group: "generic",
  since: "2.6.0",
  complexity: "O(N), N being the length of a string or the number of elements",
  summary: "Serializes the value of a key in the Redis format that RESTORE accepts.",
  run(call) {
    formatOf(call).dump(call);
  },
};

/** Returns the serialization format. Throws if this node does not include it. */
export function formatOf({ store }: Pick<Call, "store">): ValueFormat {
  if (store.valueFormat !== undefined) return store.valueFormat as ValueFormat;
  throw new CommandError(
    store.advice?.loadFailure?.("values") ??
      "ERR this node has no DUMP and RESTORE: the runtime that it is in does without them; nothing was done",
  );
}
