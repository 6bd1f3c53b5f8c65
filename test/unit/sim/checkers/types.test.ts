// Negative controls for the checkers of the workload on all types. Each case is a short history with
// one correct and at least one incorrect result.
import { describe, expect, it } from "vitest";
import { checkContents, type KeyContents } from "../../../../src/sim/checkers/types/contents.ts";
import { stepsOf } from "../../../../src/sim/checkers/types/steps.ts";
import { checkTypes, type TypeFacts } from "../../../../src/sim/checkers/types/types.ts";
import type { Reply } from "../../../../src/sim/client/replies.ts";
import type { Operation } from "../../../../src/sim/history.ts";
import { HistoryBuilder } from "./history-builder.ts";

/** A command with K for the key, its reply (none if the outcome is unknown), and other properties. */
type Line = readonly [command: string, reply?: Reply, options?: Partial<Operation>];

const QUORUM = { read: "DC_QUORUM", write: "DC_QUORUM" } as const;

/** Runs the checkers on commands that different clients sent at DC_ONE, 100 ms apart. */
function found(
  name: string,
  lines: readonly Line[],
  final: Readonly<Record<string, KeyContents>> = {},
  facts: Partial<TypeFacts> = {},
): string[] {
  const key = (text: string) => text.replaceAll(/\bK\b/g, `{1}${name}`);
  const history = new HistoryBuilder();
  for (const [i, [command, reply, options]] of lines.entries()) {
    const defaults = { client: `client${i}`, read: "DC_ONE", write: "DC_ONE" } as const;
    history.add(key(command), [100 * i, 100 * i + 1], reply, { ...defaults, ...options });
  }
  const contents = new Map(Object.entries(final).map(([each, held]) => [key(each), held]));
  const all = { skewMs: 0, lastLossMs: -1, contents, drained: new Map(), ...facts };
  return checkTypes(stepsOf(history.operations), all).map(({ checker }) => checker);
}

function transaction(commands: readonly string[], replies?: Reply): Line[] {
  const options = { client: "transacting" };
  const queued = commands.map((command): Line => [command, "QUEUED", options]);
  return [["MULTI", "OK", options], ...queued, ["EXEC", replies, options]];
}

const holds = (type: string, value: Reply, more = {}) => ({ type, value, expiresAt: -1, ...more });
const words = (type: string, text: string, more = {}) => holds(type, text.split(" "), more);
const text = (value: string | number) => holds("string", value);
const entries = (...ids: number[]) => ids.map((id) => [`${id}-0`, ["value", `v${id}`]]);
const NOTHING = holds("none", null);

interface Case {
  readonly key: string;
  readonly lines: readonly Line[];
  readonly facts?: Partial<TypeFacts>;
  readonly right: readonly KeyContents[];
  readonly wrong: readonly KeyContents[];
}

const CASES: Readonly<Record<string, Case>> = {
  "the newest write of each field wins": {
    key: "elements:hash",
    lines: [
      ["HSET K a v1 b v2", 2],
      ["HSET K a v3", 1],
    ],
    right: [words("hash", "a v3 b v2")],
    wrong: ["a v1 b v2", "a v3", "a v3 b v2 c v9"].map((fields) => words("hash", fields)),
  },
  "either write can win if the clocks differ by more than the time between them": {
    key: "elements:zset",
    lines: [
      ["ZADD K 1 a", 1],
      ["ZADD K 2 a", 1],
    ],
    facts: { skewMs: 100 },
    right: [words("zset", "a 1"), words("zset", "a 2")],
    wrong: [NOTHING],
  },
  "quorums order writes whatever the clocks say": {
    key: "elements:set",
    lines: [
      ["SREM K a", 0, QUORUM],
      ["SADD K a", 1, QUORUM],
    ],
    facts: { skewMs: 1000, lastLossMs: 1000 },
    right: [words("set", "a")],
    wrong: [NOTHING],
  },
  "a member that loses its data can lose only earlier writes at DC_ONE": {
    key: "elements:set",
    lines: [
      ["SADD K a", 1],
      ["SADD K b", 1],
    ],
    facts: { lastLossMs: 50 },
    right: [words("set", "b"), words("set", "a b")],
    wrong: [words("set", "a")],
  },
  "a removed member stays removed, and a refused write has no effect": {
    key: "elements:set",
    lines: [
      ["SADD K a b", 2],
      ["SREM K a", 1],
      ["SADD K c", { error: "nothing was changed" }],
    ],
    right: [words("set", "b")],
    wrong: [words("set", "a b"), words("set", "b c")],
  },
  "a field's expiry is part of its value": {
    key: "fields:hash",
    lines: [
      ["HSET K a v1 b v2", 2],
      ["HPEXPIREAT K 9000 FIELDS 1 a", [1]],
      ["HPEXPIRE K 5 FIELDS 1 b", [1]],
    ],
    right: [words("hash", "a v1", { fieldExpiries: [9000] })],
    wrong: [
      words("hash", "a v1", { fieldExpiries: [-1] }),
      words("hash", "a v1 b v2", { fieldExpiries: [9000, -1] }),
    ],
  },
  "a field's expiry leaves a value that it has not seen": {
    key: "fields:hash",
    lines: [
      ["HSET K a v1", 1],
      ["HSET K a v2", 0],
      ["HPEXPIREAT K 9000 FIELDS 1 a", [1]],
    ],
    right: [-1, 9000].map((time) => words("hash", "a v2", { fieldExpiries: [time] })),
    wrong: [words("hash", "a v1", { fieldExpiries: [-1] })],
  },
  "DEL removes earlier adds and no later ones": {
    key: "floors:set",
    lines: [
      ["SADD K a", 1],
      ["DEL K", 0],
      ["SADD K b", 1],
    ],
    right: [words("set", "b")],
    wrong: [words("set", "a b"), NOTHING],
  },
  "the newer type wins and keeps only what is newer than the other type": {
    key: "types:any",
    lines: [
      ["SADD K a", 1],
      ["HSET K f v1", 1],
      ["SADD K b", 1],
    ],
    right: [words("set", "b")],
    wrong: [words("set", "a b"), words("hash", "f v1")],
  },
  "an expiry removes what was added before its time": {
    key: "expiry:set",
    lines: [
      ["SADD K a", 1],
      ["PEXPIRE K 150", 1],
      ["SADD K b", 1],
      ["SADD K c", 1],
    ],
    right: [words("set", "c")],
    wrong: [words("set", "b c"), NOTHING],
  },
  "the newest expiry wins": {
    key: "expiry:set",
    lines: [
      ["SADD K a", 1],
      ["PEXPIREAT K 9000", 1],
      ["PEXPIREAT K 8000", 1],
      ["SADD K b", 1],
    ],
    right: [words("set", "a b", { expiresAt: 8000 })],
    wrong: [words("set", "a b", { expiresAt: 9000 }), words("set", "a b")],
  },
  "every increment counts once": {
    key: "counters:integer",
    lines: [["INCRBY K 1", 1], ["INCRBY K 2", 2], ["INCRBY K 4"]],
    right: [text("3"), text("7")],
    wrong: [text("2"), text("4"), text("11")],
  },
  "a reset discards earlier increments, and later ones only if they did not see it": {
    key: "resets:zset",
    lines: [
      ["ZINCRBY K 0.5 a", "0.5"],
      ["ZADD K 1 a", 0, QUORUM],
      ["ZINCRBY K 2 a", "2.5"],
      ["ZINCRBY K 4 a", "5", QUORUM],
    ],
    right: [words("zset", "a 5"), words("zset", "a 7")],
    wrong: [words("zset", "a 7.5"), words("zset", "a 3"), words("zset", "a 6")],
  },
  "HyperLogLogs merge to their union": {
    key: "hyperloglogs:merged",
    lines: [["PFADD K e0", 1], ["PFADD K e1", 1], ["PFADD K e2"]],
    right: [text(2), text(3)],
    wrong: [text(1), text(4)],
  },
  "one side's string wins as a whole": {
    key: "strings:appended",
    lines: [
      ["SET K v0", "OK"],
      ["APPEND K ,v1", 5],
      ["APPEND K ,v2", 5],
    ],
    right: [text("v0,v2")],
    wrong: [text("v0,v1"), text("v0,v1,v2")],
  },
  "a list keeps every push once and in order": {
    key: "lists:queue",
    lines: [
      ["RPUSH K v0 v1", 2],
      ["RPUSH K v2", 1],
      ["LPUSH K v3", 1],
      ["LPOP K", "v0"],
    ],
    right: [words("list", "v3 v1 v2")],
    wrong: ["v3 v1", "v3 v0 v1 v2", "v3 v2 v1", "v1 v2 v3", "v3 v1 v2 v2"].map((list) =>
      words("list", list),
    ),
  },
  "a pop with an unknown outcome removes at most one element": {
    key: "lists:queue",
    lines: [["RPUSH K v0 v1", 2], ["LPOP K"]],
    right: [words("list", "v0 v1"), words("list", "v1")],
    wrong: [NOTHING],
  },
  "LSET and LTRIM affect only the elements that they saw": {
    key: "lists:edited",
    lines: [
      ["RPUSH K v0 v1", 2],
      ["RPUSH K v2", 1],
      ...transaction(["LINDEX K 1", "LSET K 1 v3"], ["v1", "OK"]),
      ...transaction(["LRANGE K 0 -1", "LTRIM K 1 3"], [["v0", "v3"], "OK"]),
      ["LINSERT K BEFORE v2 v4", 2],
    ],
    right: [words("list", "v3 v4 v2")],
    wrong: ["v3 v4", "v1 v4 v2", "v0 v3 v4 v2", "v3 v2 v4"].map((list) => words("list", list)),
  },
  "a stream keeps every entry that was not deleted or trimmed": {
    key: "streams:stream",
    lines: [
      ...[1, 2, 3, 4].map((id): Line => [`XADD K * value v${id}`, `${id}-0`]),
      ...transaction(["XRANGE K - +", "XTRIM K MAXLEN 1"], [entries(1, 2), 1]),
      ["XDEL K 3-0", 1],
    ],
    right: [holds("stream", entries(2, 4))],
    wrong: [entries(2), entries(1, 2, 4), entries(2, 3, 4)].map((all) => holds("stream", all)),
  },
};

describe("the final contents of a key", () => {
  it.each(Object.entries(CASES))("%s", (_, { key, lines, facts, right, wrong }) => {
    for (const K of right) expect(found(key, lines, { K }, facts)).toEqual([]);
    for (const K of wrong) expect(found(key, lines, { K }, facts)).toContain(key.split(":")[0]);
  });

  it("must be the same on all members", () => {
    const members = (value: string) =>
      new Map([
        ["one", new Map([["key", words("list", "a b")]])],
        ["other", new Map([["key", words("list", value)]])],
      ]);
    expect(checkContents(members("a b"))).toEqual([]);
    expect(checkContents(members("b a"))).toHaveLength(1);
  });
});

describe("a read at a quorum", () => {
  it("sees earlier writes at a quorum", () => {
    const lines = (options = {}): Line[] => [
      ["SADD K a", 1, options],
      ["SMEMBERS K", [], QUORUM],
    ];
    expect(found("elements:set", lines())).toEqual([]);
    expect(found("elements:set", lines(QUORUM))).toEqual(["elements"]);
  });

  it("finds data that a pipeline wrote before an announcement", () => {
    const lines = (value: Reply): Line[] => [
      ["HSET K#data v1 v1", 1, QUORUM],
      ["RPUSH K#signal v1", 1, QUORUM],
      ["LPOS K#signal v1", 0, QUORUM],
      ["HGET K#data v1", value, QUORUM],
    ];
    expect(found("order:any", lines("v1"))).toEqual([]);
    expect(found("order:any", lines(null))).toEqual(["order"]);
  });
});

describe("two winners", () => {
  const RACES: readonly (readonly [key: string, command: string, reply: Reply])[] = [
    ["winners:string", "SET K v1 NX", "OK"],
    ["winners:hash", "HSETNX K 0 v1", 1],
    ["winners:set", "SADD K 0", 1],
    ["winners:sequence", "INCR K", 1],
    ["lists:queue", "LPOP K", "v1"],
    ["elements:set", "SREM K v1", 1],
    ["groups:stream", "XREADGROUP GROUP g c COUNT 2 STREAMS K >", [["key", entries(1)]]],
  ];

  it.each(RACES)("are reported only at a quorum of one datacenter: %s", (key, command, reply) => {
    const race = (options = {}) =>
      found(key, [
        [command, reply, QUORUM],
        [command, reply, options],
      ]);
    expect(race(QUORUM)).toContain("winners");
    expect(race()).not.toContain("winners");
    expect(race({ ...QUORUM, datacenter: "dc2" })).not.toContain("winners");
  });

  it.each([
    ["BLPOP K 1", ["key", "v1"]],
    ["EVAL code 1 K 2 LPOP K", ["v1"]],
  ] as const)("are reported if one of them is %s", (command, reply) => {
    const race = (popped: string) =>
      found("lists:queue", [
        ["LPOP K", popped, QUORUM],
        [command, reply, QUORUM],
      ]);
    expect(race("v1")).toContain("winners");
    expect(race("v2")).not.toContain("winners");
  });

  it("are reported if two transactions after WATCH replace the same value", () => {
    const replace = (value: string, reply: Reply): Line[] =>
      [
        ["WATCH K", "OK"] as Line,
        ["GET K", null] as Line,
        ...transaction([`SET K ${value}`], reply),
      ].map(([command, answer]) => [command, answer, { ...QUORUM, client: value }]);
    const race = (reply: Reply) =>
      found("winners:watched", [...replace("v1", ["OK"]), ...replace("v2", reply)]);
    // The second GET is reported in both cases, because it misses the first transaction.
    expect(race(["OK"]).length).toBe(race(null).length + 1);
  });
});

describe("an unknown outcome", () => {
  it("leaves all or nothing of a transaction", () => {
    const lines = transaction(["HSET K#first v1 v1", "RPUSH K#second v1"]);
    const check = (first: KeyContents, second: KeyContents) =>
      found("transactions:any", lines, { "K#first": first, "K#second": second });
    expect(check(NOTHING, NOTHING)).toEqual([]);
    expect(check(words("hash", "v1 v1"), words("list", "v1"))).toEqual([]);
    expect(check(words("hash", "v1 v1"), NOTHING)).toEqual(["transactions"]);
  });

  it("leaves the element of LMOVE in one of the lists", () => {
    const lines: Line[] = [["RPUSH K v1", 1], ["LMOVE K K#done LEFT LEFT"]];
    const check = (done: KeyContents) =>
      found("lists:moved", lines, { K: NOTHING, "K#done": done });
    expect(check(words("list", "v1"))).toEqual([]);
    expect(check(NOTHING)).toEqual(["lists"]);
  });
});

it("requires a group to deliver every entry that is neither acknowledged nor pending", () => {
  const lines: Line[] = [
    ...[1, 2, 3].map((id): Line => [`XADD K * value v${id}`, `${id}-0`]),
    ["XACK K workers 2-0", 1],
  ];
  const check = (delivered: string[]) => {
    const drained = new Map([["{1}groups:stream", { pending: ["3-0"], delivered }]]);
    return found("groups:stream", lines, { K: holds("stream", entries(1, 2, 3)) }, { drained });
  };
  expect(check(["1-0"])).toEqual([]);
  expect(check([])).toEqual(["groups"]);
});
