// Finds strict databases and shards whose time is far from the system clock.

import { isLargeOffset, offsetClause } from "../../group/status/time-offset.ts";
import type { RingDescription } from "./view.ts";

/** Returns one clause at most, because the time of all shards usually goes wrong together. */
export function timeProblems({ strict, shards }: RingDescription): string[] {
  if (shards === undefined) {
    return isLargeOffset(strict?.timeOffset) ? [offsetClause(strict.timeOffset)] : [];
  }
  const affected = shards.all.filter(({ timeOffset }) => isLargeOffset(timeOffset));
  const [first] = affected;
  if (first === undefined) return [];
  const all = affected.length > 1 ? ` (one of ${affected.length} affected shards)` : "";
  return [offsetClause(first.timeOffset!, `shard ${shards.all.indexOf(first)}${all}`)];
}

/** Returns the clause for a standalone node with these fields of INFO, if its time is wrong. */
export function standaloneTimeProblem(info: ReadonlyMap<string, string>): string | undefined {
  const offset = { ms: Number(info.get("strict_time_offset_ms") ?? 0) };
  return isLargeOffset(offset) ? offsetClause(offset) : undefined;
}
