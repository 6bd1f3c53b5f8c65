/** Decides how long a read waits for the single replica that it was sent to. */
import type { Settings } from "../../base/settings/settings.ts";

/** The default delay of a speculative retry, as a fraction of the request timeout. */
export const TIMEOUT_SHARE = 1 / 16;

/** Returns the delay, in ms, after which an unanswered read is also sent to the next replica. */
export function waitMs(settings: Settings): number {
  return settings.get("speculativeRetryMs") || settings.get("requestTimeoutMs") * TIMEOUT_SHARE;
}
