/** Describes the lag to another datacenter for the health sentence. */

import { type DatacenterLag, LARGE_LAG_SECONDS } from "../peers/lag-report.ts";

/** A follower that has lagged for at least this long is reported as catching up. */
export const LAG_SECONDS = 5;

export const lagText = ({ lagSeconds }: DatacenterLag): string =>
  `${lagSeconds.toFixed(lagSeconds < 10 ? 2 : 0)} s`;

export const isLagging = ({ lagSeconds }: DatacenterLag): boolean =>
  lagSeconds >= LARGE_LAG_SECONDS;

/** Returns the clause for the health sentence. */
export function lagClause(lag: DatacenterLag): string {
  const [name, seconds] = [`datacenter ${lag.datacenter}`, lagText(lag)];
  if (lag.state === "unreachable") return `${name} is unreachable (lag ${seconds})`;
  return lag.state === "too-slow"
    ? `the link to ${name} is slower than the write rate (lag ${seconds})`
    : `the lag to ${name} is ${seconds}`;
}
