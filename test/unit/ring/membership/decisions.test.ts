// Tests how a member that started without its votes becomes able to vote.
import { expect, it } from "vitest";
import { Decisions } from "../../../../src/ring/membership/decisions.ts";

/** Member 0 of five. In each attempt, only the members in `reachable` answer. */
function startedMember(isFresh: (index: number) => boolean) {
  const members = [0, 1, 2, 3, 4].map((index) => ({ index, tokens: [index] }));
  let reachable: readonly number[] = [];
  const decisions = new Decisions({
    ring: { topology: { self: members[0] } },
    document: () => ({ version: 0, members }),
    ask: async (index: number) =>
      reachable.includes(index) ? { isFresh: isFresh(index), votes: { version: 0 } } : undefined,
  } as never);
  return (...answering: number[]) => {
    reachable = answering;
    return decisions.recover();
  };
}

it("adds up the answers of several attempts, when links keep failing in a new cluster", async () => {
  const attempt = startedMember(() => true);
  expect(await attempt(1, 2)).toBe(false);
  expect(await attempt(2, 3)).toBe(false);
  expect(await attempt(4)).toBe(true);
});

it("needs a majority of different members that have their votes", async () => {
  const attempt = startedMember(() => false);
  expect(await attempt(1, 2)).toBe(false);
  expect(await attempt(1, 2)).toBe(false);
  expect(await attempt(3)).toBe(true);
});
