// Tests crashes during the long removals of further types, and in further roles.

import { it } from "vitest";
import { LIST, REPEATS, SET, SORTED, STREAM } from "./large-collections.ts";
import { expectAllOrNothing } from "./removal-crashes.ts";

it.each([
  { ...LIST, removal: "LTRIM k 9000 9001", role: "replica", rewrites: true },
  { ...LIST, removal: "RPOP k 24000", role: "sole replica", rewrites: true },
  { ...REPEATS, removal: "LREM k 0 x", role: "executor", rewrites: true },
  { ...SET, removal: "SPOP k 23999", role: "sole replica", rewrites: false },
  { ...SORTED, removal: "ZREMRANGEBYRANK k 1 -2", role: "replica", rewrites: true },
  { ...STREAM, removal: "XTRIM k MINID 23999", role: "executor", rewrites: true },
  { ...STREAM, removal: "XADD k MAXLEN 0 * a b", role: "sole replica", rewrites: false },
  { ...STREAM, removal: "XADD k MAXLEN 1 * a b", role: "replica", rewrites: true },
] as const)("$removal is atomic at each crash, as the $role", expectAllOrNothing);
