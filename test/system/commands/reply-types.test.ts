// Checks the declared reply types against real replies. Each reply is written into a TypeScript
// program as a literal of the type that its command declares, and that program must compile.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";

const fromRoot = (path: string) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));

const SETUP = `
SET string 12|RPUSH list a b a|HSET hash a 1 b 2|SADD set a b|ZADD zset 1.5 a inf b
XADD stream 1-1 f v|XGROUP CREATE stream group 0|PFADD sketch a|JSON.SET json $ {"a":1}
BF.ADD filter a`;

/** The commands for each key. They run with that key as `K`, and again with a missing key. */
const SAMPLES = {
  string: `
DIGEST K|SET K x IFDEQ 0123456789abcdef|SET K x IFDNE 0123456789abcdef
APPEND K x|DECR K|DECRBY K 2|INCR K|INCRBY K 2|INCRBYFLOAT K 0.5|STRLEN K|SETRANGE K 0 x|GETRANGE K 0 9
GET K|GETDEL K|GETEX K EX 9|GETSET K x|MGET K other|MSET K x|MSETNX K x|SETNX K x|SETEX K 9 x|PSETEX K 9 x
SET K x|SET K get|SET K x NX|SET K x XX EX 9|SET K x GET|set K x nx get|SET K x IFEQ 12|SET K x IFNE get
SET K x IFEQ 12 GET|GETBIT K 1|SETBIT K 1 1|BITCOUNT K|BITPOS K 1|COPY K other|DEL K|UNLINK K|EXISTS K
EXPIRE K 9|PEXPIRE K 9|EXPIREAT K 9|PEXPIREAT K 9|EXPIRETIME K|PEXPIRETIME K|TTL K|PTTL K|PERSIST K|TOUCH K
MOVE K 1|RENAME string K|RENAMENX string K|TYPE K|KEYS K|SCAN 0 MATCH K|DBSIZE|RANDOMKEY|FLUSHDB|FLUSHALL
PING|PING K|ECHO K|TIME|PUBLISH K x`,
  list: `
LPUSH K x|RPUSH K x|LPUSHX K x|RPUSHX K x|LLEN K|LINDEX K 0|LINSERT K BEFORE a x|LREM K 0 a|LSET list 0 x
LTRIM K 0 0|LRANGE K 0 -1|LPOP K|LPOP K 2|LPOP K 0|RPOP K|RPOP K 1|LPOS K a|LPOS K count|LPOS K a RANK 2
LPOS K a COUNT 0|LMOVE K other LEFT LEFT|RPOPLPUSH K other|BLMOVE K other LEFT LEFT 0.001|BLPOP K 0.001
BRPOP K 0.001`,
  hash: `
HSET K a 2|HSETNX K a 2|HMSET K a 2|HGET K a|HMGET K a x|HGETALL K|HDEL K a|HEXISTS K a|HLEN K|HSTRLEN K a
HKEYS K|HVALS K|HINCRBY K a 1|HINCRBYFLOAT K a 0.5|HSCAN K 0|HSCAN K 0 NOVALUES|HEXPIRE K 9 FIELDS 1 a
HPEXPIRE K 9 FIELDS 1 a|HTTL K FIELDS 1 a|HPTTL K FIELDS 1 a|HPERSIST K FIELDS 1 a`,
  set: `
SADD K x|SREM K a|SCARD K|SISMEMBER K a|SMISMEMBER K a x|SMEMBERS K|SMOVE K other a|SPOP K|SPOP K 1
SRANDMEMBER K|SRANDMEMBER K -3|SSCAN K 0|SDIFF K other|SINTER K set|SUNION K other|SINTERCARD 1 K
SDIFFSTORE other K|SINTERSTORE other K|SUNIONSTORE other K`,
  zset: `
ZADD K 1 incr|ZADD K 1 incr 2 x|ZADD K INCR 1 a|ZADD K XX INCR 1 a|ZINCRBY K 1 a|ZREM K a|ZCARD K|ZCOUNT K 0 9
ZLEXCOUNT K - +|ZSCORE K b|ZMSCORE K a x|ZRANK K a|ZRANK K a WITHSCORE|ZREVRANK K a|ZREVRANK K a WITHSCORE
ZRANGE K 0 -1|ZRANGE K 0 -1 REV WithScores|ZREVRANGE K 0 -1|ZREVRANGE K 0 -1 WITHSCORES|ZRANGEBYLEX K - +
ZRANGEBYSCORE K 0 9|ZRANGEBYSCORE K 0 9 WITHSCORES LIMIT 0 1|ZREVRANGEBYSCORE K 9 0|ZSCAN K 0
ZREVRANGEBYSCORE K 9 0 WITHSCORES|ZPOPMIN K|ZPOPMIN K 1|ZPOPMAX K|ZPOPMAX K 2|BZPOPMIN K 0.001|BZPOPMAX K 0.001
ZREMRANGEBYLEX K - +|ZREMRANGEBYRANK K 0 0|ZREMRANGEBYSCORE K 0 9|ZINTERSTORE other 1 K|ZUNIONSTORE other 1 K`,
  stream: `
XADD K * f v|XADD K NOMKSTREAM * f v|XLEN K|XDEL K 1-1|XACK K group 1-1|XTRIM K MAXLEN 0|XRANGE K - +
XRANGE K - + COUNT 1|XRANGE K - + COUNT 0|XREVRANGE K + -|XREVRANGE K + - COUNT 1|XREVRANGE K + - COUNT 0`,
  sketch: "PFADD K b|PFCOUNT K",
  filter:
    "BF.ADD K b|BF.EXISTS K a|BF.MEXISTS K a b|BF.CARD K|BF.RESERVE other 0.1 9|BF.LOADCHUNK filter 2 x",
  json: "JSON.GET K|JSON.GET K $.a|JSON.SET K $ 1|JSON.SET K $ 1 NX|JSON.DEL K",
};

const commandsOf = (text: string) =>
  text
    .trim()
    .split(/[|\n]/)
    .map((line) => line.split(" "));

const COMMANDS = Object.entries(SAMPLES).flatMap(([key, text]) =>
  [key, "missing"].flatMap((name) => commandsOf(text.replace(/\bK\b/g, name))),
);

function literalOf(reply: unknown): string {
  if (reply instanceof Uint8Array) return "new Uint8Array()";
  if (reply instanceof Map) return `new Map(${literalOf([...reply])})`;
  if (Array.isArray(reply)) return `[${reply.map(literalOf).join(", ")}]`;
  if (typeof reply === "object") return JSON.stringify(reply);
  return typeof reply === "string" ? JSON.stringify(reply) : String(reply);
}

/** Returns the lines that do not compile. */
function compile(lines: readonly string[]): string[] {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-replies-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const entry = JSON.stringify(fromRoot("dist/types/runtime/node/exports.js"));
  const all = [`import type { ReplyTo } from ${entry};`, ...lines];
  writeFileSync(join(folder, "replies.mts"), all.join("\n"));
  const flags = "--strict --noEmit --skipLibCheck --module nodenext --lib es2022".split(" ");
  const compiler = fromRoot("node_modules/typescript/bin/tsc");
  const { stdout } = spawnSync(process.execPath, [compiler, ...flags, "replies.mts"], {
    cwd: folder,
    encoding: "utf8",
  });
  const errors = stdout.split("\n").filter((line) => /^\S/.test(line));
  return errors.map((error) => all[Number(/^replies\.mts\((\d+),/.exec(error)?.[1]) - 1] ?? error);
}

test("every command that declares a reply has a sample", () => {
  const generated = readFileSync(fromRoot("src/base/generated/replies.ts"), "utf8");
  const declared = Array.from(generated.matchAll(/^ {2}"(.*?)"/gm), ([, name]) => name);
  expect(new Set(COMMANDS.map(([name]) => name!.toLowerCase()))).toEqual(new Set(declared));
});

test("the real replies of the samples have the declared types", async () => {
  const node = await createNode({ listen: false });
  onTestFinished(() => node.close());
  const wrong = 'null satisfies ReplyTo<["INCR", "key"]>;';
  const lines = [wrong];
  for (const command of COMMANDS) {
    for (const as of ["bytes", "text", "plain"] as const) {
      await node.transaction([["FLUSHALL"], ...commandsOf(SETUP)]);
      // An infinite score has the type number, although it is a string in a plain reply.
      const reply = literalOf(await node.execute(command, { as })).replaceAll(
        '"Infinity"',
        "Infinity",
      );
      lines.push(`(${reply}) satisfies ReplyTo<${JSON.stringify(command)}, "${as}">;`);
    }
  }
  expect(compile(lines)).toEqual([wrong]);
});
