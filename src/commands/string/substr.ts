// SUBSTR key start end

import type { Command } from "../../store/command.ts";
import { getrange } from "./getrange.ts";

export const substr: Command = {
  ...getrange,
  name: "substr",
  since: "1.0.0",
  summary: "The older name of GETRANGE.",
  kernel: { file: "parts", isShortcut: true },
};
