// The Redis modules whose commands a node has built in. Packages look for these names before they
// use JSON, search or Bloom filters.

import { LOG_VERSION } from "../base/log-version.ts";
import type { Reply } from "../store/reply.ts";
import type { CommandHost } from "./session-command.ts";
import { isWithheld } from "./withheld.ts";

/** The version of the modules in Redis 8.0, whose replies the commands follow. */
export const MODULE_VERSION = 80000;

/** The modules, and the name of the ring format and the log version that their commands need. */
const MODULES = [
  ["ReJSON", "jsonAndSearch"],
  ["search", "jsonAndSearch"],
  ["bf", "bloomFilters"],
] as const;

/** Returns the modules whose commands the node runs now. */
export function moduleNames(host: CommandHost): string[] {
  if (host.backend !== undefined) return [];
  return MODULES.filter(
    ([name, format]) =>
      (name !== "search" || host.hasSearch) &&
      !isWithheld(host, { ring: { format }, logVersion: LOG_VERSION[format] }),
  ).map(([name]) => name);
}

/** Writes the list of MODULE LIST and HELLO. */
export function replyModules(host: CommandHost, reply: Reply): void {
  const names = moduleNames(host);
  reply.array(names.length);
  for (const name of names) {
    reply.map(4);
    reply.bulk("name");
    reply.bulk(name);
    reply.bulk("ver");
    reply.integer(MODULE_VERSION);
    reply.bulk("path");
    reply.bulk("");
    reply.bulk("args");
    reply.array(0);
  }
}
