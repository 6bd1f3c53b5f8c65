// Tests that the checkers for deadlines, reply order, replicas and members accept correct histories
// and reject incorrect ones.
import { describe, expect, it } from "vitest";
import { checkDeadlines, type DeadlineFacts } from "../../../../src/sim/checkers/deadlines.ts";
import { checkDeparted, HEARING_MS } from "../../../../src/sim/checkers/departed.ts";
import { checkLiveness } from "../../../../src/sim/checkers/liveness.ts";
import { checkMembers, type MembersView } from "../../../../src/sim/checkers/members.ts";
import { checkPipelines } from "../../../../src/sim/checkers/pipelines.ts";
import { checkReplicas } from "../../../../src/sim/checkers/replicas.ts";
import { checkReplyOrder } from "../../../../src/sim/checkers/reply-order.ts";
import { HistoryBuilder } from "./history-builder.ts";

const FACTS: DeadlineFacts = { requestTimeoutMs: 100, slackMs: 10, pauses: [], endMs: 1000 };

describe("deadlines", () => {
  const late = (history: HistoryBuilder, facts: Partial<DeadlineFacts> = {}) =>
    checkDeadlines(history.operations, { ...FACTS, ...facts }).map((p) => p.operations[0]);

  it("are met by a timely reply, error or disconnect", () => {
    const history = new HistoryBuilder()
      .add("GET r", [0, 105], null)
      .add("GET r", [300, 405], { error: "ERR Dynomite: Failed to achieve Quorum" })
      .add("GET r", [500, 900]);
    expect(late(history)).toEqual([]);
  });

  it("start for a command when the previous command is answered", () => {
    const history = new HistoryBuilder()
      .add("GET r", [0, 100], null)
      .add("GET r", [0, 200], null)
      .add("GET r", [0, 300], null, { connection: 2 });
    expect(late(history)).toEqual([2]);
  });

  it("are missed by a late reply, a missing reply and a client timeout", () => {
    const history = new HistoryBuilder()
      .add("GET r", [0, 111], null)
      .add("GET r", [300, 500], undefined, { givenUp: "waited" })
      .add("GET r", [600, 601], undefined, { givenUp: undefined, endedMs: undefined });
    expect(late(history)).toEqual([0, 1, 2]);
  });

  it("allow two syncs more only if the node's own disk is slow at the deadline", () => {
    const history = new HistoryBuilder().add("GET r", [0, 170], null);
    const slow = { node: "n1", fromMs: 0, toMs: 500, byMs: 30 };
    expect(late(history, { slowDisks: [slow] })).toEqual([]);
    for (const other of [{ byMs: 29 }, { node: "n2" }, { toMs: 60 }, { fromMs: 120 }]) {
      expect(late(history, { slowDisks: [{ ...slow, ...other }] })).toEqual([0]);
    }
  });

  it("allow one further timeout at most while the request's own node is starting", () => {
    const startWaits = [{ node: "n1", fromMs: 0, toMs: 500 }];
    const setIn = (fromMs: number, toMs: number) =>
      new HistoryBuilder().add("SET r 1", [fromMs, toMs], "OK");
    expect(late(setIn(450, 610), { startWaits })).toEqual([]);
    expect(late(setIn(450, 611), { startWaits })).toEqual([0]);
    expect(late(setIn(0, 211), { startWaits })).toEqual([0]);
    expect(late(setIn(450, 610), { startWaits: [{ ...startWaits[0], node: "n2" }] })).toEqual([0]);
  });

  const isolated = { isolations: [{ node: "n1", atMs: 1500 }] };

  it("allow the first write of a quiet connection to wait once after its node was isolated", () => {
    const history = new HistoryBuilder()
      .add("SET r 1", [0, 10], "OK")
      .add("SET r 2", [2000, 2810], "OK")
      .add("SET r 3", [2000, 2921], "OK")
      .add("SET r 4", [5000, 5111], "OK");
    expect(late(history, isolated)).toEqual([2, 3]);
    expect(late(history)).toEqual([1, 2, 3]);
    expect(late(history, { isolations: [{ node: "n2", atMs: 1500 }] })).toEqual([1, 2, 3]);
    expect(late(new HistoryBuilder().add("SET r 1", [2000, 2811], "OK"), isolated)).toEqual([0]);
  });

  it("pass that wait from a read to a write only if the write follows within the wait", () => {
    const writeAt = (ms: number) =>
      new HistoryBuilder().add("GET r", [2000, 2001], null).add("SET r 1", [ms, ms + 500], "OK");
    expect(late(writeAt(2200), isolated)).toEqual([]);
    expect(late(writeAt(2701), isolated)).toEqual([1]);
  });

  it("allow no wait to a connection that was in use during the isolation", () => {
    const history = new HistoryBuilder()
      .add("GET r", [1200, 1201], null)
      .add("SET r 1", [1600, 1711], "OK");
    expect(late(history, isolated)).toEqual([1]);
  });

  it("allow a queued request to wait once if its node was isolated meanwhile", () => {
    const history = new HistoryBuilder()
      .add("SET r 1", [1450, 1550], "OK")
      .add("SET r 2", [1450, 3360], "OK")
      .add("SET r 3", [1450, 3471], "OK");
    expect(late(history, isolated)).toEqual([2]);
    expect(late(history)).toEqual([1, 2]);
  });

  it("do not count the time in which the node did not run", () => {
    const history = new HistoryBuilder().add("GET r", [0, 205], null);
    const pause = { node: "n1", fromMs: 50, toMs: 150 };
    expect(late(history, { pauses: [pause] })).toEqual([]);
    expect(late(history, { pauses: [{ ...pause, node: "n2" }] })).toEqual([0]);
    expect(late(history, { pauses: [{ ...pause, toMs: 130 }] })).toEqual([0]);
  });
});

describe("a member that has left", () => {
  const found = (history: HistoryBuilder) =>
    checkDeparted(history.operations, new Map([["n1", 100]])).flatMap((p) => p.operations);

  it("may reply until it can know that it has left, and only with errors afterwards", () => {
    const late = HEARING_MS + 101;
    const history = new HistoryBuilder()
      .add("GET r", [100, 101], "v")
      .add("GET r", [late, late], { error: "LOADING" })
      .add("PING", [late, late], "PONG");
    expect(found(history)).toEqual([]);
    expect(found(history.add("GET r", [late, late], "v"))).toEqual([3]);
  });
});

describe("pipelines", () => {
  it("are reported if a read returns a later write of the same connection", () => {
    const history = new HistoryBuilder()
      .add("SET r a", [0, 1], "OK")
      .add("GET r", [0, 1], "a")
      .add("GET r", [0, 1], "b")
      .add("SET r b", [0, 1], "OK");
    expect(checkPipelines(history.operations).map((p) => p.operations)).toEqual([[2, 3]]);
  });
});

describe("the order of replies", () => {
  it("is correct if each reply matches its command", () => {
    const { operations } = new HistoryBuilder()
      .add("ECHO a", [0, 1], "a")
      .add("SET r v", [0, 1], "OK")
      .add("MGET r s", [0, 1], ["v", null])
      .add("GET r", [0, 1], { error: "ERR" })
      .add("GET r", [0, 1]);
    expect(checkReplyOrder(operations)).toEqual([]);
  });

  it.each<[string, ConstructorParameters<typeof Object>[0]]>([
    ["ECHO a", "b"],
    ["ECHO a", "OK"],
    ["SET r v", "v"],
    ["MGET r s", ["v"]],
    ["HGETALL h", ["f"]],
    ["DEL r", "OK"],
    ["GET r", 1],
    ["EXISTS r", 2],
  ])("is wrong if %s is answered with %j", (command, reply) => {
    const { operations } = new HistoryBuilder().add(command, [0, 1], reply);
    expect(checkReplyOrder(operations)).toHaveLength(1);
  });
});

describe("replicas", () => {
  const ownersOf = (key: string) => (key === "0/x" ? ["a", "b"] : ["b", "c"]);
  const check = (states: Record<string, Record<string, string>>) =>
    checkReplicas({
      states: new Map(
        Object.entries(states).map(([node, keys]) => [node, new Map(Object.entries(keys))]),
      ),
      ownersOf,
    }).map((problem) => problem.text);

  it("are equal if all owners of each key hold the same data", () => {
    expect(
      check({ a: { "0/x": "v@1" }, b: { "0/x": "v@1", "0/y": "w@2" }, c: { "0/y": "w@2" } }),
    ).toEqual([]);
  });

  it.each([
    ["a value", { a: { "0/x": "v@1" }, b: { "0/x": "u@1" }, c: {} }],
    ["a stamp", { a: { "0/x": "v@1" }, b: { "0/x": "v@2" }, c: {} }],
    ["a missing key", { a: { "0/x": "v@1" }, b: {}, c: {} }],
  ])("are reported if they differ by %s", (_, states) => {
    expect(check(states)).toEqual([expect.stringMatching(/^replicas differ in 1 keys: 0\/x: a /)]);
  });

  it("are reported if they hold a key that they do not own", () => {
    const x = { "0/x": "v@1" };
    expect(check({ a: x, b: x, c: x })).toEqual([expect.stringContaining("0/x at c")]);
  });
});

describe("a cluster that has healed", () => {
  const history = new HistoryBuilder()
    .add("GET r", [0, 50], { error: "ERR Dynomite: Failed to achieve Quorum" })
    .add("GET r", [100, 105], { error: "ERR Dynomite: too many requests wait for replicas" });

  it("must answer every request", () => {
    const found = checkLiveness(history.operations, { healedMs: 60 });
    expect(found.map(({ operations }) => operations)).toEqual([[1]]);
    expect(checkLiveness(history.operations, { healedMs: 110 })).toEqual([]);
  });

  it.each([
    ["a recent remote write", "SET s v", "west", 190, []],
    ["an old remote write", "SET s v", "west", 90, [[1]]],
    ["a recent remote flush", "FLUSHALL", "west", 190, []],
    ["an old remote flush", "FLUSHALL", "west", 90, [[1]]],
    ["a local write", "SET s v", "dc1", 190, [[1]]],
    ["a remote write to another key", "SET t v", "west", 190, [[1]]],
  ])(
    "excuses a failed DC_EACH_SAFE_QUORUM write only after a recent remote conflict (%s: %s in %s until %d)",
    (_, command, datacenter, endedMs, found) => {
      const { operations } = new HistoryBuilder()
        .add(command, [80, endedMs], "OK", { client: "other", datacenter })
        .add("SET s w", [200, 205], { error: "ERR" }, { write: "DC_EACH_SAFE_QUORUM" });
      const problems = checkLiveness(operations, { healedMs: 60 });
      expect(problems.map((problem) => problem.operations)).toEqual(found);
    },
  );

  it.each([
    ["the maximum is pending", [90, 104], []],
    ["the maximum was just answered, and replicas may lag", [90, 95], []],
    ["the maximum was answered long ago", [0, 0], [[1]]],
  ] as const)(
    "may refuse a request only near the limit of pending requests (%s)",
    (_, [from, to], found) => {
      const { operations } = new HistoryBuilder()
        .add("MGET a b c", [from - 60, to - 60], "OK", { client: "other" })
        .add("GET r", [100, 105], { error: "ERR Dynomite: too many requests wait for replicas" });
      const problems = checkLiveness(operations, { healedMs: 60, mostPending: 3 });
      expect(problems.map((problem) => problem.operations)).toEqual(found);
      expect(checkLiveness(operations, { healedMs: 60, mostPending: 4 })).toHaveLength(1);
    },
  );

  it("may refuse a request while replicas may still be deleting the keys of a FLUSHALL", () => {
    const { operations } = new HistoryBuilder()
      .add("FLUSHALL", [90, 95], "OK", { client: "other" })
      .add("GET r", [100, 105], { error: "ERR Dynomite: too many requests wait for replicas" });
    expect(checkLiveness(operations, { healedMs: 60, mostPending: 16 })).toEqual([]);
    expect(checkLiveness(operations, { healedMs: 60 })).toHaveLength(1);
  });
});

describe("members", () => {
  const view = (node: string, changes: Partial<MembersView["others"][number]> = {}, hash = 1n) => ({
    node,
    hash,
    others: [{ name: "x", life: "active", health: "alive", ...changes } as const],
  });
  const found = (...views: MembersView[]) => checkMembers(views).map(({ text }) => text);

  it("pass if they hold the same records and consider all members alive", () => {
    expect(found(view("a"), view("b"))).toEqual([]);
  });

  it("are reported if their records differ, or if a live member is not considered alive and active", () => {
    expect(found(view("a"), view("b", {}, 31n))).toEqual([
      "members hold different records: a 1, b 1f",
    ]);
    expect(found(view("a", { health: "dead" }), view("b", { life: "joining" }))).toEqual([
      "a considers x dead, active",
      "b considers x alive, joining",
    ]);
    expect(found(view("a", { health: undefined, life: undefined }))).toEqual([
      "a considers x unknown, unheard of",
    ]);
  });
});
