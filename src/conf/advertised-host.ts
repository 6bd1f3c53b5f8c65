// Reads the host name that a node advertises to other members from Dynomite's environment
// variables.

import type { Variable } from "./seed-source.ts";

const NAMES = ["PUBLIC_HOSTNAME", "PUBLIC_IPV4", "LOCAL_IPV4"] as const;

/** A host name and the variable that it came from. */
export interface AdvertisedHost {
  readonly variable: string;
  readonly host: string;
}

/**
 * Returns the first of PUBLIC_HOSTNAME, PUBLIC_IPV4 and LOCAL_IPV4 that is set, or undefined. If
 * the `env` key starts with "aws", which is the default, the same names with the prefix EC2_ are
 * tried first.
 */
export function advertisedHost(env: string, variable: Variable): AdvertisedHost | undefined {
  const names = env.startsWith("aws") ? [...NAMES.map((name) => `EC2_${name}`), ...NAMES] : NAMES;
  for (const name of names) {
    const host = variable(name);
    if (host !== undefined) return { variable: name, host };
  }
  return undefined;
}
