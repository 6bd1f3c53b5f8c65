/** Chooses the member of a ring that SENTINEL names as the master. Any member can serve any key. */
import type { ServingMember } from "./serving-members.ts";

/**
 * `near` are the members of this datacenter, and `previous` is the last result. A member names
 * itself unless it is shutting down or stays unready. With `prefersOther`, it names another
 * ready member, so that this Sentinel can still notify its clients if the master freezes.
 */
export function ringMaster(
  near: readonly ServingMember[],
  previous: ServingMember | undefined,
  prefersOther: boolean,
): ServingMember | undefined {
  const index = near.findIndex(({ isSelf }) => isSelf);
  const self = near[index];
  if (self === undefined || (self.isUp && !self.isUnready && !prefersOther)) return self;
  // Each member begins with the next one, which spreads the clients over the datacenter.
  const others = [...near.slice(index + 1), ...near.slice(0, index)].filter((one) => one.isReady);
  return others.find(({ id }) => id === previous?.id) ?? others[0] ?? self;
}
