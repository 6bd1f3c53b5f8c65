// Gates the commands and options from Redis 8.8 that members of release 0.6 lack. They need log
// version 8 in strict databases, and format 7 in a ring.

import { LOG_VERSION } from "../base/log-version.ts";
import { RING_FORMAT } from "../base/ring-format.ts";
import { type CommandError, syntaxError } from "../store/command.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { requireRingFormat } from "./ring-formats.ts";

/** The fields that the row of such a command needs. */
export const SINCE_VERSION_8 = {
  logVersion: LOG_VERSION.bloomFilters,
  ring: { format: "bloomFilters" },
} as const;

export const hasVersion8 = ({ logVersion, ringFormat }: EmbeddedStore): boolean =>
  logVersion >= LOG_VERSION.bloomFilters && ringFormat >= RING_FORMAT.bloomFilters;

/**
 * Throws CommandError if the cluster cannot use an option yet. `earlierError` is the error that
 * earlier releases return. Strict databases must return the same, because a script can store it.
 */
export function requireVersion8(
  store: EmbeddedStore,
  option: string,
  earlierError: () => CommandError = syntaxError,
): void {
  if (store.logVersion < LOG_VERSION.bloomFilters) throw earlierError();
  requireRingFormat(store, "bloomFilters", `${option.toUpperCase()} option`);
}
