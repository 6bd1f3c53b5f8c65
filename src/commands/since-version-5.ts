// Gates the options from Redis 8 that need log version 5 in strict databases. In ring format 1, their
// commands are refused anyway.

import { LOG_VERSION } from "../base/log-version.ts";
import { type CommandError, syntaxError } from "../store/command.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";

/**
 * Throws CommandError if the cluster cannot use an option yet. `earlierError` is the error that
 * earlier releases return. Strict databases must return the same, because a script can store it.
 */
export function requireVersion5(
  store: EmbeddedStore,
  earlierError: () => CommandError = syntaxError,
): void {
  if (store.logVersion < LOG_VERSION.trimPolicies) throw earlierError();
}
