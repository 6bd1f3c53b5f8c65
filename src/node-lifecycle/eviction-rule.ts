/** Allows ring members to evict keys only if each key has one replica, or the ring is a cache. */
import type { SettingValues } from "../base/settings/setting-table.ts";
import { SettingError, type Settings } from "../base/settings/settings.ts";
import { mayDiverge } from "../cluster/membership/eviction.ts";
import type { Topology } from "../cluster/placement/topology.ts";

/**
 * Rejects evicting values of `maxMemoryPolicy`, at startup and on later changes, if replicas would
 * evict different keys and the `cache` setting is off. `topology` is updated in place. Throws
 * SettingError.
 */
export function holdEvictionRule(settings: Settings, topology?: Topology): void {
  const check = (policy: SettingValues["maxMemoryPolicy"]): void => {
    if (!mayDiverge(settings, policy) || (topology && hasOneReplica(topology))) return;
    throw new SettingError(
      "maxMemoryPolicy",
      `${policy} makes the replicas of a ring diverge: ${settings.advice?.allowEviction ?? "start all members with --cache yes if the ring is a cache"}, or use noeviction`,
    );
  };
  check(settings.get("maxMemoryPolicy"));
  settings.onChange("maxMemoryPolicy", check);
}

/** A node without other members or slots may be the first of a Dynomite ring with several racks. */
const hasOneReplica = ({ datacenters, members, hash }: Topology): boolean =>
  datacenters.flatMap(({ racks }) => racks).length === 1 && (members.length > 1 || hash === "slot");
