// Negative controls for the invariants: a rule that is broken on purpose is reported at its cause.
import { afterAll, describe, expect, it } from "vitest";
import { invariantThat } from "../../../src/base/invariant.ts";
import type { RaftOptions } from "../../../src/raft/raft.ts";
import { World } from "../../../src/sim/world.ts";
import { type Change, Mutants } from "../mutant.ts";
import { runChaos } from "../raft/chaos.ts";
import { QUORUM, SimulatedRing, THREE } from "../ring/simulated-ring.ts";

const mutants = new Mutants("invariants");
afterAll(() => mutants.remove());

const invariant = invariantThat((violation) => {
  throw violation;
});

it("a violation fails a simulation once, even if the caller catches errors", () => {
  const world = new World({ seed: "1" });
  const process = world.process("member");
  process.invariant(true, "a rule that holds");
  for (const term of [1, 2])
    expect(() => process.invariant(false, "a rule", { term })).not.toThrow();
  expect(world.failures).toEqual([
    { process: "member", error: new Error('invariant violated: a rule {"term":1}') },
  ]);
});

const RAFT: Record<string, Change> = {
  "the term and the vote are persisted before any reply": {
    file: "raft/raft.ts",
    from: "return { term, vote, committed",
    to: "return { term, vote: undefined, committed",
  },
  "a vote goes only to a candidate whose log is up to date": {
    file: "raft/elections.ts",
    from: "isFree && isAtLeast(last, log.last)",
    to: "isFree",
  },
  "a member votes once per term": {
    file: "raft/elections.ts",
    from: "    if (term > this.#term) {\n",
    to: "    if (term >= this.#term) {\n",
  },
  "an election is won with a quorum": {
    file: "raft/configuration.ts",
    from: ".length >= majority(group.length)",
    to: ".length >= majority(group.length) - 1",
  },
  "a quorum holds each committed entry": {
    file: "raft/configuration.ts",
    from: "const needed = majority(held.length);",
    to: "const needed = 1;",
  },
  "a heartbeat commits only entries that the follower has": {
    file: "raft/leadership.ts",
    from: "Math.min(matches, known)",
    to: "known",
  },
  "entries are applied in order, each once": {
    file: "raft/log.ts",
    from: "this.slice(this.#applied + 1, maxBytes, this.#committed)",
    to: "this.slice(this.#applied + 1, maxBytes, this.#committed).toReversed()",
  },
};

describe("the invariant is the first to report a broken rule:", () => {
  it.each(Object.keys(RAFT))("%s", async (rule) => {
    const { Raft } = await mutants.load(RAFT[rule]!, "raft/raft.ts");
    class Checked extends Raft {
      constructor(options: RaftOptions) {
        super({ ...options, invariant });
      }
    }
    expect(() => {
      for (let seed = 1; seed <= 20; seed++) runChaos(Checked, seed, 3000);
    }).toThrow(`invariant violated: ${rule}`);
  });

  it("a topology promise never decreases", async () => {
    const { Voter } = await mutants.load(
      {
        file: "cluster/membership/ballots.ts",
        from: " || !isAbove(ballot, before.promised)",
        to: "",
      },
      "cluster/membership/ballots.ts",
    );
    const voter = new Voter({ persisted: { version: 0 }, keep: async () => {}, invariant });
    await voter.promise(1, { round: 2, by: 0 });
    await expect(voter.promise(1, { round: 1, by: 1 })).rejects.toThrow("promise never decreases");
  });

  it("a quorum write is acknowledged by a majority of the replicas", async () => {
    const ring = await SimulatedRing.start(THREE, QUORUM);
    const [executor] = ring.executorFirst("key");
    const { kernel } = executor.served!.node.store;
    const slotOpen = (tag: number, _need: number, ...rest: number[]) =>
      kernel.slotOpen(tag, 0, ...rest);
    Object.defineProperty(executor.served!.node.store, "kernel", {
      value: { ...kernel, slotOpen },
    });
    expect(await (await ring.connect(executor)).run("SET key value")).toBe("OK");
    expect(ring.world.failures.splice(0).map(({ error }) => String(error))).toContainEqual(
      expect.stringContaining("a quorum write is acknowledged by a majority"),
    );
  });
});
