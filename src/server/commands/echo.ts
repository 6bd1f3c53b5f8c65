// ECHO: says the argument again. The kernel answers it wherever it may; this is the same for the host.

import { ECHO } from "../../engine/connection-commands.ts";
import type { SessionCommand } from "../session-command.ts";

export const echo: SessionCommand = {
  ...ECHO,
  run({ args, reply }) {
    reply.bulk(args.view(1));
  },
};
