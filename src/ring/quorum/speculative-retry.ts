/** How long a read waits for the one replica that it was sent to. */
import type { Settings } from "../../base/settings/settings.ts";

/**
 * Part of a request's time after which the next replica is asked too, where the setting says
 * nothing.
 */
export const TIMEOUT_SHARE = 1 / 16;

/** After how many ms the next replica is asked beside those that have not answered a read. */
export function waitMs(settings: Settings): number {
  return settings.get("speculativeRetryMs") || settings.get("requestTimeoutMs") * TIMEOUT_SHARE;
}
