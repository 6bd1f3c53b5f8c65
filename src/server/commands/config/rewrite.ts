// CONFIG REWRITE: always fails, because the node has no redis.conf to rewrite.

import { CommandError } from "../../../store/commands/command.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { CONFIG } from "./family.ts";

export const rewrite: SessionCommand = subcommand(
  CONFIG,
  {
    name: "rewrite",
    arity: 2,
    since: "2.8.0",
    summary: "Returns an error, because there is no redis.conf to rewrite.",
  },
  () => {
    throw new CommandError("ERR The server is running without a config file");
  },
);
