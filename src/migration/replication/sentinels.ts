// Detects the Sentinels that monitor the source. A Sentinel considers a paused primary to be down,
// and promotes a replica whose writes the migration would never see.

import { UnsafeCutover } from "../../backup/migration-errors.ts";
import type { SourceConnection } from "./source-connection.ts";

/** Each Sentinel subscribes to this channel, and publishes on it every two seconds. */
export const HELLO_CHANNEL = "__sentinel__:hello";
/** A source that replicates no message on that channel for this long has no Sentinel. */
export const HELLO_SILENCE_MS = 5000;

export const SENTINEL_ADVICE =
  "Sentinel monitors the source, and would promote a replica during the pause, whose writes would be lost. Run SENTINEL REMOVE <name> on every Sentinel, and then cut over";

/**
 * Throws UnsafeCutover if a Sentinel is connected. Resolves to false if the source does not permit
 * the check.
 */
export async function requireNoSentinel(connection: SourceConnection): Promise<boolean> {
  const count = await connection.subscribers(HELLO_CHANNEL);
  if (count === undefined) return (await connection.info("stats")).get("pubsub_channels") === "0";
  if (count > 0) throw new UnsafeCutover(SENTINEL_ADVICE);
  return true;
}
