// Tests that a member on an old directory neither serves nor discards its files without good reason.
import { expect, it } from "vitest";
import {
  decide,
  MAJORITY_WAIT_MS,
  type OtherMember,
  type Situation,
} from "../../../../src/ring/old-directories/decision.ts";

const INTACT: OtherMember = { condition: "intact", hasData: true, aheadMs: 60_000 };

/** The member "a" lacks the last minute, and the members in `answering` are intact. */
const situation = (answering: string, more: Partial<Situation>): Situation => ({
  members: [..."abc"],
  ranges: [[..."abc"]],
  others: new Map([...answering].map((id) => [id, INTACT])),
  mayBeFullRestore: false,
  gapMs: 60_000,
  briefMs: 5000,
  hasSameTopology: true,
  hasDiverged: false,
  hasRingDatabases: true,
  hasStrictDatabases: false,
  acceptsLoss: false,
  waitedMs: MAJORITY_WAIT_MS,
  ...more,
});

it("the sole replica of a range does not resume with an old Raft log and old votes", () => {
  const ranges = [["a"]];
  expect(decide(situation("bc", { ranges }))).toBe("resume-sole");
  expect(decide(situation("bc", { ranges, hasStrictDatabases: true }))).toBe("stop");
});

it("a member keeps its files until each of its ranges has an intact majority", () => {
  const shape = { members: [..."abcdef"], ranges: [[..."abc"], [..."abd"]] };
  expect(decide(situation("bcef", shape))).toBe("stop");
  expect(decide(situation("bcde", shape))).toBe("replace");
});
