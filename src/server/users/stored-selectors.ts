/**
 * The form in which the selectors of users are stored and replicated. Release 0.9.0 would ignore a
 * binding to databases, so a bound selector is stored inside a selector that allows nothing.
 */

import type { SelectorRules } from "../../engine/permissions/user-permissions.ts";

export interface StoredSelector extends Omit<SelectorRules, "databases"> {
  readonly bound?: SelectorRules;
}

/** The second rule has no effect. It reveals when release 0.9.0 has applied "-@all". */
const NOTHING = { commands: ["-@all", "-swapdb"], keys: [], channels: [] };

export const toStored = (rules: SelectorRules): StoredSelector =>
  rules.databases === undefined ? rules : { ...NOTHING, bound: rules };

export function fromStored({ bound, ...outer }: StoredSelector): SelectorRules {
  if (bound === undefined) return outer;
  const isUnchanged = JSON.stringify(outer) === JSON.stringify(NOTHING);
  // Rules that release 0.9.0 has set since then replace the bound rules, but not the binding.
  return isUnchanged ? bound : { ...outer, databases: bound.databases! };
}
