/** Negative controls: the checker of the table of moves must notice each kind of damage. */
import { join } from "node:path";
import { afterAll, describe, expect, it, type TestContext } from "vitest";
import { differences, type KeyState, keyName, readContents } from "./checker.ts";
import { type Command, connected } from "./connection.ts";
import { Deployment } from "./deployment.ts";
import { ALL_TYPES, LATER, writeSamples } from "./samples.ts";
import { expectedVerdict, verdictOf } from "./verdict.ts";
import { ringlet } from "./ways.ts";
import { PATTERNS, type Pattern, statesLike } from "./writers.ts";

/** Each damage has a key of its own, which replaces `$key` in its commands. */
const DAMAGES: readonly [name: string, key: string, ...commands: string[]][] = [
  ["a missing key", "string of 1", "DEL $key"],
  ["a missing key with an empty name", "", "DEL $key"],
  ["a missing key with a binary name", "\xff\xfe", "DEL $key"],
  ["an additional key", "deleted set", "SADD $key a"],
  ["another type", "changed type", "DEL $key", "SADD $key c"],
  ["a changed byte", "string of 20000", "SETRANGE $key 19999 x"],
  ["a longer string", "string of 0", "APPEND $key \0"],
  ["a normalized number", "number 007", "SET $key 7"],
  ["a rounded counter", "counter", "INCR $key"],
  ["a lost expiry", "expiring counter", "PERSIST $key"],
  ["a new expiry", "bitmap", `PEXPIREAT $key ${LATER}`],
  ["an expiry that is 1 ms late", "expiring string", `PEXPIREAT $key ${LATER + 1}`],
  ["a changed sparse HyperLogLog", "sparse HyperLogLog", "PFADD $key new"],
  ["a changed dense HyperLogLog", "dense HyperLogLog", "PFADD $key new other"],
  ["a missing list element", "list of 3 x 5", "RPOP $key"],
  ["a rotated list", "list of 1001 x 70", "LMOVE $key $key LEFT RIGHT"],
  ["a lost duplicate", "list of duplicates", "LREM $key -1 a"],
  ["a missing member", "set of 1001 x 70", "SPOP $key"],
  ["a member that is back", "set after removals", "SADD $key b"],
  ["a missing scored member", "zset of 1001 x 70", "ZPOPMAX $key"],
  ["a rounded score", "scores", "ZADD $key 0 at\xa05e-324"],
  ["a missing field", "hash of 1001 x 70", "HDEL $key f500"],
  ["exchanged values of fields", "counting fields", "HSET $key a 1.5 b 5"],
  ["a lost field expiry", "expiring fields", "HPERSIST $key FIELDS 1 c"],
  ["a changed field expiry", "expiring twice", `HPEXPIREAT $key ${LATER - 4} FIELDS 1 a`],
  ["a missing entry", "stream of 101 x 700", "XTRIM $key MAXLEN 100"],
  ["another last ID", "stream with a later ID", "XSETID $key 99-10"],
  ["another count of added entries", "stream of 3 x 5", "XSETID $key 3-1 ENTRIESADDED 4"],
  ["a missing group", "stream without entries", "XGROUP DESTROY $key readers"],
  ["another position of a group", "two groups", "XGROUP SETID $key others 6-1 ENTRIESREAD 5"],
  ["a missing consumer", "idle consumer", "XGROUP DELCONSUMER $key readers eve"],
  ["another owner of a pending entry", "pending entries", "XCLAIM $key readers bob 0 1-1 JUSTID"],
  ["a missing pending entry of a trimmed message", "pending but trimmed", "XACK $key readers 1-1"],
  ["a changed document", "long document", "JSON.NUMINCRBY $key $[350].id 1"],
  ["an item more in a filter", "filter", "BF.ADD $key new"],
  ["other parameters of a filter", "empty filter", "DEL $key", "BF.RESERVE $key 0.01 101"],
  [
    "other bits in a filter",
    "filter in parts",
    "DEL $key",
    "BF.RESERVE $key 0.001 200000 NONSCALING",
    `BF.MADD $key ${Array.from({ length: 500 }, (_, at) => at).join(" ")}`,
  ],
  ["a changed suggestion", "suggestions", "FT.SUGADD $key sea 1 INCR"],
];

/** Moves a key to the next database, which makes two keys differ. */
const MISPLACED: Command[] = [
  ["SELECT", 5],
  ["MOVE", "twin", 6],
];

/** Changes that leave the contents as they are. */
const HARMLESS: Command[] = [
  ["PFADD", "recounted", "a"],
  ["PFCOUNT", "recounted"],
  ["SADD", "set of integers", "text"],
  ["SREM", "set of integers", "text"],
];

/** Splits a line into words. A no-break space stands for a space within a word. */
const commandOf = (line: string, key: string): Command =>
  line.split(" ").map((word) => (word === "$key" ? key : word.replace("\xa0", " ")));

describe("the checker", () => {
  const servers: Deployment[] = [];
  afterAll(() => Promise.all(servers.map((server) => server.stop())));

  /** Copies all samples to a second node, and damages the copy. */
  async function damageCopy(context: TestContext) {
    const original = await Deployment.start(context, "standalone");
    const copy = await Deployment.start(context, "standalone");
    servers.push(original, copy);
    const recounted = { database: 0, key: "recounted", commands: HARMLESS.slice(0, 1) };
    await writeSamples(original, [...ALL_TYPES, recounted]);
    const file = join(original.folder, "dump.rdb");
    await ringlet("snapshot", "export", file, "--node", original.address);
    await ringlet("snapshot", "import", file, "--node", copy.address);
    const damage = DAMAGES.flatMap(([, key, ...lines]) => lines.map((one) => commandOf(one, key)));
    await connected(copy, (connection) =>
      connection.askAll([...HARMLESS, ...damage, ...MISPLACED]),
    );
    const found = differences(await readContents(original), await readContents(copy));
    return { original, copy, differing: Object.keys(found) };
  }

  let result: ReturnType<typeof damageCopy> | undefined;
  const damaged = (context: TestContext) => (result ??= damageCopy(context));

  it.for(DAMAGES)("reports %s", async ([, key], context) => {
    expect((await damaged(context)).differing).toContain(keyName(0, key));
  });

  it("reports a key in the wrong database, and no key that is intact", async (context) => {
    const known = DAMAGES.map(([, key]) => keyName(0, key));
    const others = (await damaged(context)).differing.filter((name) => !known.includes(name));
    expect(others).toEqual([keyName(5, "twin"), keyName(6, "twin")]);
  });

  it("agrees with ringlet compare, which ignores the count of added entries", async (context) => {
    const { original, copy, differing } = await damaged(context);
    const expected = differing.filter((name) => name !== keyName(0, "stream of 3 x 5"));
    expect(await verdictOf(original, copy)).toEqual(expectedVerdict(expected));
  });
});

describe("the check of a key that changes", () => {
  function accepts(pattern: Pattern, state: KeyState | undefined, least: number, most: number) {
    const copy = new Map(state && [[keyName(0, pattern.key), state]]);
    const expected = statesLike(copy, new Map([[pattern, [least, most]]]));
    return Object.keys(differences(expected, copy)).length === 0;
  }

  const changing = PATTERNS.filter(({ period }) => period !== 1);

  it.for(changing)("accepts only the states that $key had during the move", (pattern) => {
    const accepted = [6, 7, 8, 9, 10, 11].filter((steps) =>
      accepts(pattern, pattern.after(steps), 7, 10),
    );
    expect(accepted).toEqual([7, 8, 9, 10]);
  });

  it.for(changing)("rejects a mixture of two states of $key", (pattern) => {
    const [earlier, later] = [pattern.after(1)!, pattern.after(9)!];
    const all = [earlier.lines, later.lines];
    const split = earlier.lines.findIndex((line, at) => line !== later.lines[at]) + 1;
    const mixed =
      earlier.lines.length === 1
        ? { ...earlier, expiry: String(LATER + 9) }
        : { ...earlier, lines: [...all[0]!.slice(0, split), ...all[1]!.slice(split)] };
    expect(accepts(pattern, mixed, 0, 20)).toBe(false);
  });
});
