/**
 * Compares the commands and options that Redis 7.0 lacks with Redis 8.8 or Valkey 9.1, in every
 * mode. The commands are sent directly, in transactions and from scripts.
 */
import { describe, expect, it, onTestFinished, type TestContext } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { RandomSource } from "../../unit/store/random-source.ts";
import { InProcessRing, sendTo, type Words } from "../cluster/in-process-ring.ts";
import { places } from "../helpers/cluster-harness.ts";
import { requireServer } from "../helpers/programs.ts";
import { startNodes } from "../strict/targets.ts";
import { RedisServer } from "./redis-server.ts";

const FAR = 9_000_000_000_000;
const KEYS = ["a", "b", "c", "s", "g", "near"].map((name) => `{t}${name}`);

/** In a template, parentheses enclose choices, and a word with "$" stands for a random value. */
const STRINGS = [
  `SET $key $value (|IFEQ $value|ifeq $value GET|KEEPTTL IFEQ $value|IFEQ $value PXAT ${FAR})`,
  "SET $key $value (IFEQ|XX IFEQ a|IFEQ a EX 0)",
  `MSETEX 2 $key $value $key $value (|NX|XX|KEEPTTL|PXAT ${FAR}|xx PXAT 1|NX XX|GET|EX 0)`,
  "(GET|PEXPIRETIME|INCR|DEL) $key",
  "HSET {t}c field value",
];
const OF_REDIS = [
  ...STRINGS,
  "SET $key $value (IFNE $value|IFNE $value GET|IFEQ a IFNE b|IFEQ a IFEQ b|NX IFNE a)",
  "DELEX $key (|IFEQ $value|IFNE $value|IFEQ|OTHER a)",
  "MSETEX (0|x|2) {t}a b",
  "XADD {t}s $next field value",
  "XADD {t}s $next field value",
  "XGROUP (CREATE {t}s $group 0 MKSTREAM|CREATE {t}s $group 0|DESTROY {t}s h)",
  "XREADGROUP GROUP $group (c|d) COUNT 3 STREAMS {t}s >",
  "(XDELEX {t}s|XACKDEL {t}s $group) (|KEEPREF|DELREF|ACKED|acked) IDS 2 $id $id",
  "XACKDEL {t}s $group IDS 3 $id $id $id (|DELREF|ACKED)",
  "(XDELEX {t}s|XDELEX $key|XACKDEL {t}s g) (IDS 1 x|IDS 0 1|IDS 2 1|IDS 1 1 2|ACKED DELREF IDS 1 1)",
  "XADD {t}s (KEEPREF|DELREF|ACKED|NOMKSTREAM acked) (|MAXLEN 4|MAXLEN = 2|MINID $id) $next f v",
  "XTRIM {t}s (MAXLEN 3|MAXLEN 0|MINID $id) (KEEPREF|DELREF|ACKED)",
  "XADD ({t}a|{t}s) ACKED (MAXLEN 0 0-1|MAXLEN -1 *|MAXLEN 1 LIMIT 1 *|DELREF *|MINID x *) f v",
  "XTRIM ({t}a|{t}s) DELREF (MAXLEN x|MAXLEN 1 ACKED|MAXLEN 1 MINID 1|LIMIT 1|MAXLEN 1 LIMIT 1)",
  "ZADD ({t}g|{t}near) (1|5|inf) $value",
  "(ZUNION|ZINTER) 2 {t}g {t}near (|WEIGHTS 2 3) AGGREGATE COUNT (|AGGREGATE MAX) WITHSCORES",
  "(ZUNIONSTORE|ZINTERSTORE) {t}near 2 {t}g {t}near AGGREGATE count (|WEIGHTS 2 -1)",
  "ZUNION 5 {t}g {t}near {t}g {t}g {t}near AGGREGATE COUNT WITHSCORES",
  "(XRANGE {t}s - +|XPENDING {t}s $group|XLEN {t}s)",
];
const INCREMENTS = [
  `INCREX $key (|BYINT $integer) (|LBOUND $integer) (|UBOUND $integer) (|SATURATE) (||PERSIST|PXAT 1|PXAT ${FAR}|ENX EXAT ${FAR})`,
  `INCREX $key (|UBOUND $float) BYFLOAT $float (|LBOUND $float) (|saturate) (|PERSIST|PXAT ${FAR})`,
  "INCREX $key $option $option (|$option)",
  "SET $key ($integer|$integer|$float|$value)",
  "SET $key $value (IFDEQ|ifdne|NX IFDNE) $digest (||GET|KEEPTTL|EX 0|IFEQ 1|IFDEQ $digest)",
  "(SET $key 1|DELEX $key) (IFDEQ|IFDNE) ($digest|$digest|short|)",
  "(GET|DIGEST|PEXPIRETIME|PEXPIRETIME|DEL) $key",
  "(HSET {t}c field value|SET $key 10)",
];
/** Only released entries are idle for this long, so the replies do not depend on timing. */
const HOUR = 3_600_000;
const RELEASES = [
  "XADD {t}s $next field value",
  "XGROUP (CREATE {t}s $group 0 MKSTREAM|CREATE {t}s g 0|DESTROY {t}s h|DELCONSUMER {t}s g d)",
  `XREADGROUP GROUP $group (c|d) (|COUNT 1|COUNT 2) (|CLAIM ${HOUR}|claim ${HOUR} NOACK|CLAIM ${HOUR}) STREAMS {t}s (>|>|>|0)`,
  "XNACK {t}s g (SILENT|fail) IDS 3 $id $id $id (||FORCE|RETRYCOUNT 5)",
  "XNACK {t}s h (FAIL|FATAL) (||FORCE|RETRYCOUNT 0) IDS 2 $id $id",
  "XNACK ({t}s|{t}s|{t}a) g (FAIL|FAIL|x) (IDS 0 1|IDS 2 1|IDS 1 x|IDS 1 +|FORCE FORCE FORCE) (|IDS|RETRYCOUNT|RETRYCOUNT -1)",
  `(XCLAIM|XAUTOCLAIM) {t}s $group c (${HOUR}|${FAR}) $id (|JUSTID)`,
  "(XACK {t}s $group|XDEL {t}s|XACKDEL {t}s g ACKED IDS 1|XREAD CLAIM 1 STREAMS {t}s|XREADGROUP GROUP g c CLAIM -1 STREAMS {t}s) $id",
  `XPENDING {t}s $group (|- + 99|- + 99 c|IDLE ${FAR} - + 99)`,
];
const OF_VALKEY = [
  ...STRINGS,
  "DELIFEQ $key $value",
  "GEOADD {t}g $place $next $place $next $place $next",
  "GEOSEARCH {t}g BYPOLYGON (3|4 $place) $place $place $place (ASC|DESC|COUNT 2|ASC WITHDIST)",
  "GEOSEARCHSTORE {t}near {t}g BYPOLYGON 4 $place $place $place $place (|COUNT 3)",
  "GEOSEARCH {t}g (|FROMLONLAT 1 1|BYRADIUS 1 m) BYPOLYGON (2|x|3|4) 0 0 4 0 2 (4|400) (ASC|BYBOX 1 1 m)",
  "ZRANGE {t}near 0 -1",
];

function commandsOf(templates: readonly string[], random: RandomSource, count: number): Words[] {
  let last = 0;
  const values: Record<string, () => string> = {
    key: () => random.pick(KEYS.slice(0, 3)),
    value: () => random.pick(["1", "2", "ex"]),
    integer: () => random.pick(`0 1 -3 10 ${2n ** 63n - 1n} ${-(2n ** 63n)}`.split(" ")),
    float: () => random.pick("0 0.1 -2.5 7 1e20 1e4932 -1e4932 inf -inf".split(" ")),
    option: () =>
      random.pick(
        "BYINT 2|BYINT x|BYFLOAT x|BYFLOAT inf|BYFLOAT 1|LBOUND 0.5|UBOUND x|UBOUND 0|EX 0|PX x|PXAT 1|ENX|PERSIST|SATURATE|UBOUND".split(
          "|",
        ),
      ),
    // The first two are the digest of "10".
    digest: () => random.pick(["d0698444ed39c832", "D0698444ED39C832", "z".repeat(16)]),
    group: () => random.pick(["g", "h"]),
    next: () => `${++last}-1`,
    id: () => `${Math.max(1, last - random.below(6))}-1`,
    place: () => `${(random.fraction() * 8).toFixed(4)} ${(40 + random.fraction() * 8).toFixed(4)}`,
  };
  return Array.from({ length: count }, () => {
    const command = random
      .pick(templates)
      .replace(/\((.*?)\)/g, (_, choices: string) => random.pick(choices.split("|")))
      .replace(/\$(\w+)/g, (_, name: string) => values[name]!())
      .split(" ")
      .filter((word) => word !== "");
    if (random.chance(0.8)) return [command];
    return random.chance(0.5)
      ? [["MULTI"], command, ["EXEC"]]
      : [["EVAL", "return redis.pcall(unpack(ARGV))", KEYS.length, ...KEYS, ...command]];
  }).flat();
}

/** Hides the idle times that precede delivery counts, except the -1 of a released entry. */
const withoutIdleTimes = (reply: string) => reply.replace(/:\d+(\r\n:-?\d+\r\n)/g, ":idle$1");

async function startGroup(members: number, options = {}): Promise<readonly Node[]> {
  const nodes = await startNodes(members, options);
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  return nodes;
}

async function startRing(): Promise<readonly Node[]> {
  const levels = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;
  const ring = await InProcessRing.start(places(2, 2), () => levels);
  onTestFinished(() => ring.close());
  return ring.indexes.map((index) => ring.node(index));
}

async function startServer(context: TestContext, name: "redis-8.8" | "valkey-9.1") {
  const server = await RedisServer.startProgram(requireServer(context, name), []);
  onTestFinished(() => server.stop());
  return server.client;
}

describe("the replies equal those of Redis 8.8 and Valkey 9.1", () => {
  it.for([
    ["on a standalone node", () => startGroup(1)],
    ["in strict databases", () => startGroup(3, { strict: "all" })],
    ["in a ring", startRing],
  ] as const)("%s", async ([, start], context) => {
    const redis = await startServer(context, "redis-8.8");
    const runs = [
      [redis, OF_REDIS],
      [redis, INCREMENTS],
      [redis, RELEASES],
      [await startServer(context, "valkey-9.1"), OF_VALKEY],
    ] as const;
    const nodes = await start();
    for (let seed = 0; seed < breadth(4, 20); seed++) {
      for (const [server, templates] of runs) {
        const commands = [["FLUSHALL"], ...commandsOf(templates, new RandomSource(seed), 200)];
        const label = (replies: string[]) =>
          replies.map(
            (reply, i) =>
              `${commands[i]!.join(" ")}: ${templates === RELEASES ? withoutIdleTimes(reply) : reply}`,
          );
        const replies = await sendTo(nodes[seed % nodes.length]!, commands);
        expect(label(replies)).toEqual(label(await server.send(commands)));
      }
    }
    for (const node of nodes) await expectBlockedClaims(node, nodes[0]!);
  });
});

/** Checks that a blocked XREADGROUP … CLAIM is served by the passing of time, and by XNACK. */
async function expectBlockedClaims(reader: Node, writer: Node): Promise<void> {
  const send = async (node: Node, ...lines: string[]) =>
    (
      await sendTo(
        node,
        lines.map((line) => line.split(" ")),
      )
    ).join("");
  // The timeout is shorter than the period in which strict databases repeat attempts anyway.
  const claim = (idle: number) =>
    send(reader, `XREADGROUP GROUP g late BLOCK 4500 CLAIM ${idle} STREAMS s >`);
  const blocked = () =>
    expect.poll(() => send(reader, "INFO clients")).toContain("blocked_clients:1");
  await send(writer, "DEL s", "XGROUP CREATE s g 0 MKSTREAM");
  const afterIdling = claim(40);
  await blocked();
  await send(writer, "MULTI", "XADD s 1-1 f v", "XREADGROUP GROUP g c STREAMS s >", "EXEC");
  expect(await afterIdling).toMatch(/1-1.*:1\r\n$/s);
  expect(await claim(40)).toMatch(/1-1.*:2\r\n$/s);
  const afterRelease = claim(HOUR);
  await blocked();
  await send(writer, "XNACK s g FAIL IDS 1 1-1");
  expect(await afterRelease).toMatch(/1-1.*:3\r\n$/s);
}

it("digests of all sizes, and replies in RESP3, equal those of Redis 8.8", async (context) => {
  const redis = await startServer(context, "redis-8.8");
  const [node] = await startGroup(1);
  const random = new RandomSource(1);
  const lengths = [...Array(260).keys(), 1023, 1024, 1025, 1088, 1089, 2048, 2049, 100_000];
  const digests = lengths.flatMap((length) => [
    ["SET", "a", Buffer.from(Array.from({ length }, () => random.below(256)))],
    ["DIGEST", "a"],
  ]);
  const others = [INCREMENTS, RELEASES].flatMap((templates) => commandsOf(templates, random, 200));
  const commands = [["HELLO", 3], ...digests, ...others];
  const comparable = (replies: string[]) => replies.slice(1).map(withoutIdleTimes);
  expect(comparable(await sendTo(node!, commands))).toEqual(comparable(await redis.send(commands)));
});
