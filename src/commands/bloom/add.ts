// BF.ADD key item

import type { Command } from "../../store/command.ts";
import { runInKernel } from "../kernel-command.ts";
import { FILTER_FACTS } from "./stored-filter.ts";

export const bfAdd: Command<"boolean"> = {
  ...FILTER_FACTS,
  name: "bf.add",
  arity: 3,
  syntax: "key item",
  flags: ["write", "denyoom"],
  complexity: "O(K), K being the number of hashes",
  summary:
    "Adds an item to a Bloom filter, and returns whether it is new. Creates a missing filter.",
  kernel: { file: "filters", atExecutor: true },
  run: runInKernel,
};
