// Detects whether the target of a migration has restarted, and may therefore have lost writes.

import type { NodeConnection } from "../../backup/rdb/node-connection.ts";
import { performance } from "../../runtime/node/real-time.ts";

/** A restart that closed a connection is more recent than this, so clock drift does not matter. */
const RECENT_SECONDS = 300;

/** Resolves to true unless `node` is certainly the same server, and has been running all along. */
export type HasRestarted = (node: NodeConnection) => Promise<boolean>;

export async function watchRestarts(first: NodeConnection): Promise<HasRestarted> {
  const before = await first.info("server");
  const since = performance.now();
  return async (node) => {
    const seconds = Math.floor((performance.now() - since) / 1000);
    const now = await node.info("server");
    // With --members, the ID is that of the first member, and the uptime that of the youngest.
    const expected = Math.min(RECENT_SECONDS, Number(before.get("uptime_in_seconds")) + seconds);
    return (
      now.get("run_id") !== before.get("run_id") ||
      now.has("local_members_not_counted") ||
      !(Number(now.get("uptime_in_seconds")) >= expected)
    );
  };
}
