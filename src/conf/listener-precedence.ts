// Combines the client listeners of a configuration file with those of flags or options.

import type { ListenerChoice } from "./client-listeners.ts";

/**
 * Returns `inFile` with the defined values of `given`. A given `bind` or `port` replaces only its
 * own half of the file's `listen`.
 */
export function overrideListeners(inFile: ListenerChoice, given: ListenerChoice): ListenerChoice {
  const defined = Object.entries(given).filter(([, value]) => value !== undefined);
  const merged: ListenerChoice = { ...inFile, ...Object.fromEntries(defined) };
  const { listen } = inFile;
  if (!listen || given.listen !== undefined) return merged;
  if (given.bind === undefined && given.port === undefined) return merged;
  const port = given.port ?? listen.port;
  if (given.bind !== undefined) return { ...merged, listen: undefined, port };
  return { ...merged, listen: { host: listen.host, port } };
}
