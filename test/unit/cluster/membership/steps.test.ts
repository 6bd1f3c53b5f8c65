// Tests when a membership change advances to its next step.
import { expect, it } from "vitest";
import type { TopologyDocument } from "../../../../src/cluster/membership/document.ts";
import type { TopologyKeeperParts } from "../../../../src/cluster/membership/keeper-parts.ts";
import type { Progress } from "../../../../src/cluster/membership/messages.ts";
import { type SteppingKeeper, Steps } from "../../../../src/cluster/membership/steps.ts";

/** The time at which the change began. */
const SINCE = 1_000_000;

/**
 * The first of three members, while a fourth one starts; `up`: with whom it has links, `linked`:
 * who says to have one with the fourth.
 */
function waiting(up: readonly number[], linked: readonly number[], now = 1000) {
  const members = [0, 1, 2, 3].map((index) => ({ index, tokens: index < 3 ? ["0"] : [] }));
  const change = { step: "waiting", comes: [3], goes: [], since: SINCE };
  const open = up.map((index) => ({ member: members[index], session: {} }));
  const keeper = {
    document: { version: 1, change } as unknown as TopologyDocument,
    mayLag: false,
    toldBy: ({ index }: { index: number }) => ({ isLinked: linked.includes(index) }) as Progress,
  };
  const parts = {
    ring: { topology: { members, self: members[0] }, sets: [] },
    peers: {
      open,
      isUp: ({ index }: { index: number }) => index === 0 || up.includes(index),
      of: (index: number) => open.find(({ member }) => member?.index === index),
    },
    runtime: { now: () => SINCE + now },
  };
  return new Steps(keeper as unknown as SteppingKeeper, parts as unknown as TopologyKeeperParts);
}

it("a join waits until all running members have a link to the new member", () => {
  expect(waiting([1, 2], [1, 2]).isNextDue, "it is not up").toBe(false);
  expect(waiting([1, 2, 3], [1, 3]).isNextDue, "one has no link with it").toBe(false);
  expect(waiting([1, 2, 3], [1, 2, 3]).isNextDue).toBe(true);
  expect(waiting([1, 3], [1, 3]).isNextDue, "one is down").toBe(true);
});

it("a join proceeds after 20 seconds if one member cannot reach the new member", () => {
  expect(waiting([1, 2, 3], [1, 3], 19_000).isNextDue).toBe(false);
  expect(waiting([1, 2, 3], [1, 3], 21_000).isNextDue).toBe(true);
});

/** The steps of member 1 while member 0 replaces member 3. `ready` have finished the step. */
function replacing(step: string, up: readonly number[], ready: readonly number[]) {
  const members = ["c", "a", "b", "c"].map((rack, index) => ({
    index,
    rack,
    tokens: index === 0 ? [] : ["0"],
  }));
  const [heir, self, other, leaving] = members;
  const [owner, beside] = step === "copying" ? [leaving, heir] : [heir, leaving];
  const keeper = {
    version: 1,
    document: { version: 1, members, change: { step, comes: [0], goes: [3] } },
    isReady: ready.includes(1),
    lastWrites: { wait: undefined },
    hasVersion: () => true,
    toldBy: ({ index }: { index: number }) => ({ version: 1, isReady: ready.includes(index) }),
  };
  const parts = {
    ring: {
      topology: { members, self, memberAt: (index: number) => members[index] },
      sets: [{ local: [self, other, owner], remote: [], beside: [[beside]] }],
    },
    peers: {
      open: [],
      isUp: ({ index }: { index: number }) => up.includes(index),
      of: (index: number) =>
        up.includes(index) ? { session: {}, state: { fenced: false } } : undefined,
    },
  };
  return new Steps(keeper as unknown as SteppingKeeper, parts as unknown as TopologyKeeperParts);
}

it("the first token owner ends the copying step once the new member has its data", () => {
  const all = [0, 1, 2, 3];
  expect(replacing("copying", all, [1, 2, 3]).isNextDue).toBe(false);
  expect(replacing("copying", all, all).isNextDue).toBe(true);
});

it("a replacement that serves reads advances without the old and the new member", () => {
  expect(replacing("reading", [1, 2], [1, 2]).isNextDue).toBe(true);
  expect(replacing("reading", [1], [1]).isNextDue, "without a majority").toBe(false);
});
