// The one divergence between datacenters after which the race checker may run a repair.
import { expect, it } from "vitest";
import type { KeyContents } from "../../../src/sim/checkers/types/contents.ts";
import { differByDeletedItems } from "../../../src/sim/races/merge-rules.ts";
import { FILTER_TYPE } from "../../../src/sim/workload/filter-commands.ts";

const filter = (...value: string[]): KeyContents => ({ type: FILTER_TYPE, expiresAt: -1, value });
const NONE: KeyContents = { type: "none", expiresAt: -2, value: null };
const STRING: KeyContents = { type: "string", expiresAt: -1, value: "50" };
const EXPIRING = { ...filter("old"), expiresAt: 1000 };

it.each<[string, boolean, KeyContents, KeyContents[]]>([
  ["an older item after a deletion", true, NONE, [filter("new"), NONE]],
  ["an older item after a write of another type", true, STRING, [filter("new"), NONE]],
  ["an older item after a change of expiry", false, EXPIRING, [filter("new"), NONE]],
  ["an older item after a write to another key", false, filter("old"), [filter("new"), NONE]],
  ["the added item", false, NONE, [filter("old"), NONE]],
  ["the whole filter", false, NONE, [NONE, NONE]],
  ["the expiry", false, NONE, [{ ...filter("new"), expiresAt: 1000 }, NONE]],
  ["another key", false, NONE, [filter("new"), STRING]],
])("datacenters may disagree about %s: %s", (_, isAllowed, afterRival, there) => {
  const added = { at: 0, before: [filter("old"), NONE], afterRival: [afterRival, NONE] };
  expect(differByDeletedItems([filter("old", "new"), NONE], there, added)).toBe(isAllowed);
});
