// The rule of one slot for each atomic command, which also holds while there is only one shard.
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import type { Argument } from "../../unit/store/harness.ts";
import type { Cluster } from "../helpers/cluster-harness.ts";
import { places } from "../helpers/cluster-harness.ts";
import { asClusterClient, startSharded } from "./sharded-cluster.ts";

const OK = "+OK\r\n";
const CROSSSLOT = expect.stringMatching(/^-CROSSSLOT /);

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startSharded({ places: places(1), processes: [], keep: true });
});
afterAll(() => cluster.stop());
beforeEach(async () => void (await send("FLUSHALL")));

/** Sends a pipeline. A command can be given as words with spaces between them. */
const send = (...commands: (string | readonly Argument[])[]) =>
  asClusterClient(
    cluster.members[0]!,
    ...commands.map((command) => (typeof command === "string" ? command.split(" ") : command)),
  );

it.each([
  "MSET A 1 B 2",
  "MSETNX A 1 B 2",
  "MSETEX 2 A 1 B 2",
  "MGET A B",
  "DEL A A B",
  "COPY A B",
  "LMOVE A B LEFT LEFT",
  "BLPOP A B 0.01",
  "SUNIONSTORE A B",
  "BITOP AND A B",
  "PFMERGE A B",
  "ZUNIONSTORE A 1 B",
  "LMPOP 2 A B LEFT",
  "XREAD STREAMS A B 0 0",
  "GEORADIUS A 0 0 1 m STORE B",
  "JSON.MSET A $ 1 B $ 2",
  "SORT A STORE B",
  "SORT A BY B*",
  "SORT_RO A GET B*->field",
  "WATCH A B",
  "EVAL return(1) 2 A B",
])("%s needs keys of one slot", async (command) => {
  const withKeys = (a: string, b: string) => command.replace(/\bA\b/g, a).replace(/\bB\b/g, b);
  expect(await send(withKeys("{a}1", "{b}2"), "DBSIZE")).toEqual([CROSSSLOT, ":0\r\n"]);
  expect((await send(withKeys("{a}1", "{a}2")))[0]).not.toMatch(/^-/);
});

it("a SORT pattern needs the whole hash tag before its *", async () => {
  expect(await send("SORT a BY *{a}", "SORT a GET {a*}", "SORT a BY a*")).toEqual(
    Array(3).fill(CROSSSLOT),
  );
  expect(await send("SORT a BY nosort GET # GET {a}*")).toEqual(["*0\r\n"]);
});

it("a transaction over two slots runs none of its commands", async () => {
  expect((await send("MULTI", "SET a 1", "SET b 1", "EXEC")).at(-1)).toEqual(CROSSSLOT);
  expect((await send("WATCH a", "MULTI", "SET b 1", "EXEC")).at(-1)).toEqual(CROSSSLOT);
  expect(await send("DBSIZE", "WATCH a", "MULTI", "SET {a}b 1", "PING", "EXEC")).toEqual([
    ":0\r\n",
    ...[OK, OK, "+QUEUED\r\n", "+QUEUED\r\n", "*2\r\n+OK\r\n+PONG\r\n"],
  ]);
});

it.each([
  "redis.call('set', ARGV[1], 1)",
  "redis.call('hset', ARGV[1], 'field', 1)",
  "redis.call('mset', KEYS[1], 1, ARGV[1], 1)",
  "redis.call('json.set', ARGV[1], '$', 1)",
])("a script may use undeclared keys only in its slot: %s", async (script) => {
  expect(await send(["EVAL", script, 1, "a", "b"], "DBSIZE")).toEqual([CROSSSLOT, ":0\r\n"]);
  expect(await send(["EVAL", script, 1, "a", "{a}b"], "EXISTS {a}b")).toEqual([
    "$-1\r\n",
    ":1\r\n",
  ]);
});

it("a function is confined to the slot of its keys", async () => {
  const code = "function(keys, args) return redis.call('incr', args[1]) end";
  await send(["FUNCTION", "LOAD", `#!lua name=lib\nredis.register_function('up', ${code})`]);
  expect(await send("FCALL up 1 a {a}b", "FCALL up 1 a b", "FCALL up 2 a b a")).toEqual([
    ":1\r\n",
    CROSSSLOT,
    CROSSSLOT,
  ]);
});

it("a script without declared keys runs, but cannot access keys", async () => {
  const replies = await send(
    ["EVAL", "return redis.call('incr', KEYS[1])", 1, "a"],
    ["EVAL", "return redis.call('incr', 'a')", 0],
    ["EVAL", "return #redis.call('time')", 0],
  );
  expect(replies).toEqual([":1\r\n", expect.stringMatching(/^-CROSSSLOT .*KEYS/), ":2\r\n"]);
});

it("commands that would cover only one shard are refused with the reason", async () => {
  expect(await send(["EVAL", "return redis.call('keys', '*')", 1, "a"], "SWAPDB 0 1")).toEqual([
    expect.stringContaining("a script cannot call 'keys' in strict shards"),
    expect.stringContaining("SWAPDB is not available in strict shards"),
  ]);
});
