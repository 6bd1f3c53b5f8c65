// FT.SUGLEN key

import { dictionaryOf, SUGGESTION_FACTS } from "../../suggestions/dictionary.ts";
import type { Command } from "../command.ts";

export const ftSuglen: Command = {
  ...SUGGESTION_FACTS,
  name: "ft.suglen",
  arity: 2,
  syntax: "key",
  flags: ["readonly", "fast"],
  complexity: "O(1)",
  summary: "Returns the number of strings in a suggestion dictionary.",
  run(call) {
    call.reply.integer(dictionaryOf(call).size);
  },
};
