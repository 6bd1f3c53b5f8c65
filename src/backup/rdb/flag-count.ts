// Counts the memcached flags that an RDB file, Redis or Valkey cannot store.

import { numberOf } from "../../native-snapshot/commands/reply-values.ts";
import type { NodeConnection } from "./node-connection.ts";

/** Resolves to 0 for a server that has no flags, or does not report them. */
export async function countFlags(node: Pick<NodeConnection, "ask">): Promise<number> {
  const reply = await node.ask("RINGLET", "COUNT-FLAGS");
  return reply.type === "integer" ? numberOf(reply) : 0;
}

/** Returns a clause such as "the memcached flags of 2 keys". */
export const flagsOfKeys = (count: number): string =>
  `the memcached flags of ${count} ${count === 1 ? "key" : "keys"}`;
