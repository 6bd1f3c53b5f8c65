// HGETDEL key FIELDS numfields field [field …]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { openElements, replyValue } from "../hash-value.ts";
import { readFields, removeFields } from "./field-expiry.ts";

export const hgetdel: Command = {
  name: "hgetdel",
  arity: -5,
  syntax: "key FIELDS numfields field [field ...]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  keyFlags: [["RW", "access", "delete"]],
  group: "hash",
  since: "8.0.0",
  complexity: "O(N), N being the number of fields that are named",
  summary: "Deletes fields from a hash and returns their values.",
  kernel: { file: "fields", isShortcut: true },
  ring: { format: "allTypes" },
  run(call) {
    const { args, database, reply, store } = call;
    const fields = readFields(call, 3);
    const elements = openElements(store, database, call.key(1), KIND.hash);
    const taken = new Set<string>();
    reply.array(fields.length);
    for (const index of fields) {
      const name = args.text(index);
      const isFirst = !taken.has(name);
      taken.add(name);
      const place = { pointer: args.pointer(index), length: args.size(index) };
      replyValue(reply, isFirst ? elements.find(place)?.value : undefined);
    }
    removeFields(call, fields);
  },
};
