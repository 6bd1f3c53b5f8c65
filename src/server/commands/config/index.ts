// CONFIG: exposes the node's settings under their Redis names.

import { container, type SessionCommand } from "../../session-command.ts";
import { get } from "./get.ts";
import { resetstat } from "./resetstat.ts";
import { rewrite } from "./rewrite.ts";
import { set } from "./set.ts";

export const config: SessionCommand = container(
  {
    name: "config",
    redisServer: { isLocalInRing: true },
    group: "server",
    since: "2.0.0",
    summary: "Reads and changes the node's configuration.",
  },
  [get, resetstat, rewrite, set],
);
