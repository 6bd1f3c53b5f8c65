// Finds the settings in which the running members of a strict cluster differ.

import { type MemberCondition, shardName } from "../../gossip/member-condition.ts";
import type { Member } from "../placement/member.ts";

/** A setting that should be equal, and its values. Members are given by their index. */
export interface DifferingSetting {
  /** The name in CONFIG GET. */
  readonly name: string;
  readonly values: readonly { readonly value: string; readonly members: readonly number[] }[];
}

interface SeenMember {
  readonly member: Pick<Member, "index">;
  readonly state: string;
  readonly condition?: MemberCondition | undefined;
}

export function differingSettings(members: readonly SeenMember[]): DifferingSetting[] {
  const comparisons = new Map<string, { name: string; byValue: Map<string, number[]> }>();
  const running = members.flatMap(({ member, state, condition }) =>
    state === "down" || condition === undefined ? [] : [{ member, condition }],
  );
  // During an upgrade, members with the same flags have different defaults, which needs no action.
  const isUpgrading = running.some(({ condition }) => condition.impliedSettings === undefined);
  for (const { member, condition } of running) {
    const { settings = {}, impliedSettings } = condition;
    const compared = isUpgrading ? settings : { ...settings, ...impliedSettings };
    for (const [name, value] of Object.entries(compared)) {
      // Shards hold different keys, so only the members of one shard need the same memory.
      const scope = name === "maxmemory" && condition.shards > 0 ? shardOf(condition) : "";
      if (scope === undefined) continue;
      const key = `${name} ${scope}`;
      const { byValue } = comparisons.get(key) ?? { byValue: new Map<string, number[]>() };
      byValue.set(value, [...(byValue.get(value) ?? []), member.index]);
      comparisons.set(key, { name, byValue });
    }
  }
  return [...comparisons.values()]
    .filter(({ byValue }) => byValue.size > 1)
    .map(({ name, byValue }) => ({
      name,
      values: [...byValue].map(([value, indexes]) => ({ value, members: indexes })),
    }));
}

/** Returns undefined for a spare member. */
function shardOf({ shards, groups }: MemberCondition): string | undefined {
  const names = Array.from({ length: shards }, (_, number) => shardName(number));
  return groups.find(({ name }) => names.includes(name))?.name;
}
