// BF.EXISTS key item

import type { Command } from "../../store/command.ts";
import { runInKernel } from "../kernel-command.ts";
import { FILTER_FACTS } from "./stored-filter.ts";

export const bfExists: Command<"boolean"> = {
  ...FILTER_FACTS,
  name: "bf.exists",
  arity: 3,
  syntax: "key item",
  flags: ["readonly", "fast"],
  complexity: "O(K), K being the number of hashes",
  summary: "Returns whether a Bloom filter may contain an item.",
  kernel: { file: "filters", atExecutor: true },
  run: runInKernel,
};
