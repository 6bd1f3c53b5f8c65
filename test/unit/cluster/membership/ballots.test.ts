// Tests that members agree on one next topology version, whoever proposes it and even if some
// forget their votes.
import { setImmediate } from "node:timers/promises";
import fc from "fast-check";
import { expect, it } from "vitest";
import {
  decide,
  type Vote,
  Voter,
  type Votes,
} from "../../../../src/cluster/membership/ballots.ts";
import type { TopologyDocument } from "../../../../src/cluster/membership/document.ts";
import { nodeRuntime } from "../../../../src/runtime/node/node-runtime.ts";
import { breadth } from "../../../breadth.ts";

const { invariant } = nodeRuntime;
const documentOf = (name: string) => ({ version: 1, cluster: name }) as TopologyDocument;

/** Members that vote, each with a process that may end. */
function electorate(size: number, next: () => number) {
  const members = Array.from({ length: size }, () => ({
    voter: new Voter({ persisted: { version: 0 }, keep: async () => {}, invariant }),
    run: 0,
    knows: {} as Record<string, string>,
  }));
  /** Answers come in any order, and some not at all. */
  const late = async () => {
    for (let turns = next() % 7; turns > 0; turns--) await undefined;
    return next() % 5 !== 0;
  };
  const ask = async (
    voter: number,
    vote: (voter: Voter) => Promise<Votes | undefined>,
  ): Promise<Vote | undefined> => {
    if (!(await late())) return undefined;
    const { run, knows, voter: asked } = members[voter]!;
    const given = await vote(asked);
    const answer = { isGiven: given !== undefined, run: String(run), runs: { ...knows } };
    return (await late()) ? { ...answer, votes: given ?? asked.told.votes } : undefined;
  };
  return {
    propose: (by: number, round: number) =>
      decide(
        documentOf(`${by}/${round}`),
        { round, by },
        {
          voters: members.map((_, i) => i),
          promise: (voter, version, ballot) => ask(voter, (one) => one.promise(version, ballot)),
          accept: (voter, accepted) => ask(voter, (one) => one.accept(accepted)),
          invariant,
        },
      ),
    /**
     * A member loses its votes, and gets them from the others, who hear of its new process first.
     */
    forget: async (index: number) => {
      const member = members[index]!;
      member.run++;
      member.voter = new Voter({ persisted: undefined, keep: async () => {}, invariant });
      const others = members.filter((other) => other !== member);
      for (const other of others) other.knows[index] = String(member.run);
      await member.voter.recover(
        others.map(({ voter }) => voter.told),
        others.length,
      );
    },
  };
}

it("competing proposals never decide on two topology documents, even if members forget their votes", async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.integer({ min: 1, max: 5 }),
      fc.infiniteStream(fc.nat(1000)),
      async (size, random) => {
        const members = electorate(size, () => random.next().value as number);
        const decided = new Set<string>();
        for (let round = 1; round < 8; round++) {
          const results = await Promise.all([
            members.propose(0, round),
            members.propose(1, round),
            // Where there is no other one, nobody remembers.
            round % 3 === 0 && size > 1 ? members.forget(round % size) : undefined,
          ]);
          for (const result of results) if (result) decided.add(result.cluster);
        }
        expect(decided.size).toBeLessThanOrEqual(1);
      },
    ),
    { numRuns: breadth(100, 500) },
  );
});

const ballotOf = (round: number) => ({ round, by: 0 });
const proposalOf = (round: number) => ({
  ballot: ballotOf(round),
  document: documentOf(`${round}`),
});

it.each<[string, Votes | undefined, (voter: Voter) => Promise<unknown>]>([
  ["promises", { version: 0 }, (voter) => voter.promise(1, ballotOf(1))],
  ["accepts", { version: 0 }, (voter) => voter.accept(proposalOf(1))],
  ["recovers", undefined, (voter) => voter.recover([{ isFresh: false, votes: { version: 1 } }], 1)],
])("a voter %s only after it has stored its votes", async (_, persisted, vote) => {
  let stored: Votes | undefined;
  const keep = async (votes: Votes) => {
    await setImmediate();
    stored = votes;
  };
  const voter = new Voter({ persisted, keep, invariant });
  expect(await vote(voter)).toBeTruthy();
  expect(stored).toEqual(voter.told.votes);
});

it("a voter that lost its votes abstains until it has recovered the highest votes of the others", async () => {
  const voter = new Voter({ persisted: undefined, keep: async () => {}, invariant });
  expect(await voter.promise(1, ballotOf(9))).toBeUndefined();
  expect(await voter.accept(proposalOf(9))).toBeUndefined();
  const votesOf = (promised: number, accepted: number) => ({
    version: 1,
    promised: ballotOf(promised),
    accepted: proposalOf(accepted),
  });
  const all = [votesOf(5, 1), votesOf(3, 3), votesOf(2, 2), { version: 0, promised: ballotOf(8) }];
  const reports = all.map((votes) => ({ isFresh: false, votes }));
  expect(await voter.recover(reports.slice(0, 2), 4)).toBe(false);
  expect(await voter.recover(reports, 4)).toBe(true);
  expect(await voter.promise(1, ballotOf(5))).toBeUndefined();
  expect(await voter.accept(proposalOf(4))).toBeUndefined();
  expect(await voter.promise(1, ballotOf(6))).toEqual(votesOf(5, 3));
});

it("a voter accepts a proposal although it has missed the request for a promise", async () => {
  const voter = new Voter({ persisted: { version: 0 }, keep: async () => {}, invariant });
  expect(await voter.accept(proposalOf(1))).toMatchObject({ promised: ballotOf(1) });
});
