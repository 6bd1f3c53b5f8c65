// Tests that every read command counts one keyspace hit or miss for each of its keys. These are
// the counts of Valkey 9.1, where MEMORY USAGE counts nothing. Only its XREAD counts each key twice.
import { describe, expect, it } from "vitest";
import { commands } from "../../../src/commands/commands.ts";
import { redisValues } from "../../../src/rdb/redis-values.ts";
import { Harness } from "../store/harness.ts";

/** The read commands by the type of their keys. K stands for a key. */
const READS = {
  string: `bitcount K; bitcount K 0 -1 bit; bitfield_ro K get u8 0; bitpos K 1; bitpos K 1 0 -1 bit;
    digest K; getbit K 0; get K; getrange K 0 -1; substr K 0 1; strlen K; mget K K K; exists K K; touch K K;
    type K; ttl K; pttl K; expiretime K; pexpiretime K; dump K; mdump K K; mexport K K; mdigest K K;
    object encoding K;
    object freq K; object idletime K; object refcount K; memory usage K`,
  text: "lcs K K",
  sketch: "pfcount K; pfcount K K; pfcount K K K K K K K K K K",
  hash: `hexists K 1; hget K 1; hmget K 1 2; hgetall K; hkeys K; hvals K; hlen K; hstrlen K 1;
    httl K fields 1 1; hpttl K fields 1 1; hexpiretime K fields 1 1; hpexpiretime K fields 1 1;
    hrandfield K; hrandfield K -99 withvalues; hscan K 0; hscan K 0 match * count 5000; dump K`,
  list: `lindex K 0; llen K; lpos K x; lpos K x rank -1 count 0; lrange K 0 -1; sort_ro K alpha;
    sort_ro K by nosort limit 0 1; dump K`,
  set: `scard K; sismember K 1; smismember K 1 2; smembers K; srandmember K; srandmember K -99;
    sscan K 0; sscan K 0 match * count 5000; sdiff K K; sinter K K; sunion K K; sintercard 2 K K;
    sort_ro K alpha; dump K`,
  zset: `zcard K; zcount K 0 1; zlexcount K - +; zscore K 1; zmscore K 1 2; zrank K 1; zrevrank K 1;
    zrange K 0 -1; zrevrange K 0 -1; zrangebyscore K 0 1e9; zrevrangebyscore K 1e9 0;
    zrangebylex K - +; zrevrangebylex K + -; zrandmember K; zrandmember K -99; zscan K 0;
    zscan K 0 match *; zdiff 2 K K; zinter 2 K K; zunion 2 K K; zintercard 2 K K; dump K;
    geodist K 1 2; geohash K 1; geopos K 1 2; georadius_ro K 0 0 30000 km;
    georadiusbymember_ro K 1 1 km; geosearch K frommember 1 bybox 1 1 km`,
  stream: `xlen K; xrange K - +; xrevrange K + -; xread streams K K 0 0; xread streams K $;
    xpending K g; xpending K g - + 9; xinfo stream K; xinfo stream K full; xinfo groups K;
    xinfo consumers K g; dump K`,
  json: `json.get K; json.mget K K $; json.type K; json.resp K; json.arrindex K $.a 1;
    json.arrlen K $.a; json.objkeys K; json.objlen K; json.strlen K $.a; json.debug memory K`,
  suggestions: "ft.sugget K a; ft.suglen K",
  filter: "bf.card K; bf.debug K; bf.exists K 1; bf.info K; bf.mexists K 1 2; bf.scandump K 1",
};
/** These commands read no key of their own, except DUMPPART, which counts nothing. */
const WITHOUT_KEYS = /^(dumppart|dbsize|keys|randomkey|scan|eval|fcall|ft\.(?!sug))/;

/** Returns the commands that store a value of each type, under the name of that type. */
function valuesOf(size: number): string[][] {
  const names = Array.from({ length: size }, (_, i) => (i < 3 ? `${i}` : `${i}`.padEnd(500, "x")));
  return [
    ["setrange", "string", `${size * 2000}`, "x"],
    ["set", "text", "abc"],
    ["pfadd", "sketch", ...names],
    ["hset", "hash", ...names.flatMap((name) => [name, "v"])],
    ["rpush", "list", ...names],
    ["sadd", "set", ...names],
    ["zadd", "zset", ...names.flatMap((name) => ["1", name])],
    ...names.map((name) => ["xadd", "stream", "*", "f", name]),
    ["xgroup", "create", "stream", "g", "0"],
    ["xreadgroup", "group", "g", "c", "count", "2", "streams", "stream", ">"],
    ["json.set", "json", "$", '{"a":[1]}'],
    ["ft.sugadd", "suggestions", "abc", "1"],
    ["bf.madd", "filter", ...names],
  ];
}

const ROWS = Object.entries(READS).flatMap(([type, lines]) =>
  lines.split(/;\s+/).map((line) => ({ type, line })),
);

it("has a row for every read command", () => {
  const names = commands.flatMap(({ name, flags, subcommands = [] }) => [
    ...(flags.includes("readonly") ? [name] : []),
    ...subcommands
      .filter((one) => one.flags.includes("readonly"))
      .map((one) => `${name} ${one.name}`),
  ]);
  const hasRow = (name: string) => ROWS.some(({ line }) => line.startsWith(`${name} `));
  expect(names.filter((name) => !hasRow(name) && !WITHOUT_KEYS.test(name))).toEqual([]);
});

describe.each([3, 1100])("with values of %i elements", (size) => {
  it.each(["kernel", "host"] as const)("the %s counts each key once", (runBy) => {
    const db = new Harness({ runBy });
    db.store.valueFormat = redisValues;
    db.chunk(valuesOf(size));
    const counts = () => [db.store.counter("hits"), db.store.counter("misses")] as const;
    const wrong: string[] = [];
    for (const { type, line } of ROWS) {
      const keys = line.startsWith("memory") ? 0 : line.split(" K").length - 1;
      for (const key of [type, "missing"]) {
        const [hits, misses] = counts();
        db.raw(...line.replaceAll("K", key).split(" "));
        const counted = `${counts()[0] - hits} hits, ${counts()[1] - misses} misses`;
        const expected = key === type ? `${keys} hits, 0 misses` : `0 hits, ${keys} misses`;
        if (counted !== expected) wrong.push(`${line.replaceAll("K", key)}: ${counted}`);
      }
    }
    expect(wrong).toEqual([]);
  });
});
