// BF.MEXISTS key item [item ...]

import type { Command } from "../../store/command.ts";
import { runInKernel } from "../kernel-command.ts";
import { FILTER_FACTS } from "./stored-filter.ts";

export const bfMexists: Command<"boolean[]"> = {
  ...FILTER_FACTS,
  name: "bf.mexists",
  arity: -3,
  syntax: "key item [item ...]",
  flags: ["readonly", "fast"],
  complexity: "O(N*K), N being the number of items and K the number of hashes",
  summary: "Returns for each item whether a Bloom filter may contain it.",
  kernel: { file: "filters", atExecutor: true },
  run: runInKernel,
};
