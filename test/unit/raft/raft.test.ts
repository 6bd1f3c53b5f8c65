// Tests the Raft state machine in small scripted scenarios.

import { describe, expect, test } from "vitest";
import type { Message } from "../../../src/raft/message.ts";
import type { NodeId } from "../../../src/raft/position.ts";
import { Raft } from "../../../src/raft/raft.ts";
import { commandsOf, Group, text } from "./group.ts";

const founders = (...voters: NodeId[]) => ({ voters, outgoing: [], learners: [] });
const group = (...voters: NodeId[]): Group =>
  new Group({ raft: Raft, configuration: founders(...voters), seed: 1 });
const concerns =
  (...ids: NodeId[]) =>
  ({ from, to }: Message): boolean =>
    ids.includes(from) || ids.includes(to);

function propose(on: Group, id: NodeId, ...commands: string[]) {
  return on.member(id).raft.propose(commands.map(text));
}

/** Ticks for all members, with what they say in between. */
function pass(on: Group, ticks: number, isCut?: (message: Message) => boolean): void {
  for (let i = 0; i < ticks; i++) {
    for (const { raft } of on.up) raft.tick();
    on.settle(isCut);
  }
}

describe("elections", () => {
  test("a single member becomes leader immediately, and commits its durable entries", () => {
    const on = group("a");
    on.elect("a");
    propose(on, "a", "x", "y");
    on.settle();
    expect(commandsOf(on.member("a"))).toEqual(["x", "y"]);
  });

  test("members without a leader elect one, and all agree on the leader and the term", () => {
    const on = group("a", "b", "c");
    pass(on, 40);
    expect(on.leaders).toHaveLength(1);
    const { id, raft } = on.leaders[0]!;
    expect(on.up.map((member) => member.raft.leader)).toEqual([id, id, id]);
    expect(on.up.map((member) => member.raft.term)).toEqual([raft.term, raft.term, raft.term]);
  });

  test("a minority elects no leader, and its term does not increase", () => {
    const on = group("a", "b", "c");
    pass(on, 200, concerns("b", "c"));
    expect(on.member("a").raft).toMatchObject({ role: "candidate", term: 0 });
  });

  test("a member that is missing committed entries is not elected", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    propose(on, "a", "x");
    on.settle(concerns("c"));
    on.crash(on.member("a"));
    on.member("c").raft.campaign();
    on.settle();
    expect(on.leaders).toEqual([]);
    pass(on, 60);
    expect(on.leaders.map(({ id }) => id)).toEqual(["b"]);
    expect(commandsOf(on.member("c"))).toEqual(["x"]);
  });

  test("a member that was cut off does not depose the leader when it comes back", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    const { term } = on.member("a").raft;
    pass(on, 100, concerns("c"));
    pass(on, 30);
    expect(on.member("a").raft).toMatchObject({ role: "leader", term });
  });

  test("a leader steps down if it does not hear from a majority", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    pass(on, 25, concerns("a"));
    expect(on.member("a").raft.role).not.toBe("leader");
    expect(on.leaders).toHaveLength(1);
  });

  test("members start an election sooner if their link to the leader is lost", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    on.crash(on.member("a"));
    for (const id of ["b", "c"]) on.member(id).raft.lost("a");
    pass(on, 5);
    expect(on.leaders).toHaveLength(1);
  });

  test("a vote survives a crash", () => {
    const on = group("a", "b", "c");
    const b = on.member("b");
    const ask = (from: NodeId) =>
      b.raft.step({
        from,
        to: "b",
        term: 1,
        type: "ask-vote",
        isPre: false,
        isForced: false,
        last: { index: 0, term: 0 },
      });
    ask("a");
    on.handleAll();
    on.crash(b);
    on.restart(b);
    ask("c");
    on.handleAll();
    const votes = on.network.flatMap((message) =>
      message.type === "vote" ? [[message.to, message.isGranted]] : [],
    );
    expect(votes).toEqual([
      ["a", true],
      ["c", false],
    ]);
  });

  test("leadership is transferred without waiting for an election timeout", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    propose(on, "a", "x");
    expect(on.member("a").raft.transfer("c")).toBe(true);
    expect(propose(on, "a", "y")).toEqual({ outcome: "busy" });
    on.settle();
    expect(on.leaders.map(({ id }) => id)).toEqual(["c"]);
    expect(commandsOf(on.member("b"))).toEqual(["x"]);
  });

  test("a transfer during a membership change needs no election timeout either", () => {
    const on = new Group({
      raft: Raft,
      configuration: { ...founders("a", "b", "c"), learners: ["d"] },
    });
    on.elect("a");
    const { raft } = on.member("a");
    raft.change({ voters: ["a", "b", "d"], learners: ["c"] });
    raft.transfer("d");
    const settleWithDelay = (isLate: (message: Message) => boolean) => {
      const late: Message[] = [];
      on.settle((message) => isLate(message) && late.push(message) > 0);
      on.network.push(...late);
    };
    // The target has the joint configuration first, and hears nothing more until that is committed.
    settleWithDelay((message) => message.type === "take-over" || concerns("b", "c")(message));
    settleWithDelay(({ to }) => to === "d");
    on.settle();
    expect(on.leaders.map(({ id }) => id)).toEqual(["d"]);
  });
});

describe("the log", () => {
  test("a deposed leader's uncommitted entries are replaced by the new leader's entries", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    propose(on, "a", "lost 1", "lost 2");
    pass(on, 40, concerns("a"));
    const [next] = on.leaders;
    propose(on, next!.id, "kept");
    on.settle(concerns("a"));
    pass(on, 3);
    for (const member of on.up) expect(commandsOf(member)).toEqual(["kept"]);
  });

  test("entries of an earlier term commit only with an entry of the current term (figure 8)", () => {
    const on = group("a", "b", "c", "d", "e");
    on.elect("a");
    propose(on, "a", "x");
    // Only b gets it before a is gone, and comes back to lead.
    on.settle(({ type, to }) => type === "append" && to !== "b");
    on.crash(on.member("a"));
    on.restart(on.member("a"));
    for (const { raft } of on.up) raft.lost("a");
    on.member("a").raft.campaign();
    on.settle(({ type }) => type === "append");
    const a = on.member("a").raft;
    expect(a.role).toBe("leader");
    const before = a.log.committed;
    // All say that they hold x, and none that it holds an entry of this term.
    for (const from of ["b", "c", "d"]) {
      a.step({ from, to: "a", term: a.term, type: "appended", matches: a.log.last.index - 1 });
    }
    expect(a.log.committed).toBe(before);
    a.step({ from: "b", to: "a", term: a.term, type: "appended", matches: a.log.last.index });
    a.step({ from: "c", to: "a", term: a.term, type: "appended", matches: a.log.last.index });
    expect(a.log.committed).toBe(a.log.last.index);
  });

  test("a member that is missing compacted entries installs a snapshot, then gets the later entries", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    on.crash(on.member("c"));
    for (let i = 0; i < 20; i++) propose(on, "a", `x${i}`);
    on.settle();
    on.takeSnapshot(on.member("a"), 0);
    propose(on, "a", "behind it");
    on.settle();
    on.restart(on.member("c"));
    pass(on, 5);
    expect(commandsOf(on.member("c"))).toEqual(commandsOf(on.member("a")));
    expect(commandsOf(on.member("c")).at(-1)).toBe("behind it");
    expect(on.member("c").raft.log.start.index).toBe(21);
  });

  test("entries that are durable but not applied cannot be compacted", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    propose(on, "a", "x");
    on.settle(concerns("a"));
    const { log } = on.member("a").raft;
    expect(() => log.compact(log.durable)).toThrow("is not yet applied");
  });

  test("proposals are refused while uncommitted entries exceed the size limit", () => {
    const limits = { maxUncommittedBytes: 1000 };
    const configuration = founders("a", "b", "c");
    const on = new Group({ raft: Raft, configuration, limits });
    on.elect("a");
    expect(propose(on, "a", "x".repeat(900)).outcome).toBe("appended");
    expect(propose(on, "a", "x".repeat(200))).toEqual({ outcome: "busy" });
    on.settle();
    expect(propose(on, "a", "x".repeat(200)).outcome).toBe("appended");
  });

  test("a follower rejects a proposal and names the leader", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    expect(propose(on, "b", "x")).toEqual({ outcome: "not-leader", leader: "a" });
  });
});

describe("reads", () => {
  test("are confirmed by a majority, on the leader and on followers", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    propose(on, "a", "x");
    on.settle();
    for (const id of ["a", "b"]) expect(on.member(id).raft.readIndex(7)).toBe(true);
    on.settle();
    const { committed } = on.member("a").raft.log;
    expect(on.member("a").reads.get(7)).toBe(committed);
    expect(on.member("b").reads.get(7)).toBe(committed);
  });

  test("are not confirmed by a partitioned leader", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    on.member("a").raft.readIndex(1);
    pass(on, 40, concerns("a"));
    pass(on, 5);
    expect(on.member("a").reads.size).toBe(0);
  });

  test("are batched, so a hundred concurrent reads take two heartbeat rounds", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    const raft = on.member("a").raft;
    for (let id = 0; id < 100; id++) raft.readIndex(id);
    let heartbeats = 0;
    on.settle(({ type }) => {
      if (type === "heartbeat") heartbeats++;
      return false;
    });
    expect(on.member("a").reads.size).toBe(100);
    expect(heartbeats).toBe(4);
  });
});

describe("members", () => {
  test("a learner replicates the log, but counts toward the quorum only once it is a voter", () => {
    const on = group("a");
    on.elect("a");
    propose(on, "a", "x");
    on.settle();
    on.add("b");
    expect(on.member("a").raft.change({ voters: ["a"], learners: ["b"] }).outcome).toBe("appended");
    on.settle();
    expect(commandsOf(on.member("b"))).toEqual(["x"]);
    on.crash(on.member("b"));
    propose(on, "a", "y");
    on.settle();
    expect(commandsOf(on.member("a"))).toEqual(["x", "y"]);
    on.restart(on.member("b"));
    on.member("a").raft.change({ voters: ["a", "b"], learners: [] });
    on.settle();
    on.crash(on.member("b"));
    propose(on, "a", "z");
    on.settle();
    expect(commandsOf(on.member("a"))).toEqual(["x", "y"]);
  });

  test("a change of several voters needs both majorities until it completes", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    for (const id of ["d", "e"]) on.add(id);
    expect(on.member("a").raft.change({ voters: ["a", "d", "e"], learners: [] }).outcome).toBe(
      "appended",
    );
    on.settle(concerns("b", "c"));
    expect(on.member("a").raft.configuration.outgoing).toEqual(["a", "b", "c"]);
    expect(on.member("a").raft.change({ voters: ["a"], learners: [] })).toEqual({
      outcome: "changing",
    });
    pass(on, 3);
    expect(on.member("a").raft.configuration).toEqual(founders("a", "d", "e"));
    expect(on.member("e").raft.configuration).toEqual(founders("a", "d", "e"));
  });

  test("a deposed leader drops its uncommitted change together with the entry", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    const { raft } = on.member("a");
    raft.change({ voters: ["a", "b"], learners: [] });
    pass(on, 40, concerns("a"));
    expect(raft.log.configuration.voters).toEqual(["a", "b"]);
    pass(on, 10);
    expect(raft.log.configuration.voters).toEqual(["a", "b", "c"]);
  });

  test("a forced recovery makes a survivor the only voter, and keeps its entries", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    propose(on, "a", "x", "y");
    on.settle();
    for (const id of ["a", "c"]) on.crash(on.member(id));
    const survivor = on.member("b");
    survivor.raft.recover();
    on.settle();
    propose(on, "b", "z");
    on.settle();
    expect(survivor.raft.log.configuration.voters).toEqual(["b"]);
    expect(commandsOf(survivor)).toEqual(["x", "y", "z"]);
  });

  test("a removed leader commits the change, then steps down", () => {
    const on = group("a", "b", "c");
    on.elect("a");
    on.member("a").raft.change({ voters: ["b", "c"], learners: [] });
    on.settle();
    expect(on.member("a").raft.role).toBe("follower");
    pass(on, 40);
    expect(on.leaders.map(({ id }) => id)).not.toContain("a");
    expect(on.leaders).toHaveLength(1);
  });
});
