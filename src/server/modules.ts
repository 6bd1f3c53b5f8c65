// The Redis modules whose commands a node has built in. Packages look for these names before they
// use JSON, search or Bloom filters.

import type { Reply } from "../store/reply.ts";
import type { CommandHost } from "./session-command.ts";

/** The version of the modules in Redis 8.0, whose replies the commands follow. */
export const MODULE_VERSION = 80000;

export function moduleNames({ backend, hasSearch }: CommandHost): string[] {
  if (backend !== undefined) return [];
  return hasSearch ? ["ReJSON", "search", "bf"] : ["ReJSON", "bf"];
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
