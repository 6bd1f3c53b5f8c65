/** The consistency levels that the connections of clients begin with. */
import type { Settings } from "../base/settings/settings.ts";
import { type ConsistencyLevel, parseLevel } from "../ring/quorum/levels.ts";
import type { SessionLevels } from "./client-state.ts";

export const defaultLevels = (settings: Settings): SessionLevels => ({
  read: levelNamed(settings.get("readConsistency")),
  write: levelNamed(settings.get("writeConsistency")),
});

/** A level as the settings name it. */
function levelNamed(name: string): ConsistencyLevel {
  return parseLevel(name) ?? "DC_ONE";
}
