// Finds the features that a cluster refuses until it has switched to a newer ring format or log
// version. A node does not announce them, so that applications choose their fallback.

import { RING_FORMAT } from "../base/ring-format.ts";
import { SINCE_VERSION_8 } from "../commands/since-version-8.ts";
import { REDIS_VERSION } from "../engine/versions.ts";
import type { CommandFacts } from "../store/command.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import type { ClientState } from "./client-state.ts";
import type { CommandHost } from "./session-command.ts";

export type Versions = Pick<CommandFacts, "logVersion" | "ring">;

/**
 * Returns true if a database of the node refuses commands that need these versions. A cluster that is
 * only starting withholds nothing, although it begins in the oldest versions.
 */
export function isWithheld(host: CommandHost, versions: Versions): boolean {
  const { logVersion, ring } = versions;
  if (logVersion !== undefined && host.strict?.withholds(logVersion)) return true;
  const format = host.ring?.ring.format;
  if (ring?.format === undefined || format === undefined) return false;
  return format.current < RING_FORMAT[ring.format] && format.isHeldBack && hasRingDatabase(host);
}

/** Returns the Redis version in INFO and HELLO, by which clients choose their commands. */
export function reportedVersion(host: CommandHost, session: ClientState | undefined): string {
  const [major, minor = 0, patch = 0] = host.settings.get("redisVersion").split(".").map(Number);
  const promisesTooMuch = major! >= 8 && isWithheld(host, SINCE_VERSION_8);
  return promisesTooMuch || session?.isOfScripts ? REDIS_VERSION : `${major}.${minor}.${patch}`;
}

const hasRingDatabase = ({ strict }: CommandHost): boolean =>
  Array.from({ length: DATABASES }, (_, index) => index).some((index) => !strict?.covers(index));
