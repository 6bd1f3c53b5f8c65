// Compares the reply of every command that a replica runs locally with the server's reply.
import { expect, it } from "vitest";
import type { CommandArgument } from "../../../src/client/pipelined-client.ts";
import { REPLY_FORMATS } from "../../../src/client/reply-format.ts";
import { localCommands } from "../../../src/replica/local-commands.ts";
import { breadth } from "../../breadth.ts";
import { unfriendlyBytes } from "../../unfriendly-data.ts";
import { stage } from "./staged.ts";

type Command = readonly CommandArgument[];

const lines = (text: string): string[][] =>
  text.split(/ *[;\n] */).flatMap((line) => (line === "" ? [] : [line.split(" ")]));
const many = (each: (at: number) => CommandArgument[]) =>
  Array.from({ length: 600 }, (_, at) => each(at)).flat();

const BINARY_KEY = Uint8Array.of(114, 58, 0, 255, 13, 10);

/** These are in the first copy. */
const WRITES: Command[] = [
  ...lines(`
    SET r:text héllo\ufeff; SET r:other hallo; SET r:number 12; SET r:null null; SET r:later 1 EX 9000
    HSET r:hash a 1 b {"x":1} é ü; HEXPIRE r:hash 9000 FIELDS 1 a; HSET r:one only 1
    RPUSH r:list a b c a; SADD r:set a b c; SADD r:numbers 3 1 2; SADD r:single a
    ZADD r:sorted 1 a 2.5 b inf c -inf d 1e-7 e; ZADD r:lex 0 a 0 b 0 c; ZADD r:top 1 a
    GEOADD r:geo 13.361389 38.115556 Palermo 15.087269 37.502669 Catania
    XADD r:stream 1-1 a 1; XADD r:stream 2-1 b 2; XGROUP CREATE r:stream group 0
    PFADD r:log a b c; PFADD r:log2 c d; BF.ADD r:filter a
    JSON.SET r:json $ {"a":[1,2.5,"x"],"b":{"c":null},"s":"é"}`),
  ["SET", BINARY_KEY, unfriendlyBytes("replica", 200_000)],
  ["HSET", "r:big-hash", ...many((at) => [`field ${at}`, at])],
  ["SADD", "r:big-set", ...many((at) => [`member ${at}`])],
  ["ZADD", "r:big-sorted", ...many((at) => [at % 50, `member ${at}`])],
  ["RPUSH", "r:big-list", ...many((at) => [`${at}`.padEnd(200, "-")])],
];

/** These arrive as changes. */
const CHANGES: Command[] = lines(`
  APPEND r:text !; SETBIT r:other 100 1; INCR r:number; HDEL r:hash b; HSET r:hash c 3; HINCRBY r:big-hash n 1
  LPOP r:list; RPUSH r:list z; LSET r:big-list 300 changed; RPUSH r:big-list last; LPOP r:big-list 2
  SREM r:set b; SADD r:numbers 7; SADD r:big-set new; ZINCRBY r:sorted 1 a; ZPOPMIN r:big-sorted 3
  GEOADD r:geo 14 38 Sea; XADD r:stream 3-1 c 3; XDEL r:stream 1-1; PFADD r:log e; BF.ADD r:filter b
  JSON.ARRAPPEND r:json $.a 4; PERSIST r:later; RENAME r:log2 r:renamed`);

const READS: Command[] = [
  ...lines(`
    BITCOUNT r:other; BITCOUNT r:other 1 9 BIT; BITFIELD_RO r:other GET u8 0 GET i64 3; BITPOS r:other 1 1
    GETBIT r:other 100; BF.CARD r:filter; BF.EXISTS r:filter b; BF.MEXISTS r:filter a b c
    EXISTS r:text r:none r:hash; EXPIRETIME r:later; PEXPIRETIME r:later; TYPE r:json; TYPE r:filter; TYPE r:none
    GEODIST r:geo Palermo Catania km; GEOHASH r:geo Palermo Sea; GEOPOS r:geo Catania None
    GEORADIUS_RO r:geo 15 37 200 km WITHDIST ASC; GEORADIUSBYMEMBER_RO r:geo Palermo 200 km DESC
    GEOSEARCH r:geo FROMLONLAT 15 37 BYBOX 400 400 km ASC WITHCOORD WITHHASH
    HEXISTS r:hash b; HEXPIRETIME r:hash FIELDS 2 a c; HPEXPIRETIME r:hash FIELDS 1 a; HGET r:hash b
    HGETALL r:hash; HGETALL r:none; HGETALL r:big-hash; HKEYS r:hash; HLEN r:big-hash; HMGET r:hash é none
    HRANDFIELD r:one -2 WITHVALUES; HSTRLEN r:hash é; HVALS r:hash
    PFCOUNT r:log r:renamed; JSON.ARRINDEX r:json $.a 2.5; JSON.ARRLEN r:json $.a; JSON.GET r:json
    JSON.GET r:json $..c $.a[?(@>1)]; JSON.MGET r:json r:none $.s; JSON.OBJKEYS r:json; JSON.OBJLEN r:json $.b
    JSON.RESP r:json; JSON.STRLEN r:json $.s; JSON.TYPE r:json $.a[*]
    LINDEX r:list -1; LLEN r:big-list; LPOS r:list a COUNT 0; LRANGE r:list 0 -1; LRANGE r:big-list 0 -1
    SCARD r:big-set; SDIFF r:set r:single; SINTER r:set r:single; SINTERCARD 2 r:set r:single LIMIT 5
    SISMEMBER r:set b; SMEMBERS r:numbers; SMEMBERS r:big-set; SMISMEMBER r:set a b; SRANDMEMBER r:single -2
    SUNION r:set r:numbers; ZCARD r:big-sorted; ZCOUNT r:sorted (1 +inf; ZDIFF 2 r:sorted r:top WITHSCORES
    ZINTER 2 r:sorted r:lex WEIGHTS 2 3 WITHSCORES; ZINTERCARD 2 r:sorted r:lex; ZLEXCOUNT r:lex [b +
    ZMSCORE r:sorted c none e; ZRANDMEMBER r:top 1 WITHSCORES; ZRANGE r:sorted 0 -1 WITHSCORES
    ZRANGE r:big-sorted 20 10 BYSCORE REV LIMIT 5 30; ZRANGEBYLEX r:lex - (c; ZRANGEBYSCORE r:sorted 1 3
    ZRANK r:sorted b WITHSCORE; ZREVRANGE r:big-sorted 0 9; ZREVRANGEBYLEX r:lex + -
    ZREVRANGEBYSCORE r:sorted 3 1; ZREVRANK r:sorted a; ZSCORE r:sorted d; ZUNION 2 r:sorted r:lex AGGREGATE MAX
    XLEN r:stream; XRANGE r:stream - +; XREAD COUNT 5 STREAMS r:stream r:none 0 0; XREAD STREAMS r:stream $
    XREVRANGE r:stream + - COUNT 1; DIGEST r:text; GET r:text; GET r:number; GET r:null; GET r:none
    GETRANGE r:text 1 1; LCS r:text r:other IDX; MGET r:text r:none r:hash; STRLEN r:text; SUBSTR r:other 0 2
    PFCOUNT r:log; GET r:log`),
  ["GET", BINARY_KEY],
];

/** The order of these replies is not specified, and depends on the secret of each table. */
const UNORDERED = /^S(MEMBERS|UNION|DIFF|INTER)$/;

it("has a sample of every local command", () => {
  const sampled = new Set(READS.map(([name]) => String(name).toLowerCase()));
  expect([...sampled].sort()).toEqual(localCommands.map(({ name }) => name).sort());
});

const MODES = ["standalone", "strict"] as const;

it.each(breadth(MODES.slice(0, 1), [...MODES]))(
  "gives the replies of a %s server",
  async (mode) => {
    const { open, other, run } = await stage({ mode });
    await run(other.transaction(WRITES, { errors: "throw" }));
    const { db } = await open();
    const outcome = (command: Command, reply: Promise<unknown>) =>
      reply.then(
        (value) =>
          UNORDERED.test(String(command[0])) ? (value as unknown[]).map(String).sort() : value,
        ({ code }) => code,
      );
    for (const changes of [[], CHANGES]) {
      await run(Promise.all(changes.map((command) => other.execute(command))));
      for (const as of REPLY_FORMATS) {
        // PFCOUNT changes the bytes of its key on the server.
        await run(other.execute(["PFCOUNT", "r:log"]));
        const expected = await run(
          Promise.all(READS.map((command) => outcome(command, other.execute(command, { as })))),
        );
        await run(db.replica.sync());
        for (const [at, command] of READS.entries()) {
          const title = `${command.join(" ")} as ${as}`;
          const before = db.replica.localReads;
          const reply = outcome(command, db.execute(command, { as }));
          expect(db.replica.localReads - before, title).toBe(expected[at] === "BAD_JSON" ? 0 : 1);
          expect(comparable(await run(reply)), title).toEqual(comparable(expected[at]));
        }
      }
    }
  },
);

it("leaves a HyperLogLog as the server has it when it counts", async () => {
  const { open, other, run, write } = await stage();
  await write("PFADD", "r:log", "a", "b");
  const { db } = await open();
  expect(await db.execute(["PFCOUNT", "r:log"])).toBe(2);
  const stored = await run(other.get("r:log", { as: "bytes" }));
  expect(await db.get("r:log", { as: "bytes" })).toEqual(stored);
});

/** Comparing long arrays of bytes element by element is slow. */
const comparable = (reply: unknown): unknown => {
  if (reply instanceof Uint8Array) return `bytes ${Buffer.from(reply).toString("latin1")}`;
  if (reply instanceof Map)
    return { map: comparable([...reply].sort(([a], [b]) => (a < b ? -1 : 1))) };
  return Array.isArray(reply) ? reply.map(comparable) : reply;
};
