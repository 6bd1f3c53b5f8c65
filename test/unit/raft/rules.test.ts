/**
 * Tests each Raft rule with the shortest history in which it matters. The history must pass, and
 * must fail when the rule is broken.
 */
import { afterAll, describe, expect, test } from "vitest";
import type { Message } from "../../../src/raft/message.ts";
import type { NodeId, Position } from "../../../src/raft/position.ts";
import { Raft } from "../../../src/raft/raft.ts";
import { type Change, Mutants } from "../mutant.ts";
import { commandsOf, Group, text } from "./group.ts";

interface Rule {
  readonly broken: Change;
  /** Throws when a promise is broken. */
  readonly history: (raft: typeof Raft) => void;
}

const SMALL_MESSAGES = { maxAppendBytes: 1 };

function group(raft: typeof Raft, ...voters: NodeId[]): Group {
  const configuration = { voters, outgoing: [], learners: [] };
  return new Group({ raft, configuration, limits: SMALL_MESSAGES, seed: 1 });
}

/**
 * Lets messages through that `isLetThrough` says, and those that come of them; the others stay
 * under way.
 */
function pass(on: Group, isLetThrough: (message: Message) => boolean): void {
  for (;;) {
    on.handleAll();
    const at = on.network.findIndex(isLetThrough);
    if (at === -1) return;
    on.deliver(on.network.splice(at, 1)[0]!);
  }
}

const among =
  (...ids: NodeId[]) =>
  ({ from, to }: Message): boolean =>
    ids.includes(from) && ids.includes(to);

const isOfElection = ({ type }: Message): boolean => type === "ask-vote" || type === "vote";

/** `id` leads, elected by `voters` alone; nothing that was under way arrives. */
function elect(on: Group, id: NodeId, ...voters: NodeId[]): void {
  on.network = [];
  for (const { raft } of voters.map((voter) => on.member(voter))) {
    if (raft.leader !== undefined) raft.lost(raft.leader);
  }
  // The first time, it may only learn the term of the others.
  for (let time = 0; time < 2 && on.member(id).raft.role !== "leader"; time++) {
    on.member(id).raft.campaign();
    pass(on, (message) => among(id, ...voters)(message) && isOfElection(message));
  }
  if (on.member(id).raft.role !== "leader") throw new Error(`${id} is not elected`);
}

const RULES: Record<string, Rule> = {
  "a vote is persisted": {
    broken: {
      file: "raft/raft.ts",
      from: "return { term, vote, committed",
      to: "return { term, vote: undefined, committed",
    },
    history(raft) {
      const on = group(raft, "a", "b", "c");
      const isPre = (message: Message): boolean => "isPre" in message && message.isPre;
      // Both find out that b would vote for them.
      for (const id of ["a", "c"]) on.member(id).raft.campaign();
      pass(on, (message) => isPre(message) && (message.from === "b" || message.to === "b"));
      pass(on, (message) => among("a", "b")(message) && isOfElection(message));
      expect(on.member("a").raft.role).toBe("leader");
      on.crash(on.member("b"));
      on.restart(on.member("b"));
      pass(on, (message) => among("b", "c")(message) && isOfElection(message));
      expect(on.leaders.filter(({ raft: { term } }) => term === 1)).toHaveLength(1);
    },
  },
  "a pre-vote does not count as a vote": {
    broken: { file: "raft/elections.ts", from: " || this.#role.isPre !== isPre", to: "" },
    history(raft) {
      const on = group(raft, "a", "b", "c");
      const isPre = (message: Message): boolean => "isPre" in message && message.isPre;
      // a becomes a candidate with the pre-vote of b, while the pre-vote of c is delayed.
      on.member("a").raft.campaign();
      pass(on, (message) => isPre(message) && message.from !== "c");
      on.member("c").raft.campaign();
      pass(on, among("b", "c"));
      pass(on, isPre);
      expect(on.leaders.map(({ id }) => id)).toEqual(["c"]);
    },
  },
  "entries of an earlier term are not committed by counting": {
    broken: {
      file: "raft/leadership.ts",
      from: "|| log.termAt(index) !== term) return;",
      to: ") return;",
    },
    history(raft) {
      // The scenario of Figure 8 in the Raft paper.
      const on = group(raft, "a", "b", "c", "d", "e");
      elect(on, "a", "b", "c");
      on.member("a").raft.propose([text("x")]);
      pass(on, among("a", "b"));
      on.crash(on.member("a"));
      elect(on, "e", "c", "d");
      on.handleAll();
      on.crash(on.member("e"));
      on.restart(on.member("a"));
      elect(on, "a", "b", "c", "d");
      // c and d get what stands up to x, and nothing of the new term.
      const { term } = on.member("a").raft;
      const isOld = (message: Message): boolean =>
        message.type !== "append" ||
        message.entries.every((entry) => entry.term < term) ||
        !on.member(message.to).raft.log.holds(message.previous);
      pass(on, (message) => among("a", "c", "d")(message) && isOld(message));
      const committed = commandsOf(on.member("a"));
      on.crash(on.member("a"));
      on.restart(on.member("e"));
      elect(on, "e", "b", "c", "d");
      pass(on, among("b", "c", "d", "e"));
      expect(commandsOf(on.member("e"))).toEqual(committed);
    },
  },
  "a candidate with an outdated log gets no vote": {
    broken: {
      file: "raft/elections.ts",
      from: "const isGranted = isFree && isAtLeast(last, log.last);",
      to: "const isGranted = isFree;",
    },
    history(raft) {
      const on = group(raft, "a", "b", "c");
      elect(on, "a", "b");
      on.member("a").raft.propose([text("x")]);
      pass(on, among("a", "b"));
      on.crash(on.member("a"));
      expect(() => elect(on, "c", "b")).toThrow("c is not elected");
    },
  },
  "a quorum is a majority of all voters, not of those that respond": {
    broken: {
      file: "raft/configuration.ts",
      from: "const needed = majority(held.length);",
      to: "const needed = majority(held.filter((index) => index > 0).length);",
    },
    history(raft) {
      const on = group(raft, "a", "b", "c", "d", "e");
      elect(on, "a", "b", "c");
      on.member("a").raft.propose([text("x")]);
      pass(on, among("a", "b"));
      expect(commandsOf(on.member("a"))).toEqual([]);
    },
  },
  "a follower commits early only what its leader has made durable": {
    broken: {
      file: "raft/leadership.ts",
      from: "COMMIT_NOTICE : log.durable,",
      to: "COMMIT_NOTICE : log.last.index,",
    },
    history(raft) {
      const on = group(raft, "a", "b", "c");
      elect(on, "a", "b", "c");
      on.settle();
      const a = on.member("a");
      a.raft.propose([text("x")]);
      // Its messages leave, and nothing is on its disk.
      on.handle(a);
      on.crash(a);
      pass(on, ({ to }) => to === "b");
      const committed = commandsOf(on.member("b"));
      on.restart(a);
      elect(on, "c", "a");
      on.member("c").raft.propose([text("y")]);
      pass(on, among("a", "c"));
      expect([...committed, "y"]).toEqual(commandsOf(on.member("c")));
    },
  },
  "a follower commits entries of its leader's term only": {
    broken: {
      file: "raft/raft.ts",
      from: "if (this.log.termAt(index) === term) this.log.commit(index);",
      to: "this.log.commit(index);",
    },
    history(raft) {
      const on = group(raft, "a", "b", "c");
      elect(on, "a", "b", "c");
      on.settle();
      on.member("a").raft.propose([text("x")]);
      on.handleAll();
      on.crash(on.member("a"));
      elect(on, "b", "c");
      on.restart(on.member("a"));
      elect(on, "a", "c");
      // c gets x, and nothing of the new term.
      const { term } = on.member("a").raft;
      const isOld = ({ type, ...message }: Message): boolean =>
        type !== "append" ||
        ("entries" in message && message.entries.every((entry) => entry.term < term)) ||
        !on.member("c").raft.log.holds((message as { previous: Position }).previous);
      pass(on, (message) => among("a", "c")(message) && isOld(message));
      expect(on.member("c").raft.log.last.term).toBeLessThan(term);
      expect(commandsOf(on.member("c"))).toEqual([]);
    },
  },
  "a leader counts itself when its log is durable": {
    broken: {
      file: "raft/leadership.ts",
      from: "voter === id ? log.durable",
      to: "voter === id ? log.last.index",
    },
    history(raft) {
      const on = group(raft, "a", "b", "c");
      elect(on, "a", "b");
      on.settle();
      const a = on.member("a");
      a.raft.propose([text("x")]);
      // Its messages leave, and nothing is on its disk.
      on.handle(a);
      while (on.network.length > 0 || on.handle(on.member("b"))) {
        const message = on.network.shift();
        if (message !== undefined && among("a", "b")(message)) on.deliver(message);
      }
      expect(a.raft.log.committed).toBeLessThan(a.raft.log.last.index);
    },
  },
};

describe("each Raft rule holds, and its test fails if the rule is removed:", () => {
  const mutants = new Mutants("rules");
  afterAll(() => mutants.remove());

  test.for(Object.keys(RULES))("%s", async (rule) => {
    const { broken, history } = RULES[rule]!;
    history(Raft);
    const mutant = await mutants.load(broken, "raft/raft.ts");
    const Mutant = mutant.Raft as typeof Raft;
    expect(() => history(Mutant)).toThrow();
  });
});
