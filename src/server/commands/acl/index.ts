// ACL: manages users and their permissions.

import { container, type SessionCommand } from "../../session-command.ts";
import { deluser, load, save, setuser } from "./change.ts";
import { cat, genpass, whoami } from "./helpers.ts";
import { dryrun, getuser, list, users } from "./inspect.ts";
import { log } from "./log.ts";

export const acl: SessionCommand = container(
  {
    name: "acl",
    redisServer: { isLocalInRing: true },
    group: "server",
    since: "6.0.0",
    summary: "Manages users and their permissions.",
  },
  [cat, deluser, dryrun, genpass, getuser, list, load, log, save, setuser, users, whoami],
);
