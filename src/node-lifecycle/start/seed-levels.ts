/** Chooses the consistency levels of a ring whose members are listed as seeds. */
import { type Advice, flagName } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import type { SharedSettings } from "../../cluster/membership/shared-settings.ts";
import type { Member } from "../../cluster/placement/member.ts";
import { QUORUM_LEVELS } from "./meet-peers.ts";

type Placed = Pick<Member, "datacenter" | "rack">;

/**
 * Returns the default levels of the member `self`. `settings` has the values that the user has set,
 * or that the cluster has supplied. Throws RingletError CONSISTENCY_NEEDED.
 */
export function seedLevels(
  self: Placed,
  members: readonly Placed[],
  settings: Partial<SettingValues>,
  advice?: Advice,
): SharedSettings {
  const local = members.filter(({ datacenter }) => datacenter === self.datacenter);
  if (new Set(local.map(({ rack }) => rack)).size !== 2) return QUORUM_LEVELS;
  const level = settings.readConsistency ?? settings.writeConsistency;
  // An operator who sets one level to dc_one wants the ring to outlive a rack.
  if (level === "dc_one") return {};
  if (level !== undefined) return QUORUM_LEVELS;
  const flags = [flagName(advice, "--read-consistency"), flagName(advice, "--write-consistency")];
  throw new RingletError(
    "CONSISTENCY_NEEDED",
    `the datacenter ${self.datacenter} has two racks, so a quorum needs both; nothing was changed. Set ${flags.join(" and ")} to dc_quorum, with which the failure of a member stops the commands on its keys, or to dc_one, with which reads can be stale and acknowledged writes can be lost`,
  );
}
