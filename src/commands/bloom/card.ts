// BF.CARD key

import { itemsOf } from "../../store/bloom/header.ts";
import type { Command } from "../../store/command.ts";
import { FILTER_FACTS, findFilter } from "./stored-filter.ts";

export const bfCard: Command<"integer"> = {
  ...FILTER_FACTS,
  name: "bf.card",
  arity: 2,
  syntax: "key",
  flags: ["readonly", "fast"],
  since: "2.4.4",
  complexity: "O(1)",
  summary: "Returns the number of items that were added to a Bloom filter as new.",
  run(call) {
    const header = findFilter(call);
    call.reply.integer(header === undefined ? 0 : itemsOf(header));
  },
};
