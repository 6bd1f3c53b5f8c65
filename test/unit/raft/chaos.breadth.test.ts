/** Checks that random Raft histories expose rules which are broken on purpose. */
import { afterAll, describe, expect, test } from "vitest";
import type { Raft } from "../../../src/raft/raft.ts";
import { type Change, Mutants } from "../mutant.ts";
import { runChaos } from "./chaos.ts";

const STEPS = 6000;
/** Within so many histories a broken rule shows. */
const MUTANT_SEEDS = 300;

const BROKEN: Record<string, Change> = {
  "a read is confirmed by a majority": {
    file: "raft/leadership.ts",
    from: "this.#reads.takeConfirmed((has) => isAgreed(configuration, has))",
    to: "this.#reads.takeConfirmed(() => true)",
  },
  "a read sees what a follower has committed before its leader": {
    file: "raft/leadership.ts",
    from: "Math.max(committed, durable)",
    to: "committed",
  },
  "a change of several voters uses joint consensus": {
    file: "raft/configuration.ts",
    from: "added + removed > 1 ? from.voters : []",
    to: "[]",
  },
  "a member acknowledges entries only once they are durable": {
    file: "raft/outbox.ts",
    from: 'if (isOfLeader(message) || message.type === "take-over")',
    to: "if (message.type !== undefined)",
  },
};

describe("random histories detect a violation of the rule:", () => {
  const mutants = new Mutants("chaos");
  afterAll(() => mutants.remove());

  test.for(Object.keys(BROKEN))("%s", async (rule) => {
    const mutant = await mutants.load(BROKEN[rule]!, "raft/raft.ts");
    const Mutant = mutant.Raft as typeof Raft;
    const run = (): void => {
      for (let seed = 1; seed <= MUTANT_SEEDS; seed++) runChaos(Mutant, seed, STEPS);
    };
    expect(run).toThrow();
  });
});
