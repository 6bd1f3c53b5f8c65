// TIME: returns the node's current time.

import { TIME } from "../../engine/connection-commands.ts";
import type { SessionCommand } from "../session-command.ts";

export const time: SessionCommand = {
  ...TIME,
  run({ host, reply }) {
    const now = host.runtime.now();
    const seconds = Math.floor(now / 1000);
    reply.array(2);
    reply.bulk(String(seconds));
    reply.bulk(String(Math.floor((now - seconds * 1000) * 1000)));
  },
};
