/**
 * Tests leader leases with the shortest histories in which each rule matters. While a lease holds,
 * no other member may lead or be ahead.
 */
import { afterAll, describe, expect, test } from "vitest";
import type { Message } from "../../../src/raft/message.ts";
import { START } from "../../../src/raft/position.ts";
import { Raft } from "../../../src/raft/raft.ts";
import { type Change, Mutants } from "../mutant.ts";
import { Group, text } from "./group.ts";

const LEASE_MS = 300;

interface Rule {
  readonly broken: Change;
  readonly history: (raft: typeof Raft) => void;
}

/** Three members, of which "a" leads with a lease at time 1000. */
function begin(raft: typeof Raft, isVolatile = false) {
  const clock = { now: 1000 };
  const configuration = { voters: ["a", "b", "c"], outgoing: [], learners: [] };
  const lease = { ms: LEASE_MS, now: () => clock.now };
  const on = new Group({ raft, configuration, isVolatile, lease });
  on.elect("a");
  beat(on);
  on.settle();
  expect(on.member("a").raft.holdsLease).toBe(true);
  return { on, clock, a: on.member("a"), b: on.member("b"), c: on.member("c") };
}

const beat = (on: Group): void => on.member("a").raft.tick();

/**
 * A member hears nothing of "a" any more, and stands for election whatever it has promised itself.
 */
function depose(on: Group, id: "b" | "c"): void {
  const { raft } = on.member(id);
  raft.lost("a");
  const isOfA = ({ from, to }: Message): boolean => from === "a" || to === "a";
  raft.step({ type: "take-over", from: "a", to: id, term: raft.term });
  on.settle(isOfA);
}

const RULES: Record<string, Rule> = {
  "a member grants no votes for a while after hearing from a leader": {
    broken: {
      file: "raft/lease.ts",
      from: "return this.#terms !== undefined && this.#terms.now() < this.#until;",
      to: "return false;",
    },
    history(raft) {
      const { on, a, b, c, clock } = begin(raft);
      for (const { raft: follower } of [b, c]) follower.lost("a");
      clock.now += LEASE_MS / 2;
      c.raft.campaign();
      on.settle(({ from, to }) => from === "a" || to === "a");
      expect([a.raft.holdsLease, c.raft.role]).toEqual([true, "follower"]);
      clock.now += LEASE_MS;
      c.raft.campaign();
      on.settle(({ from, to }) => from === "a" || to === "a");
      expect([a.raft.holdsLease, c.raft.role]).toEqual([false, "leader"]);
    },
  },
  "a member's promise not to vote survives a restart": {
    broken: {
      file: "raft/elections.ts",
      from: "if (state.term !== START.term) this.#promise.renew();",
      to: "",
    },
    history(raft) {
      const { on, a, b, c } = begin(raft);
      on.crash(b);
      on.restart(b);
      on.crash(c);
      on.restart(c);
      c.raft.campaign();
      on.settle(({ from, to }) => from === "a" || to === "a");
      expect([a.raft.holdsLease, c.raft.role]).toEqual([true, "follower"]);
    },
  },
  "a lease starts when the heartbeat was sent": {
    broken: {
      file: "raft/lease.ts",
      from: "this.#heard.set(from, Math.max(begun,",
      to: "this.#heard.set(from, Math.max(this.#terms.now(),",
    },
    history(raft) {
      const { on, a, clock } = begin(raft);
      beat(on);
      on.handleAll();
      clock.now += LEASE_MS;
      on.settle();
      expect(a.raft.holdsLease).toBe(false);
    },
  },
  "a leader gives up its lease when it transfers leadership": {
    broken: { file: "raft/leadership.ts", from: "this.#lease?.end();", to: "" },
    history(raft) {
      const { on, a, b } = begin(raft);
      a.raft.transfer("b");
      depose(on, "b");
      expect([b.raft.role, a.raft.holdsLease]).toEqual(["leader", false]);
    },
  },
  "no follower commits ahead of a leader that uses leases": {
    broken: {
      file: "raft/raft.ts",
      from: "if (this.leaseTerms !== undefined) return;",
      to: "",
    },
    history(raft) {
      const { on, a, b } = begin(raft, true);
      a.raft.propose([text("x")]);
      // Its answer does not arrive.
      on.settle(({ to }) => to === "a");
      expect(b.raft.log.last).toEqual(a.raft.log.last);
      expect(b.raft.log.committed).toBe(a.raft.log.committed);
    },
  },
};

describe("each lease rule holds, and its test fails if the rule is removed:", () => {
  const mutants = new Mutants("lease");
  afterAll(() => mutants.remove());

  test.for(Object.keys(RULES))("%s", async (rule) => {
    const { broken, history } = RULES[rule]!;
    history(Raft);
    const mutant = await mutants.load(broken, "raft/raft.ts");
    expect(() => history(mutant.Raft as typeof Raft)).toThrow();
  });
});

test("a learner forgets a silent leader while a member with a shorter log requests votes", () => {
  const clock = { now: 1000 };
  const configuration = { voters: ["a"], outgoing: [], learners: ["b"] };
  const lease = { ms: LEASE_MS, now: () => clock.now };
  const limits = { electionTicks: 100 };
  const on = new Group({ raft: Raft, configuration, isVolatile: true, lease, limits });
  on.elect("a");
  beat(on);
  on.settle();
  const { raft: learner } = on.member("b");
  expect([learner.leader, learner.holdsLog]).toEqual(["a", true]);
  const request = { type: "ask-vote", isPre: true, isForced: false, last: START } as const;
  for (let tick = 0; tick < 2 * limits.electionTicks; tick++) {
    clock.now += LEASE_MS;
    learner.tick();
    learner.step({ ...request, from: "c", to: "b", term: learner.term + 1 });
  }
  expect(learner.leader).toBeUndefined();
});
