// BF.MADD key item [item ...]

import type { Command } from "../../store/command.ts";
import { runInKernel } from "../kernel-command.ts";
import { FILTER_FACTS } from "./stored-filter.ts";

export const bfMadd: Command = {
  ...FILTER_FACTS,
  name: "bf.madd",
  arity: -3,
  syntax: "key item [item ...]",
  flags: ["write", "denyoom"],
  complexity: "O(N*K), N being the number of items and K the number of hashes",
  summary: "Adds items to a Bloom filter, and returns which are new. Creates a missing filter.",
  kernel: { file: "filters", atExecutor: true },
  run: runInKernel,
};
