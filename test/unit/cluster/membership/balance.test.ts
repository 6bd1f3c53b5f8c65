// Tests that rebalancing a rack's ring spreads it evenly and moves little data.
import fc from "fast-check";
import { expect, it } from "vitest";
import {
  balanced,
  movedShare,
  type Ownership,
} from "../../../../src/cluster/membership/balance.ts";
import { breadth } from "../../../breadth.ts";

const LAST = 2n ** 32n - 1n;

const ownerships = fc
  .uniqueArray(fc.bigInt({ min: 0n, max: LAST }), { minLength: 1, maxLength: 30 })
  .chain((ends) =>
    fc.tuple(fc.constant(ends), fc.integer({ min: 1, max: Math.min(6, ends.length) })),
  )
  .map(([ends, members]): Ownership => {
    const owned = new Map<number, bigint[]>();
    for (const [i, end] of ends.entries()) {
      owned.set(i % members, [...(owned.get(i % members) ?? []), end]);
    }
    for (const own of owned.values()) own.sort((a, b) => (a < b ? -1 : 1));
    return owned;
  });

/** The share of the ring that each member has. */
function sharesOf(owned: Ownership): number[] {
  const ends = [...owned].flatMap(([member, tokens]) => tokens.map((end) => ({ end, member })));
  ends.sort((a, b) => (a.end < b.end ? -1 : 1));
  const shares = new Map([...owned.keys()].map((member) => [member, 0]));
  for (const [i, { end, member }] of ends.entries()) {
    const size = i === 0 ? end + (LAST - ends.at(-1)!.end) + 1n : end - ends[i - 1]!.end;
    shares.set(member, shares.get(member)! + Number(size) / Number(LAST + 1n));
  }
  return [...shares.values()];
}

it("rebalancing gives all members equal shares after a join or a leave", () => {
  fc.assert(
    fc.property(ownerships, fc.boolean(), (owned, comes) => {
      const before = [...owned.keys()];
      const members = comes || before.length === 1 ? [...before, 9] : before.slice(1);
      const after = balanced(owned, members, LAST);
      expect([...after.keys()].sort()).toEqual([...members].sort());
      for (const share of sharesOf(after)) expect(share).toBeCloseTo(1 / members.length, 1);
    }),
    { numRuns: breadth(40, 200) },
  );
});

it("rebalancing an even ring moves only the new member's share", () => {
  const quarter = (LAST + 1n) / 4n;
  const owned = new Map([0, 1, 2, 3].map((i) => [i, [quarter * BigInt(i + 1) - 1n]]));
  const after = balanced(owned, [0, 1, 2, 3, 4], LAST);
  expect(movedShare(owned, after, LAST)).toBeCloseTo(0.2, 2);
});

it("rebalancing a large rack moves at most 1.1 times the minimum and keeps shares within 5 %", () => {
  const most = breadth(32, 80);
  let owned: Ownership = new Map([[0, [0n]]]);
  const change = (members: readonly number[], least: number) => {
    const after = balanced(owned, members, LAST);
    expect(movedShare(owned, after, LAST) / least).toBeLessThan(1.1);
    owned = after;
    const shares = sharesOf(owned);
    expect(Math.max(...shares) / Math.min(...shares)).toBeLessThan(1.05);
  };
  for (let n = 1; n < most; n++) change([...owned.keys(), n], 1 / (n + 1));
  for (let n = 0; n < most - 2; n++) {
    const members = [...owned.keys()];
    const goes = members[(n * 7) % members.length]!;
    const share = sharesOf(owned)[members.indexOf(goes)]!;
    change(
      members.filter((member) => member !== goes),
      share,
    );
  }
});
