// XACK key group id [id …]

import { listOf } from "../../base/list-of.ts";
import { type Call, type Command, ONE_KEY } from "../../store/command.ts";
import { Group, type PendingEntry } from "./groups.ts";
import { readId } from "./ids.ts";
import { StreamValue } from "./stream-value.ts";

export const xack: Command<"integer"> = {
  name: "xack",
  arity: -4,
  syntax: "key group id [id ...]",
  flags: ["write", "fast"],
  keys: ONE_KEY,
  group: "stream",
  since: "5.0.0",
  complexity: "O(log(N)) for each entry, N being those that are pending",
  summary: "Acknowledges pending entries of a consumer group and returns the number acknowledged.",
  ring: { format: "allTypes" },
  run: acknowledge,
};

function acknowledge(call: Call): void {
  const { args, reply } = call;
  const stream = StreamValue.at(call, 1);
  const group = stream && Group.find(stream, args.text(2));
  if (group === undefined) {
    reply.integer(0);
    return;
  }
  const ids = listOf(args.length - 3, (i) => readId(args, i + 3));
  const entries: PendingEntry[] = [];
  for (const id of ids.length === 1 ? ids : new Set(ids)) {
    const entry = group.findPending(id);
    if (entry !== undefined) entries.push(entry);
  }
  if (entries.length > 0) {
    group.settle(entries);
    stream!.changed();
  }
  reply.integer(entries.length);
}
