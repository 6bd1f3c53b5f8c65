// A call of every method of @upstash/redis whose command Ringlet has, with the result that the same
// call returns from Redis 8.8. The calls run in order, on Node.js and inside a Worker.
import type { Redis } from "@upstash/redis";

const sorted = (items: unknown[]) => items.toSorted();
const firstFour = (fields: unknown) => (fields as unknown[]).slice(0, 4);
const withoutIdleTime = (entries: unknown[]) =>
  entries.map((entry) => (entry as unknown[]).toSpliced(2, 1));
const codeOf = ({ name, message }: Error) => [name, /WRONGTYPE|NOSCRIPT|ERR/.exec(message)?.[0]];

async function scanStrings(r: Redis) {
  const keys = [];
  let cursor = "0";
  do {
    const [next, found] = await r.scan(cursor, { type: "string", count: 1000 });
    keys.push(...found);
    cursor = next;
  } while (cursor !== "0");
  return keys;
}

const POINT = { type: "FROMLONLAT", coordinate: { lon: 15, lat: 37 } } as const;
const CIRCLE = { type: "BYRADIUS", radius: 200, radiusType: "KM" } as const;
const BOX = { type: "BYBOX", rect: { width: 200, height: 200 }, rectType: "KM" } as const;
/** The digest of "return 1". */
const SHA = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
const LIBRARY = `#!lua name=lib
redis.register_function{function_name = 'peek', flags = {'no-writes'},
  callback = function(keys) return redis.call('GET', keys[1]) end}`;

export const CALLS: readonly (readonly [call: (r: Redis) => Promise<unknown>, result: unknown])[] =
  [
    // Connection and server
    [(r) => r.flushall(), "OK"],
    [(r) => r.flushdb({ async: true }), "OK"],
    [(r) => r.ping(), "PONG"],
    [(r) => r.echo("Zoë 😀"), "Zoë 😀"],
    [(r) => r.clientSetinfo("LIB-NAME", "walk"), "OK"],
    [(r) => r.time().then((time) => time.map((part) => typeof part)), ["number", "number"]],
    [(r) => r.exec(["SET", "only", 1]), "OK"],
    [(r) => r.randomkey(), "only"],
    [(r) => r.dbsize(), 1],
    [(r) => r.keys("o*"), ["only"]],
    [(r) => scanStrings(r), ["only"]],
    [(r) => r.publish("nobody", { id: 1 }), 0],

    // Strings
    [(r) => r.set("s", { name: "Ada" }), "OK"],
    [(r) => r.get("s"), { name: "Ada" }],
    [(r) => r.set("s", "x", { nx: true }), null],
    [(r) => r.set("s", "OK", { xx: true, get: true, ex: 1000 }), { name: "Ada" }],
    [(r) => r.set("s", "OK", { keepTtl: true }), "OK"],
    [(r) => r.append("s", "!"), 3],
    [(r) => r.strlen("s"), 3],
    [(r) => r.setrange("s", 1, "h"), 3],
    [(r) => r.getrange("s", 0, 1), "Oh"],
    [(r) => r.getset("s", "T0s="), "Oh!"],
    [(r) => r.getex("s", { persist: true }), "T0s="],
    [(r) => r.getdel("s"), "T0s="],
    [(r) => r.setnx("s", ""), 1],
    [(r) => r.setex("t", 1000, true), "OK"],
    [(r) => r.psetex("u", 1_000_000, "9007199254740993"), "OK"],
    [(r) => r.mget("s", "t", "u", "missing"), ["", true, "9007199254740993", null]],
    [(r) => r.mset({ a: 1, b: [2] }), "OK"],
    [(r) => r.msetnx({ b: 1, c: 1 }), 0],
    [(r) => r.incr("a"), 2],
    [(r) => r.incrby("a", 10), 12],
    [(r) => r.decr("a"), 11],
    [(r) => r.decrby("a", 2), 9],
    [(r) => r.incrbyfloat("a", 0.5), 9.5],

    // Keys
    [(r) => r.exists("a", "b", "missing"), 2],
    [(r) => r.touch("a", "missing"), 1],
    [(r) => r.type("a"), "string"],
    [(r) => r.copy("a", "b", { replace: true }), "COPIED"],
    [(r) => r.rename("b", "c"), "OK"],
    [(r) => r.renamenx("c", "a"), 0],
    [(r) => r.expire("a", 1000, "NX"), 1],
    [(r) => r.pexpire("a", 1, "GT"), 0],
    [(r) => r.expireat("a", 4e9), 1],
    [(r) => r.pexpireat("a", 4e12, "XX"), 1],
    [(r) => r.persist("a"), 1],
    [(r) => r.ttl("a"), -1],
    [(r) => r.pttl("missing"), -2],
    [(r) => r.del("c", "missing"), 1],
    [(r) => r.unlink("t", "u"), 2],

    // Bitmaps and HyperLogLogs
    [(r) => r.setbit("bits", 7, 1), 0],
    [(r) => r.getbit("bits", 7), 1],
    [(r) => r.bitcount("bits", 0, -1), 1],
    [(r) => r.bitpos("bits", 1, 0, -1), 7],
    [(r) => r.bitop("or", "ored", "bits", "a"), 3],
    [(r) => r.bitop("not", "ored", "bits"), 1],
    [(r) => r.bitop("diff", "ored", "a", "bits"), 3],
    [(r) => r.bitop("diff1", "ored", "a", "bits"), 3],
    [(r) => r.bitop("andor", "ored", "a", "bits"), 3],
    [(r) => r.bitop("one", "ored", "a", "bits"), 3],
    [
      (r) =>
        r
          .pipeline()
          .bitfield("field")
          .set("u4", 0, 15)
          .overflow("FAIL")
          .incrby("u4", 0, 1)
          .get("u4", "#0")
          .exec()
          .exec(),
      [[0, null, 15]],
    ],
    [(r) => r.pfadd("hll", "a", "b"), 1],
    [(r) => r.pfmerge("hll2", "hll"), "OK"],
    [(r) => r.pfcount("hll2"), 2],

    // Hashes
    [(r) => r.hset("h", { a: 1, b: { c: null }, ok: "OK" }), 3],
    [(r) => r.hmset("h", { d: "text" }), "OK"],
    [(r) => r.hsetnx("h", "d", 1), 0],
    [(r) => r.hget("h", "b"), { c: null }],
    [(r) => r.hgetall("h"), { a: 1, b: { c: null }, ok: "OK", d: "text" }],
    [(r) => r.hgetall("missing"), null],
    [(r) => r.hmget("h", "a", "missing"), { a: 1, missing: null }],
    [(r) => r.hkeys("h").then(sorted), ["a", "b", "d", "ok"]],
    [(r) => r.hvals("h").then((values) => values.length), 4],
    [(r) => r.hlen("h"), 4],
    [(r) => r.hstrlen("h", "d"), 4],
    [(r) => r.hexists("h", "d"), 1],
    [(r) => r.hincrby("h", "a", 2), 3],
    [(r) => r.hincrbyfloat("h", "a", 0.25), 3.25],
    [(r) => r.hscan("h", 0, { match: "o*", count: 100 }), ["0", ["ok", "OK"]]],
    [(r) => r.hexpire("h", ["a", "missing"], 1000, "NX"), [1, -2]],
    [(r) => r.hpexpire("h", "a", 1, "GT"), [0]],
    [(r) => r.hexpireat("h", "a", 4e9), [1]],
    [(r) => r.hpexpireat("h", "b", 4e12), [1]],
    [(r) => r.hexpiretime("h", ["a", "d"]), [4000000000, -1]],
    [(r) => r.hpexpiretime("h", "b"), [4000000000000]],
    [(r) => r.hpersist("h", ["a", "b", "d"]), [1, 1, -1]],
    [(r) => r.httl("h", "a"), [-1]],
    [(r) => r.hpttl("h", "missing"), [-2]],
    [(r) => r.hsetex("h", { conditional: "FXX", expiration: { ex: 1000 } }, { d: "new" }), 1],
    [(r) => r.hgetex("h", { persist: true }, "d", "missing"), { d: "new", missing: null }],
    [(r) => r.hgetdel("h", "a", "b"), { a: 3.25, b: { c: null } }],
    [(r) => r.hdel("h", "d"), 1],
    [(r) => r.hrandfield("h"), "ok"],
    [(r) => r.hrandfield("h", 2, true), { ok: "OK" }],

    // Lists
    [(r) => r.rpush("l", "b", "c", "b"), 3],
    [(r) => r.lpush("l", "a"), 4],
    [(r) => r.lpushx("missing", "a"), 0],
    [(r) => r.rpushx("l", 1, 2, 3), 7],
    [(r) => r.linsert("l", "before", "c", "OK"), 8],
    [(r) => r.lset("l", 0, "first"), "OK"],
    [(r) => r.lindex("l", 0), "first"],
    [(r) => r.lpos("l", "b", { rank: 1, count: 2, maxLen: 10 }), [1, 4]],
    [(r) => r.lrem("l", 1, "b"), 1],
    [(r) => r.llen("l"), 7],
    [(r) => r.lrange("l", 0, -1), ["first", "OK", "c", "b", 1, 2, 3]],
    [(r) => r.lmove("l", "l2", "left", "right"), "first"],
    [(r) => r.lmpop(2, ["missing", "l"], "LEFT", 2), ["l", ["OK", "c"]]],
    [(r) => r.lpop("l"), "b"],
    [(r) => r.rpop("l", 2), [3, 2]],
    [(r) => r.lpop("missing", 2), null],
    [(r) => r.ltrim("l", 1, 0), "OK"],

    // Sets
    [(r) => r.sadd("s1", 1, 2, 3), 3],
    [(r) => r.sadd("s2", 3, 4), 2],
    [(r) => r.scard("s1"), 3],
    [(r) => r.smembers("s1").then(sorted), [1, 2, 3]],
    [(r) => r.sismember("s1", 1), 1],
    [(r) => r.smismember("s1", [1, 9]), [1, 0]],
    [(r) => r.sdiff("s2", "s1"), [4]],
    [(r) => r.sinter("s1", "s2"), [3]],
    [(r) => r.sunion("s1", "s2").then(sorted), [1, 2, 3, 4]],
    [(r) => r.sintercard(["s1", "s2"], { limit: 5 }), 1],
    [(r) => r.sdiffstore("s3", "s1", "s2"), 2],
    [(r) => r.sunionstore("s3", "s1", "s2"), 4],
    [(r) => r.sinterstore("s3", "s1", "s2"), 1],
    [(r) => r.srandmember("s3", -2), [3, 3]],
    [(r) => r.sscan("s3", 0, { count: 100 }), ["0", [3]]],
    [(r) => r.spop("s3"), 3],
    [(r) => r.smove("s1", "s2", 1), 1],
    [(r) => r.srem("s1", 2, 9), 1],

    // Sorted sets
    [
      (r) =>
        r.zadd(
          "z",
          { score: 1.5, member: "a" },
          { score: 2, member: "b" },
          { score: 3, member: "c" },
        ),
      3,
    ],
    [(r) => r.zadd("z", { xx: true, incr: true }, { score: 0.25, member: "a" }), 1.75],
    [(r) => r.zadd("z", { gt: true, ch: true }, { score: 4, member: "c" }), 1],
    [(r) => r.zincrby("z", 0.5, "b"), 2.5],
    [(r) => r.zscore("z", "a"), 1.75],
    [(r) => r.zmscore("z", ["a", "missing"]), [1.75, null]],
    [(r) => r.zcard("z"), 3],
    [(r) => r.zcount("z", "(2", "+inf"), 2],
    [(r) => r.zrank("z", "b"), 1],
    [(r) => r.zrevrank("z", "missing"), null],
    [(r) => r.zrange("z", 0, -1, { withScores: true, rev: true }), ["c", 4, "b", 2.5, "a", 1.75]],
    [(r) => r.zrange("z", "-inf", "+inf", { byScore: true, offset: 1, count: 1 }), ["b"]],
    [(r) => r.zscan("z", 0, { match: "a" }), ["0", ["a", 1.75]]],
    [
      (r) => r.zunion(2, ["z", "s1"], { weights: [2, 1], aggregate: "max", withScores: true }),
      [3, 1, "a", 3.5, "b", 5, "c", 8],
    ],
    [(r) => r.zunionstore("z2", 1, "z", { weight: 0 }), 3],
    [(r) => r.zrange("z2", "[b", "+", { byLex: true }), ["b", "c"]],
    [(r) => r.zlexcount("z2", "-", "(c"), 2],
    [(r) => r.zremrangebylex("z2", "[a", "[a"), 1],
    [(r) => r.zinterstore("z3", 2, ["z", "z2"], { aggregate: "sum" }), 2],
    [(r) => r.zdiffstore("z4", 2, "z", "z2"), 1],
    [(r) => r.zpopmax("z3"), ["c", 4]],
    [(r) => r.zpopmin("z3", 2), ["b", 2.5]],
    [(r) => r.zremrangebyrank("z", 0, 0), 1],
    [(r) => r.zremrangebyscore("z", 0, 3), 1],
    [(r) => r.zrem("z", "c"), 1],

    // Geospatial indexes
    [(r) => r.geoadd("g", { longitude: 13.36, latitude: 38.11, member: "a" }), 1],
    [
      (r) =>
        r.geoadd("g", { nx: true, ch: true }, { longitude: 15.08, latitude: 37.5, member: "b" }),
      1,
    ],
    [(r) => r.geodist("g", "a", "b", "KM"), "165.6790"],
    [(r) => r.geohash("g", "a", "missing"), ["sqc8b18qyd0", null]],
    [(r) => r.geopos("g", "a", "missing"), [{ lng: 13.35999995470047, lat: 38.11000028671503 }]],
    [
      (r) =>
        r.geosearch("g", { type: "FROMMEMBER", member: "a" }, CIRCLE, "DESC", {
          count: { limit: 1 },
        }),
      [{ member: "b" }],
    ],
    [
      (r) =>
        r.geosearch("g", POINT, BOX, "ASC", { withCoord: true, withDist: true, withHash: true }),
      [
        {
          member: "b",
          dist: 56.0623,
          hash: "3479447184714206",
          coord: { long: 15.079998672008514, lat: 37.499999361950834 },
        },
      ],
    ],
    [(r) => r.geosearchstore("g2", "g", POINT, CIRCLE, "ASC", { storeDist: true }), 2],

    // Streams
    [(r) => r.xadd("x", "1-1", { n: 1, user: { name: "Ada" } }), "1-1"],
    [
      (r) =>
        r.xadd(
          "x",
          "2-*",
          { n: 2 },
          { trim: { type: "MAXLEN", comparison: "~", threshold: 9, limit: 9 } },
        ),
      "2-0",
    ],
    [(r) => r.xadd("x", "3-1", { n: "OK" }, { nomkStream: true }), "3-1"],
    [(r) => r.xlen("x"), 3],
    [
      (r) => r.xrange("x", "-", "+", 2),
      { "1-1": { n: 1, user: { name: "Ada" } }, "2-0": { n: 2 } },
    ],
    [(r) => r.xrevrange("x", "+", "-", 1), { "3-1": { n: "OK" } }],
    [(r) => r.xread(["x", "missing"], ["2-0", "0"], { count: 5 }), [["x", [["3-1", ["n", "OK"]]]]]],
    [(r) => r.xread("x", "$", { blockMS: 1 }), null],
    [
      (r) => r.xgroup("x", { type: "CREATE", group: "g", id: "$", options: { MKSTREAM: true } }),
      "OK",
    ],
    [
      (r) => r.xgroup("x", { type: "SETID", group: "g", id: "0", options: { ENTRIESREAD: 0 } }),
      "OK",
    ],
    [(r) => r.xgroup("x", { type: "CREATECONSUMER", group: "g", consumer: "ada" }), 1],
    [
      (r) => r.xreadgroup("g", "ada", "x", ">", { count: 3 }),
      [
        [
          "x",
          [
            ["1-1", ["n", 1, "user", { name: "Ada" }]],
            ["2-0", ["n", 2]],
            ["3-1", ["n", "OK"]],
          ],
        ],
      ],
    ],
    [
      (r) => r.xpending("x", "g", "-", "+", 1, { consumer: "ada" }).then(withoutIdleTime),
      [["1-1", "ada", 1]],
    ],
    [(r) => r.xclaim("x", "g", "grace", 0, "1-1", { retryCount: 3, justId: true }), ["1-1"]],
    [
      (r) => r.xautoclaim("x", "g", "grace", 0, "2-0", { count: 1 }),
      ["3-1", [["2-0", ["n", 2]]], []],
    ],
    [
      (r) => r.xinfo("x", { type: "GROUPS" }),
      [
        [
          "name",
          "g",
          "consumers",
          2,
          "pending",
          3,
          "last-delivered-id",
          "3-1",
          "entries-read",
          3,
          "lag",
          0,
        ],
      ],
    ],
    [
      (r) => r.xinfo("x", { type: "CONSUMERS", group: "g" }).then((all) => all.map(firstFour)),
      [
        ["name", "ada", "pending", 1],
        ["name", "grace", "pending", 2],
      ],
    ],
    [(r) => r.xack("x", "g", ["1-1"]), 1],
    [(r) => r.xackdel("x", "g", "KEEPREF", "1-1"), [-1]],
    [(r) => r.xdelex("x", "ACKED", "3-1"), [2]],
    [(r) => r.xdel("x", ["3-1", "9-9"]), 1],
    [(r) => r.xtrim("x", { strategy: "MINID", exactness: "=", threshold: 2 }), 1],
    [(r) => r.xgroup("x", { type: "DELCONSUMER", group: "g", consumer: "ada" }), 1],
    [(r) => r.xgroup("x", { type: "DESTROY", group: "g" }), 1],

    // JSON, with the results that RedisJSON documents
    [(r) => r.json.set("j", "$", { name: "Zoë", n: 1, on: true, list: [1] }), "OK"],
    [(r) => r.json.set("j", "$.n", 2, { nx: true }), null],
    [(r) => r.json.merge("j", "$", { more: { a: 1 } }), "OK"],
    [(r) => r.json.numincrby("j", "$.n", 2), [3]],
    [(r) => r.json.nummultby("j", "$.n", 1.5), [4.5]],
    [(r) => r.json.toggle("j", "$.on"), [0]],
    [(r) => r.json.strappend("j", "$.name", '"!"'), [5]],
    [(r) => r.json.strlen("j", "$.name"), [5]],
    [(r) => r.json.arrappend("j", "$.list", 3, { b: 4 }), [3]],
    [(r) => r.json.arrinsert("j", "$.list", 1, 2), [4]],
    [(r) => r.json.arrindex("j", "$.list", 3), [2]],
    [(r) => r.json.arrpop("j", "$.list"), [{ b: 4 }]],
    [(r) => r.json.arrtrim("j", "$.list", 1, 2), [2]],
    [(r) => r.json.arrlen("j", "$.list"), [2]],
    [(r) => r.json.resp("j", "$.list"), [["[", 2, 3]]],
    [(r) => r.json.objkeys("j", "$.more"), [["a"]]],
    [(r) => r.json.objlen("j", "$"), [5]],
    [(r) => r.json.type("j", "$.n"), ["number"]],
    [(r) => r.json.clear("j", "$.list"), 1],
    [(r) => r.json.forget("j", "$.more"), 1],
    [(r) => r.json.get("j"), { name: "Zoë!", n: 4.5, on: false, list: [] }],
    [(r) => r.json.mset({ key: "j", path: "$.n", value: 7 }), "OK"],
    [(r) => r.json.mget(["j", "missing"], "$.n"), [[7], null]],
    [(r) => r.json.del("j"), 1],

    // Scripts and functions
    [(r) => r.scriptFlush({ sync: true }), "OK"],
    [
      (r) => r.eval("return {KEYS[1], ARGV[1], {1, 'OK', false}, {ok = 'OK'}}", ["a"], [{ b: 2 }]),
      ["a", { b: 2 }, [1, "OK", null], "OK"],
    ],
    [
      (r) => r.eval("#!lua flags=allow-key-locking\nreturn redis.call('GET', KEYS[1])", ["a"], []),
      9.5,
    ],
    [(r) => r.evalRo("return redis.call('GET', KEYS[1])", ["a"], []), 9.5],
    [(r) => r.scriptLoad("return 1"), "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"],
    [(r) => r.scriptExists(SHA, "0".repeat(40)), [1, 0]],
    [(r) => r.evalsha(SHA, ["a"], []), 1],
    [(r) => r.evalshaRo(SHA, ["a"], []), 1],
    [(r) => r.createScript("return ARGV[1]").exec(["a"], ["cold"]), "cold"],
    [(r) => r.createScript("return #KEYS", { readonly: true }).exec(["a"], []), 1],
    [(r) => r.functions.flush(), "OK"],
    [(r) => r.functions.load({ code: LIBRARY, replace: true }), "lib"],
    [
      (r) => r.functions.list({ libraryName: "lib", withCode: false }),
      [{ libraryName: "lib", engine: "LUA", functions: [{ name: "peek", flags: ["no-writes"] }] }],
    ],
    [(r) => r.functions.stats(), { engines: { LUA: { librariesCount: 1, functionsCount: 1 } } }],
    [(r) => r.functions.call("peek", ["a"], []), 9.5],
    [(r) => r.functions.callRo("peek", ["a"]), 9.5],
    [(r) => r.functions.delete("lib"), "OK"],

    // Pipelines, transactions and errors
    [
      (r) => r.pipeline().set("n", 1).incr("n").hgetall("h").get("missing").exec(),
      ["OK", 2, { ok: "OK" }, null],
    ],
    [(r) => r.multi().incr("n").type("n").zscore("z4", "a").exec(), [3, "string", 1.75]],
    [
      (r) => r.pipeline().incr("h").incr("n").exec({ keepErrors: true }),
      [
        { error: "WRONGTYPE Operation against a key holding the wrong kind of value" },
        { result: 4 },
      ],
    ],
    [
      (r) => r.multi().incr("h").incr("n").exec({ keepErrors: true }),
      [
        { error: "WRONGTYPE Operation against a key holding the wrong kind of value" },
        { result: 5 },
      ],
    ],
    [(r) => r.incr("h").catch(codeOf), ["UpstashError", "WRONGTYPE"]],
    [(r) => r.evalsha("0".repeat(40), ["a"], []).catch(codeOf), ["UpstashError", "NOSCRIPT"]],
    [(r) => r.exec(["NOSUCHCOMMAND"]).catch(codeOf), ["UpstashError", "ERR"]],
    [
      (r) => r.bitop("diff", "ored", "a").catch(({ message }) => /ERR.*keys/.exec(message)?.[0]),
      "ERR BITOP DIFF must be called with at least two source keys",
    ],
  ];

/**
 * Makes all calls, and returns a line for each one whose result differs. Results are compared as
 * JSON, in which the order of an object's properties is ignored.
 */
export async function walk(redis: Redis, calls = CALLS): Promise<string[]> {
  const differences: string[] = [];
  for (const [call, expected] of calls) {
    const seen = canonical(await call(redis).catch(String));
    if (seen !== canonical(expected)) differences.push(`${call} returned ${seen}`);
  }
  return differences;
}

const canonical = (value: unknown): string =>
  JSON.stringify(value, (_, item: unknown) =>
    item?.constructor === Object ? Object.fromEntries(Object.entries(item).sort()) : item,
  );

/** Scans with the option withType, alone, in a pipeline and in a transaction. */
export async function scanWithTypes(redis: Redis): Promise<unknown[]> {
  const options = { match: "typed:*", count: 1000, withType: true } as const;
  const fill = () => redis.pipeline().set("typed:1", 1).sadd("typed:set", 1).exec();
  const named = (page: unknown) =>
    (page as [string, { key: string; type: string }[]])[1]
      .map(({ key, type }) => `${key} ${type}`)
      .sort();
  await fill();
  const seen = [named(await redis.scan(0, options))];
  for (const batch of [redis.pipeline(), redis.multi()]) {
    await fill();
    const [page] = await batch.scan(0, options).del("typed:1", "typed:set").exec();
    seen.push(named(page));
  }
  return seen;
}

export const SCANNED = Array(3).fill(["typed:1 string", "typed:set set"]);
