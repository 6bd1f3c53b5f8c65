// Tests how a member that started without its votes becomes able to vote.

import { expect, it } from "vitest";
import { Decisions } from "../../../../src/cluster/membership/decisions.ts";
import { nodeRuntime } from "../../../../src/runtime/node/node-runtime.ts";

/** Member 0 of five. In each attempt, only the members in `reachable` answer. */
function startedMember(isFresh: (index: number) => boolean) {
  const members = [0, 1, 2, 3, 4].map((index) => ({ index, tokens: [index] }));
  let reachable: readonly number[] = [];
  const decisions = new Decisions({
    runtime: nodeRuntime,
    ring: { topology: { self: members[0] } },
    peers: { turn: 0, open: [] },
    document: () => ({ version: 0, members }),
    ask: async (index: number) =>
      reachable.includes(index) ? { isFresh: isFresh(index), votes: { version: 0 } } : undefined,
  } as never);
  const attempt = (...answering: number[]) => {
    reachable = answering;
    return decisions.recover();
  };
  const isPromised = async (...answering: number[]) => {
    reachable = answering;
    const ballot = { round: 1, by: 1 };
    return (await decisions.vote({ type: "promise", version: 1, ballot, knows: "" })).isGiven;
  };
  return { attempt, isPromised };
}

it("a member of a new cluster combines the responses of several attempts to become able to vote", async () => {
  const { attempt } = startedMember(() => true);
  expect(await attempt(1, 2)).toBe(false);
  expect(await attempt(2, 3)).toBe(false);
  expect(await attempt(4)).toBe(true);
});

it("a member that lost its votes needs responses from a majority of distinct members that have theirs", async () => {
  const { attempt } = startedMember(() => false);
  expect(await attempt(1, 2)).toBe(false);
  expect(await attempt(1, 2)).toBe(false);
  expect(await attempt(3)).toBe(true);
});

it("a member that has just started recovers its votes as soon as it is asked to vote", async () => {
  const { attempt, isPromised } = startedMember(() => true);
  expect(await attempt()).toBe(false);
  expect(await isPromised(1, 2)).toBe(false);
  expect(await isPromised(3, 4)).toBe(true);
});
