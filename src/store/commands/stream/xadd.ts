// XADD key [NOMKSTREAM] [MAXLEN | MINID [= | ~] threshold [LIMIT count]] * | id field value [field
// value …]

import { type Command, ONE_KEY } from "../command.ts";
import { needsAllTypes } from "../kernel-command.ts";

export const xadd: Command = {
  name: "xadd",
  arity: -5,
  syntax:
    "key [NOMKSTREAM] [<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | id> field value [field value ...]",
  flags: ["write", "denyoom", "fast"],
  keys: ONE_KEY,
  group: "stream",
  since: "5.0.0",
  complexity: "O(1), and O(N) to trim N entries",
  summary: "Appends an entry to a stream and returns the entry's ID.",
  kernel: { file: "streams", atExecutor: true },
  ring: { needsAllTypes: true },
  run: needsAllTypes("streams"),
};
