/** The default consistency levels of new client connections. */
import type { Settings } from "../base/settings/settings.ts";
import { type ConsistencyLevel, parseLevel } from "../cluster/quorum/levels.ts";
import type { SessionLevels } from "./client-state.ts";

export const defaultLevels = (settings: Settings): SessionLevels => ({
  read: levelNamed(settings.get("readConsistency")),
  write: levelNamed(settings.get("writeConsistency")),
});

/** Parses a consistency level from the settings. */
function levelNamed(name: string): ConsistencyLevel {
  return parseLevel(name) ?? "DC_ONE";
}
