/**
 * Compares a ring with a standalone node, for commands that use several keys or whole values. One
 * ring has a member per rack, and in the other a rack's keys are split between two members.
 */

import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { places } from "../helpers/cluster-harness.ts";
import { InProcessRing, sendTo, type Words } from "./in-process-ring.ts";

let reference: Node;
beforeAll(async () => {
  reference = await createNode({ listen: "127.0.0.1:0" });
});
afterAll(() => reference.close());

const words = (lines: string): Words[] =>
  lines
    .trim()
    .split(/\s*[\n;]\s*/)
    .map((line) => line.split(" "));
const range = (count: number, from = 0) => Array.from({ length: count }, (_, i) => from + i);
/** Eight names have more than one owner in the sharded ring. */
const names = (prefix: string) => range(8).map((i) => `${prefix}${i}`);
const all = (prefix: string) => names(prefix).join(" ");

const DATA: Words[] = range(8).flatMap((i) =>
  words(`
    SADD s${i} 100 ${i} ${i + 1}; ZADD z${i} ${i}.5 m${i} ${i} all; PFADD p${i} all ${i}
    SET t${i} ohmy${i}text; XADD x${i} 1-${i} n ${i}; XGROUP CREATE x${i} g 0; RPUSH l${i} a${i} b${i}
    SET w_${i} ${(i * 5) % 8}; HSET h_${i} f ${8 - i} g v${i}; SET {k}w_${i} ${(i * 3) % 8}
    RPUSH ids ${i}; RPUSH {k}ids ${i}`),
);

const TYPES = words(`
  SET {k}string text; RPUSH {k}list c a b a; SADD {k}set 3 1 2; ZADD {k}zset 2 b 1 a 3 c
  HSET {k}hash f 1; HPEXPIREAT {k}hash 9000000000000 FIELDS 1 f; PFADD {k}hll a b
  GEOADD {k}geo 13.36 38.11 palermo 15.08 37.50 catania
  XADD {k}stream 1-1 f 1; XADD {k}stream 2-1 f 2; XADD {k}stream 3-1 f 3; XDEL {k}stream 3-1
  XGROUP CREATE {k}stream g 0; XREADGROUP GROUP g c COUNT 1 STREAMS {k}stream >
  XGROUP CREATE {k}empty g $ MKSTREAM; PEXPIREAT {k}list 9000000000000`);
const TYPED = ["string", "list", "set", "zset", "hash", "hll", "geo", "stream", "empty"];

/** Returns commands that read all of a key, whatever its type. */
const reading = (key: string) =>
  words(`
    TYPE ${key}; PEXPIRETIME ${key}; STRLEN ${key}; LRANGE ${key} 0 -1; SORT_RO ${key} ALPHA
    ZRANGE ${key} 0 -1 WITHSCORES; HGETALL ${key}; HPEXPIRETIME ${key} FIELDS 1 f; PFCOUNT ${key}
    XRANGE ${key} - +; XINFO GROUPS ${key}; XPENDING ${key} g`);

describe.each([
  { shape: "three racks", racks: 3, perRack: 1, level: "dc_one" },
  ...breadth([], [{ shape: "three racks", racks: 3, perRack: 1, level: "dc_quorum" }] as const),
  { shape: "two racks of two", racks: 2, perRack: 2, level: "dc_quorum" },
] as const)("$shape at $level", ({ racks, perRack, level }) => {
  const isSharded = perRack > 1;
  let ring: InProcessRing;
  let turn = 0;
  beforeAll(async () => {
    ring = await InProcessRing.start(places(racks, perRack), () => ({
      readConsistency: level,
      writeConsistency: level,
    }));
  });
  afterAll(() => ring.close());
  beforeEach(() => same([["FLUSHALL"]]));

  /** Sends commands to the standalone node and to a member, and expects the same replies. */
  async function same(commands: readonly Words[], member = turn++ % ring.indexes.length) {
    const label = (replies: string[]) =>
      replies.map((reply, i) => `${commands[i]!.join(" ").slice(0, 80)}: ${reply}`);
    const expected = await sendTo(reference, commands);
    expect(label(await ring.send(member, ...commands))).toEqual(label(expected));
    await ring.converged();
  }

  /** Expects every replica to hold the same at some keys as the standalone node. */
  async function sameEverywhere(keys: readonly string[], database = 0) {
    const reads = [["SELECT", database], ...keys.flatMap(reading)];
    const expected = await sendTo(reference, reads);
    for (const member of ring.indexes) {
      const [, ...replies] = await ring.send(
        member,
        ["RINGLET", "CONSISTENCY", "DC_ONE", "DC_ONE"],
        ...reads,
      );
      expect(replies).toEqual(expected);
    }
  }

  it("writes and reads JSON documents of any owners", async () => {
    await same([["JSON.MSET", ...range(8).flatMap((i) => [`j${i}`, "$", `{"n":${i}}`])]]);
    await same([["JSON.MSET", ...range(8).flatMap((i) => [`j${i}`, "$.m", -i])]]);
    await same([["JSON.MSET", ...range(8).flatMap((i) => [`j${i}`, "$", 0]), "j0", "$"]]);
    await same(words(`JSON.MGET ${all("j")} none j0 $.*; JSON.MGET ${all("j")} $[`));
  });

  it("treats module types of any owners like other values that are not strings", async () => {
    await same(DATA);
    await same(range(8).flatMap((i) => words(`JSON.SET j${i} $ 1; BF.ADD b${i} a`)));
    await same(words("SORT ids GET j* GET b*->f GET w_*"));
    await same(range(8).flatMap((i) => words(`LCS t0 j${i}; LCS t0 b${i}; SUNION s0 j${i}`)));
  });

  it("reads keys of any owners", async () => {
    await same(DATA);
    const reads = words(`
      SUNION ${all("s")} none; SINTER ${all("s")}; SINTER ${all("s")} none; SDIFF ${all("s")}
      SINTERCARD 8 ${all("s")} LIMIT 5; SUNION ${all("s")} s0 h_1; SUNION ${all("s")} x1
      ZUNION 8 ${all("z")} WEIGHTS 1 2 3 4 5 6 7 8 WITHSCORES; ZINTER 8 ${all("z")} AGGREGATE MAX WITHSCORES
      ZUNION 16 ${all("z")} ${all("s")} WITHSCORES; ZINTERCARD 8 ${all("z")}; ZDIFF 8 ${all("z")} WITHSCORES
      ZUNION 8 ${all("z")} WEIGHTS 1; PFCOUNT ${all("p")} none; PFCOUNT ${all("p")} t1
      ${range(7)
        .map((i) => `LCS t0 t${i + 1} IDX WITHMATCHLEN; LCS t0 l${i}`)
        .join(";")}
      XREAD COUNT 1 STREAMS ${all("x")} none 0 0 0 9 0 0 9 0 0; XREAD STREAMS ${all("x")} $ $ $ $ $ $ $ $
      XREAD STREAMS ${all("x")} l0 0 0 0 0 0 0 0 0 0; XREAD STREAMS ${all("x")} 0 0 0 0 0 0 0
      SORT ids BY w_* GET # GET h_*->g GET t* LIMIT 1 5; SORT_RO ids BY h_*->f DESC GET l*
      SORT ids BY nosort GET none*; SORT s1 BY w_*; SORT z1 BY nosort GET w_*; SORT t1 BY w_*
      SORT none BY w_*; SORT ids BY t*; SORT ids GET w_* NONSENSE`);
    for (const member of ring.indexes) await same(reads, member);
    const hello = ["HELLO", 3];
    const expected = await sendTo(reference, [hello, ...reads]);
    expect((await ring.send(0, hello, ...reads)).slice(1)).toEqual(expected.slice(1));
    await same([["DBSIZE"]]);
  });

  it("pops from the first key that has elements, and reads groups of any owners", async () => {
    await same(DATA);
    const group = `XREADGROUP GROUP g streams STREAMS ${all("x")} > > > > > > > >`;
    const pops = `LMPOP 8 ${all("l")} RIGHT COUNT 2; ZMPOP 8 ${all("z")} MIN COUNT 2`;
    await same(
      words(
        `${group}; ${group}; ${range(9)
          .map(() => pops)
          .join(";")}; LMPOP 8 ${all("s")} LEFT`,
      ),
    );
    await same(words(`LMPOP 8 ${all("l")}; ZMPOP 8 ${all("z")}; BLMPOP 1 8 ${all("l")}`));
    await sameEverywhere([...names("l"), ...names("z"), ...names("x")]);
  });

  it("gathers large inputs, and frees them", async () => {
    const members = (i: number) => range(4000, i * 1000).map((n) => `${n}`.padStart(40, "m"));
    await same(names("big").map((key, i) => ["SADD", key, ...members(i)]));
    await same(words(`SINTERCARD 4 big0 big1 big2 big3; ZUNION 8 ${all("big")}; DBSIZE`));
  });

  it("stores results on every replica", async () => {
    await same([...DATA, ...TYPES]);
    const stores = `
      SUNIONSTORE @ {k}set {k}none; SINTERSTORE @ {k}set {k}none; SDIFFSTORE @ {k}set {k}none
      ZUNIONSTORE @ 2 {k}zset {k}set WEIGHTS 2 3; ZINTERSTORE @ 1 {k}zset; ZDIFFSTORE @ 2 {k}zset {k}set
      ZRANGESTORE @ {k}zset 0 1 REV; SORT {k}list ALPHA STORE @; SORT {k}ids BY {k}w_* GET {k}w_* STORE @
      GEOSEARCHSTORE @ {k}geo FROMLONLAT 15 37 BYRADIUS 200 km STOREDIST
      GEORADIUS {k}geo 15 37 100 km STORE @; PFMERGE @ {k}hll; BITOP NOT @ {k}string
      SMOVE {k}set @ 2; LMOVE {k}list @ LEFT RIGHT`;
    for (const old of [
      "DEL @",
      "SET @ old EX 1000",
      "SADD @ old 1",
      "ZADD @ 9 a 9 old",
      "RPUSH @ old",
    ]) {
      const targets = words(stores).map((_, i) => `{k}to${i}`);
      const commands = words(stores).flatMap((command, i) =>
        [["DEL", "@"], old.split(" "), command, ["PERSIST", "@"]].map((line) =>
          line.map((word) => (word === "@" ? targets[i]! : word)),
        ),
      );
      await same(commands);
      await sameEverywhere([...targets, "{k}set", "{k}list"]);
    }
    await same(words("ZUNIONSTORE {k}zset 2 {k}zset {k}zset; SORT {k}ids DESC STORE {k}ids"));
    await sameEverywhere(["{k}zset", "{k}ids"]);
  });

  it("copies, renames, moves and restores every type", async () => {
    await same(TYPES);
    for (const type of TYPED) {
      const [key, copy, renamed, restored] = ["", "-copy", "-renamed", "-restored"].map(
        (suffix) => `{k}${type}${suffix}`,
      );
      const [dump] = await ring.send(turn % ring.indexes.length, ["DUMP", key!]);
      const payload = dump!.slice(dump!.indexOf("\n") + 1, -2);
      await same([
        ...words(`SADD ${renamed} old; ZADD ${restored} 1 old`),
        ...words(`COPY ${key} ${copy}; COPY ${key} ${copy} DB 2; RENAME ${copy} ${renamed}`),
        ["RESTORE", restored!, 0, payload, "REPLACE"],
        ...words(`MOVE ${key} 1; RESTORE ${restored} 0 x`),
      ]);
      await sameEverywhere([key!, copy!, renamed!, restored!]);
      await sameEverywhere([key!], 1);
      await sameEverywhere([copy!], 2);
    }
  });

  it("reports encodings, and replicates DEBUG POPULATE", async () => {
    const collections = ["list", "set", "zset", "hash", "geo", "stream"];
    await same([...TYPES, ["SET", "key:1", "kept"], ["DEBUG", "POPULATE", 8, "key", 9]]);
    await same(collections.map((type) => ["OBJECT", "ENCODING", `{k}${type}`]));
    await same([["MGET", ...names("key:")], ["DBSIZE"]]);
    await sameEverywhere(names("key:"));
  });

  it("replicates large results and large elements", async () => {
    const large = "v".repeat(200_000);
    await same([
      ["SADD", "{k}a", ...range(12_000)],
      ["RPUSH", "{k}long", large, "x", large],
      ["HSET", "{k}h", "f", large],
      ...words(`
        SUNIONSTORE {k}b {k}a; ZUNIONSTORE {k}z 1 {k}a; SORT {k}a DESC STORE {k}l; COPY {k}z {k}z2
        RENAME {k}l {k}l2; COPY {k}long {k}long2; RENAME {k}h {k}h2; SDIFFSTORE {k}a {k}a {k}b`),
    ]);
    await sameEverywhere(["a", "b", "z2", "l", "l2", "long2", "h2"].map((key) => `{k}${key}`));
  });

  it("runs scripts and transactions on every type", async () => {
    const keys = TYPED.map((type) => `{k}${type}`);
    const script = TYPES.map((line) => `redis.call('${line.join("', '")}')`).join(" ");
    await same([["EVAL", script, keys.length, ...keys]]);
    await sameEverywhere(keys);
    await same([
      ["MULTI"],
      ["DEL", ...keys],
      ...TYPES,
      ...words("RPOP {k}list; SREM {k}set 1; EXEC"),
    ]);
    await sameEverywhere(keys);
  });

  it("scans by type, and continues a cursor on any member", async () => {
    const members = range(700).map((i) => `m${i}`);
    await same([
      ["SADD", "s", ...members],
      ["HSET", "h", ...members.flatMap((member) => [member, "v"])],
      ["ZADD", "z", ...members.flatMap((member) => [1, member])],
      ...TYPES,
    ]);
    const scan = async (before: Words, after: Words = []) => {
      const found = new Set<string>();
      let cursor = "0";
      do {
        const [reply] = await ring.send(turn++ % ring.indexes.length, [
          ...before,
          cursor,
          ...after,
        ]);
        const [next, ...items] = reply!.split("\r\n").filter((line) => /^[^*$]/.test(line));
        for (const item of items) found.add(item);
        cursor = next!;
      } while (cursor !== "0");
      return [...found].sort();
    };
    expect(await scan(["SSCAN", "s"])).toEqual(members.toSorted());
    expect(await scan(["HSCAN", "h"])).toEqual([...members, "v"].sort());
    expect(await scan(["ZSCAN", "z"])).toEqual([...members, "1"].sort());
    await same(words("SADD emptied a; SREM emptied a"));
    expect(await scan(["SCAN"], ["TYPE", "set"])).toEqual(["s", "{k}set"]);
    expect(await scan(["SCAN"], ["TYPE", "stream"])).toEqual(["{k}empty", "{k}stream"]);
  });

  it.runIf(isSharded)("refuses writes across owners before anything is written", async () => {
    await same(DATA);
    const writes = words(`
      SUNIONSTORE to ${all("s")}; ZUNIONSTORE to 8 ${all("z")}; PFMERGE to ${all("p")}
      BITOP OR to ${all("t")}; SORT ids BY w_* STORE ids`);
    for (const reply of await ring.send(0, ...writes)) expect(reply).toMatch(/^-ERR .*hash tag/);
    const [, queued] = await ring.send(0, ["MULTI"], ["SORT", "ids", "BY", "w_*"]);
    expect(queued).toMatch(/^-ERR .*hash tag/);
    await sameEverywhere(["to", "ids"]);
  });

  it.runIf(!isSharded)("runs commands on the whole database in a transaction", async () => {
    await same(TYPES);
    await same(words("MULTI; DBSIZE; KEYS {k}z*; FLUSHDB; SADD after 1; RANDOMKEY; EXEC"));
    await sameEverywhere(["after", "{k}list"]);
  });

  it.runIf(level === "dc_one")("lets scripts use keys that they do not declare", async () => {
    await same(DATA);
    const script = `
      for _, key in ipairs(redis.call('KEYS', 'l?')) do redis.call('SADD', 'lists', key) end
      return {redis.call('SORT', 'ids', 'BY', 'w_*'), redis.call('DBSIZE')}`;
    await same([["EVAL", script, 0]]);
    await sameEverywhere(["lists"]);
  });
});
