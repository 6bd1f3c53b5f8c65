// Partitions a ring, writes every type on both sides, and compares every replica with
// the expected merged contents after healing.
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { PartitionedCluster } from "./partitions.ts";

interface Merge {
  /** Commands before the partition, on the isolated member, and then on the other side. K is the key. */
  readonly before?: readonly string[];
  readonly first: readonly string[];
  readonly second: readonly string[];
  /** Reads, with the replies that every replica must give after healing. */
  readonly after: Readonly<Record<string, unknown>>;
}

const FAR = 4_000_000_000_000;
const entry = (value: string) => [expect.any(String), ["n", value]];

const MERGES: Readonly<Record<string, Merge>> = {
  string: { first: ["SET K one"], second: ["APPEND K two"], after: { "GET K": "two" } },
  hash: {
    before: ["HSET K old 0 gone 0 both 0"],
    first: ["HSET K a 1 both 1", "HDEL K gone"],
    second: ["HSET K b 2 both 2"],
    after: { "HMGET K old gone a b both": ["0", null, "1", "2", "2"], "HLEN K": 4 },
  },
  "field expiry": {
    before: ["HSET K a 0 b 0"],
    first: [`HPEXPIREAT K ${FAR} FIELDS 2 a b`],
    second: ["HSET K b 2"],
    after: { "HPEXPIRETIME K FIELDS 2 a b": [FAR, -1] },
  },
  set: {
    before: ["SADD K again gone"],
    first: ["SADD K a", "SREM K again"],
    second: ["SADD K b again", "SREM K gone"],
    after: { "SMISMEMBER K a b again gone": [1, 1, 1, 0], "SCARD K": 3 },
  },
  "sorted set": {
    before: ["ZADD K 0 popped 5 both"],
    first: ["ZADD K 1 a 6 both", "ZPOPMIN K"],
    second: ["ZADD K 2 b 7 both"],
    after: { "ZRANGE K 0 -1 WITHSCORES": ["a", "1", "b", "2", "both", "7"] },
  },
  geo: {
    first: ["GEOADD K 13.4 52.5 berlin"],
    second: ["GEOADD K 2.35 48.85 paris"],
    after: { "GEOSEARCH K FROMLONLAT 0 50 BYRADIUS 2000 km ASC": ["paris", "berlin"] },
  },
  list: {
    before: ["RPUSH K popped x y"],
    first: ["LPOP K", "RPUSH K r1", "LPUSH K l1", "LINSERT K AFTER x between"],
    second: ["LPOP K", "LSET K -1 Y", "RPUSH K r2", "LPUSH K l2"],
    after: { "LRANGE K 0 -1": ["l2", "l1", "x", "between", "Y", "r1", "r2"] },
  },
  "emptied list": {
    before: ["RPUSH K x y"],
    first: ["RPUSH K unseen"],
    second: ["LTRIM K 1 -1", "RPOP K"],
    after: { "LRANGE K 0 -1": ["unseen"] },
  },
  stream: {
    before: ["XGROUP CREATE K group 0 MKSTREAM"],
    first: ["XADD K * n 1"],
    second: ["XADD K * n 2", "XREADGROUP GROUP group reader STREAMS K >"],
    after: { "XRANGE K - +": [entry("1"), entry("2")] },
  },
  counter: {
    before: ["SET K 100"],
    first: ["INCR K", "INCRBY K 10"],
    second: ["DECRBY K 5"],
    after: { "GET K": "106" },
  },
  "float counter": {
    first: ["INCRBYFLOAT K 0.5"],
    second: ["INCRBYFLOAT K 2"],
    after: { "GET K": "2.5" },
  },
  "hash counters": {
    first: ["HINCRBY K n 1", "HINCRBYFLOAT K f 0.25"],
    second: ["HINCRBY K n 2", "HINCRBYFLOAT K f 0.5"],
    after: { "HMGET K n f": ["3", "0.75"] },
  },
  score: {
    before: ["ZADD K 10 ada"],
    first: ["ZINCRBY K 1 ada"],
    second: ["ZINCRBY K 2 ada"],
    after: { "ZSCORE K ada": "13" },
  },
  HyperLogLog: { first: ["PFADD K a b"], second: ["PFADD K b c"], after: { "PFCOUNT K": 3 } },
  "DEL before an add": {
    before: ["SADD K old"],
    first: ["DEL K"],
    second: ["SADD K later"],
    after: { "SMEMBERS K": ["later"] },
  },
  "DEL after an add": { first: ["SADD K earlier"], second: ["DEL K"], after: { "EXISTS K": 0 } },
  "two types": { first: ["HSET K a 1"], second: ["RPUSH K b"], after: { "LRANGE K 0 -1": ["b"] } },
  expiry: {
    before: ["SADD K old"],
    first: [`PEXPIREAT K ${FAR}`],
    second: ["SADD K later"],
    after: { "PEXPIRETIME K": FAR, "SCARD K": 2 },
  },
  transaction: {
    first: ["MULTI", "RPUSH K a", "RPUSH K b", "EXEC"],
    second: ["MULTI", "RPUSH K c", "EXEC"],
    after: { "LRANGE K 0 -1": ["a", "b", "c"] },
  },
};

async function ask(
  member: ClusterMember,
  key: string,
  lines: readonly string[],
): Promise<unknown[]> {
  const commands = lines.map((line) => line.split(" ").map((word) => (word === "K" ? key : word)));
  const replies = await member.send(...commands);
  expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
  return replies.map(decodeReply);
}

async function write(member: ClusterMember, round: string, phase: "before" | "first" | "second") {
  for (const [name, merge] of Object.entries(MERGES)) {
    if (merge[phase] !== undefined) await ask(member, `${round}: ${name}`, merge[phase]);
  }
  // Stamps count whole milliseconds, and the next phase must have later ones.
  await sleep(5);
}

async function expectMerged(member: ClusterMember, round: string): Promise<void> {
  for (const [name, { after }] of Object.entries(MERGES)) {
    const key = `${round}: ${name}`;
    expect(await ask(member, key, Object.keys(after)), key).toEqual(Object.values(after));
  }
}

it("merges every type after a partition, also if a member is killed or paused during it", async () => {
  const ring = await PartitionedCluster.start(
    places(3),
    ["--link-timeout-ms", "1000"],
    undefined,
    [2],
  );
  const { cluster } = ring;
  const [isolated, other, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  const rounds = breadth(["killed", "paused"], ["partition", "killed", "paused"]);
  for (const [i, round] of rounds.entries()) {
    await write(other, round, "before");
    await cluster.equal();
    await ring.partition([0]);
    await write(isolated, round, "first");
    if (round === "paused") third.pause();
    await write(other, round, "second");
    if (round === "killed") {
      await third.kill();
      await third.start();
    }
    if (round === "paused") third.goOn();
    await ring.heal();
    await cluster.equal();
    for (const member of cluster.members) {
      for (const earlier of rounds.slice(0, i + 1)) await expectMerged(member, earlier);
    }
  }
  // The first entry reached the group after the group had moved past its ID.
  for (const round of rounds) {
    const key = `${round}: stream`;
    const [delivered] = await ask(third, key, ["XREADGROUP GROUP group late STREAMS K >"]);
    expect(delivered).toEqual([[key, [entry("1")]]]);
  }
});
