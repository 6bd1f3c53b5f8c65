// Gates the commands and options from Redis 8 and Valkey 9 that members of earlier releases lack.
// They need log version 4 in strict databases, and the latest format in a ring.

import { LOG_VERSION } from "../base/log-version.ts";
import { syntaxError } from "../store/command.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { requireRingFormat } from "./ring-formats.ts";

/** The fields that the row of such a command needs. */
export const SINCE_VERSION_4 = {
  logVersion: LOG_VERSION.jsonAndSearch,
  ring: { format: "jsonAndSearch" },
} as const;

/**
 * Throws CommandError if the cluster cannot use an option of an older command yet. In strict
 * databases, the error must be the one that earlier releases return, because a script can store it.
 */
export function requireVersion4(store: EmbeddedStore, option: string): void {
  if (store.logVersion < LOG_VERSION.jsonAndSearch) throw syntaxError();
  requireRingFormat(store, "jsonAndSearch", `${option.toUpperCase()} option`);
}
