// XLEN key

import { type Command, ONE_KEY } from "../command.ts";
import { standaloneOnly } from "../standalone-only.ts";

export const xlen: Command = {
  name: "xlen",
  arity: 2,
  syntax: "key",
  flags: ["readonly", "fast"],
  keys: ONE_KEY,
  group: "stream",
  since: "5.0.0",
  complexity: "O(1)",
  summary: "Counts the entries in a stream.",
  kernel: { file: "streams", alone: true },
  ring: { lacks: true },
  run: standaloneOnly("streams"),
};
