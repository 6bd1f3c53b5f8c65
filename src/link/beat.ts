/**
 * Computes the timer tick (beat) of open sessions. Timeouts are counted in beats rather than in
 * elapsed time, so a pause of this process does not make a peer look silent. A silent session
 * closes at most one beat after its timeout.
 */
import type { LinkLimits } from "./limits.ts";

/** Minimum number of beats, and of pings, within linkTimeoutMs. */
const BEATS_IN_TIMEOUT = 4;
const PINGS_IN_TIMEOUT = 2;

export interface Beat {
  readonly ms: number;
  /** Number of beats between pings. */
  readonly perPing: number;
  /** Number of beats that a session may stay silent. */
  readonly perTimeout: number;
}

export function beatOf({
  pingIntervalMs,
  linkTimeoutMs,
}: Pick<LinkLimits, "pingIntervalMs" | "linkTimeoutMs">): Beat {
  const pingMs = Math.min(pingIntervalMs, linkTimeoutMs / PINGS_IN_TIMEOUT);
  const perPing = Math.ceil((BEATS_IN_TIMEOUT * pingMs) / linkTimeoutMs);
  const ms = Math.max(1, Math.floor(pingMs / perPing));
  return { ms, perPing, perTimeout: Math.ceil(linkTimeoutMs / ms) };
}
