// Counts the messages of a write in a group with leases, whose commit notices have no response.
import { expect, test } from "vitest";
import type { Message } from "../../../src/raft/message.ts";
import { Raft } from "../../../src/raft/raft.ts";
import { commandsOf, Group, text } from "./group.ts";

/** "a" leads, and has committed its last entry with "b". */
function begin() {
  const configuration = { voters: ["a", "b", "c"], outgoing: [], learners: [] };
  const lease = { ms: 300, now: () => 1000 };
  const limits = { maxHeldBytes: 1000 };
  const on = new Group({ raft: Raft, configuration, isVolatile: true, lease, limits });
  on.elect("a");
  const a = on.member("a").raft;
  a.sendDeferred();
  on.settle();
  /** Delivers all messages that are not lost, and returns their descriptions. */
  const deliver = (isLost: (message: Message) => boolean = () => false) => {
    const sent: string[] = [];
    on.settle((message) => {
      const isEmpty = message.type === "append" && message.entries.length === 0;
      sent.push(`${message.from}>${message.to} ${isEmpty ? "commit" : message.type}`);
      return isLost(message);
    });
    return sent;
  };
  const writeFor = (id: string, isLost?: (message: Message) => boolean) => {
    a.propose([text("x")]);
    a.hurry(id);
    return deliver(isLost);
  };
  return { on, a, deliver, writeFor };
}

test.each(["b", "c"])("the leader exchanges three messages for a write of follower %s", (id) => {
  const { on, writeFor } = begin();
  writeFor(id);
  expect(writeFor(id)).toEqual([`a>${id} append`, `${id}>a appended`, `a>${id} commit`]);
  expect(commandsOf(on.member(id))).toEqual(["x", "x"]);
});

test("a slow follower's write is committed with the other follower", () => {
  const { on, writeFor } = begin();
  writeFor("c", ({ from }) => from === "c");
  expect(commandsOf(on.member("c"))).toEqual(["x"]);
});

test("a lost acknowledgement is repeated after the next heartbeat", () => {
  const { a, deliver, writeFor } = begin();
  writeFor("c", ({ from }) => from === "c");
  expect(a.matchOf("c")).toBe(a.log.last.index - 1);
  a.tick();
  deliver();
  expect(a.matchOf("c")).toBe(a.log.last.index);
});

test("a follower rejects a commit notice for a lost entry, and gets the entry again", () => {
  const { on, writeFor } = begin();
  let appends = 0;
  const sent = writeFor("c", ({ to }) => to === "c" && appends++ === 0);
  expect(sent).toContain("c>a mismatch");
  expect(commandsOf(on.member("c"))).toEqual(["x"]);
});

test("a probe is acknowledged even if it only announces a commit", () => {
  const { on, a, deliver, writeFor } = begin();
  a.propose([text("x")]);
  deliver();
  a.lost("b");
  a.sendDeferred();
  expect(deliver()).toEqual(expect.arrayContaining(["a>b commit", "b>a appended"]));
  writeFor("b");
  expect(commandsOf(on.member("b"))).toEqual(["x", "x"]);
});

test("a leader accepts the acknowledgement of a commit notice, which release 0.4.0 sends", () => {
  const { a, deliver, writeFor } = begin();
  writeFor("b");
  a.step({ type: "appended", from: "b", to: "a", term: a.term, matches: a.log.last.index });
  expect(deliver()).toEqual([]);
});
