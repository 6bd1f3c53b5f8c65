/** Reports the parts of a node's configuration that are not in effect, for status and INFO. */

import type { Settings } from "../base/settings/settings.ts";
import { settingsContradiction } from "./configured-changes.ts";
import type { CommandHost } from "./session-command.ts";

/** Returns a clause that continues "The node …", or undefined if there is no contradiction. */
export function configurationWarning({
  access,
  ring,
  settings,
}: Pick<CommandHost, "access" | "ring" | "settings">): string | undefined {
  const ofSettings = ring?.sharedSettings?.contradiction ?? homeContradiction(settings);
  const clauses = [...(access.users?.contradictions ?? []), ofSettings];
  return clauses.filter(Boolean).join(", and ") || undefined;
}

export const homeContradiction = (settings: Settings): string | undefined =>
  settingsContradiction(
    "home",
    settings.unapplied.map((name) => [name, settings.get(name), settings.configured[name]]),
  );
