// A session store extends the expiry on every request. In three datacenters, that must not undo the
// logout or the save that another datacenter has handled.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import type { ClusterMember } from "../helpers/cluster-harness.ts";
import { PartitionedCluster } from "./partitions.ts";

/** The initial write, a write in one datacenter, a later touch in the others, a read and its reply. */
type Race = readonly [before: string, write: string, touch: string, read: string, reply: unknown];

const SCRIPT = "return(redis.call('EXPIRE',KEYS[1],600))";
const LONG = "x".repeat(1_500_000);
const FIELDS = Array.from({ length: 3000 }, (_, i) => `f${i} ${i}`).join(" ");

const RACES: readonly Race[] = [
  ["SET K old EX 600", "DEL K", "EXPIRE K 600", "GET K", null],
  ["SET K old EX 600", "SET K new EX 600", "EXPIRE K 600", "GET K", "new"],
  ["SET K old EX 600", "DEL K", "MULTI; GETEX K PERSIST; EXEC", "GET K", null],
  ["SET K old", "SET K new", `EVAL ${SCRIPT} 1 K`, "GET K", "new"],
  [`SET K ${LONG}`, "APPEND K y", "EXPIRE K 600", "GET K", `${LONG}y`],
  ["HSET K a old b old", "HDEL K a", "HEXPIRE K 600 FIELDS 2 a b", "HGETALL K", ["b", "old"]],
  ["HSETEX K EX 600 FIELDS 1 a old", "HSET K a new", "HPERSIST K FIELDS 1 a", "HGET K a", "new"],
  ["HSET K a old", "DEL K", "HGETEX K EX 600 FIELDS 1 a", "EXISTS K", 0],
  ["JSON.SET K $ 1", "JSON.SET K $ 2", "EXPIRE K 600", "JSON.GET K", "2"],
  ["JSON.SET K $ 1", "JSON.DEL K", "EXPIRE K 600", "EXISTS K", 0],
  ["SADD K old", "SET K new", "EXPIRE K 600", "GET K", "new"],
  [`HSET K ${FIELDS}`, "SET K new", "HEXPIRE K 600 FIELDS 1 f1", "GET K", "new"],
  ["SET K old", `DEL K; HSET K ${FIELDS}`, "EXPIRE K 600", "HLEN K", 3000],
];

/** Runs one column of every race at each level, and returns the last reply of each race. */
async function run(member: ClusterMember, column: 0 | 1 | 2 | 3): Promise<unknown[]> {
  const last: unknown[] = [];
  for (const level of ["DC_ONE", "DC_QUORUM"]) {
    for (const [i, race] of RACES.entries()) {
      const wordsOf = (line: string) =>
        line.split(" ").map((word) => (word === "K" ? `${level}:${i}` : word));
      const commands = race[column].split("; ").map(wordsOf);
      const replies = await member.send(["RINGLET", "CONSISTENCY", level], ...commands);
      expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
      last.push(decodeReply(replies.at(-1)!));
    }
  }
  return last;
}

it("keeps deletions and writes that race with expiry commands during a cut, also after a restart", async () => {
  const data = mkdtempSync(join(tmpdir(), "ringlet-expiry-"));
  onTestFinished(() => rmSync(data, { recursive: true, force: true, maxRetries: 5 }));
  const places = [1, 2, 3].map((n) => ({ datacenter: `dc${n}`, rack: `r${n}`, tokens: "0" }));
  const flagsOf = (i: number) => ["--data", join(data, String(i))];
  const ring = await PartitionedCluster.start(places, ["--link-timeout-ms", "2000"], flagsOf, []);
  const { cluster } = ring;
  const [writer, toucher, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  const expected = [...RACES, ...RACES].map((race) => race[4]);
  await run(writer, 0);
  await cluster.equal();
  await ring.partition([0]);
  await run(writer, 1);
  // Stamps count whole milliseconds, and the touches must have later ones.
  await sleep(5);
  await run(toucher, 2);
  await run(third, 2);
  await ring.heal();
  await cluster.equal();
  for (const member of cluster.members) expect(await run(member, 3)).toEqual(expected);
  await Promise.all(cluster.members.map((member) => member.stop()));
  await Promise.all(cluster.members.map((member) => member.start()));
  await cluster.ready();
  for (const member of cluster.members) expect(await run(member, 3)).toEqual(expected);
});

it("sends a change of expiry to another datacenter without the value", async () => {
  const places = [1, 2].map((n) => ({ datacenter: `dc${n}`, rack: `r${n}`, tokens: "0" }));
  const { cluster } = await PartitionedCluster.start(places, [], undefined, []);
  const [near, far] = cluster.members as [ClusterMember, ClusterMember];
  const sentBytes = async () =>
    Number(
      /^ringlet_link_bytes\w*\{.*direction="out".*\} (\d+)/m.exec(await near.page("/metrics"))![1],
    );
  await cluster.ready();
  await near.send(["RPUSH", "list", "a"]);
  await near.send(["SET", "k", LONG]);
  await cluster.equal();
  const before = await sentBytes();
  await near.send(["EXPIREAT", "k", "4000000000"]);
  await cluster.equal();
  expect((await far.send(["EXPIRETIME", "k"])).map(decodeReply)).toEqual([4_000_000_000]);
  expect((await sentBytes()) - before).toBeLessThan(LONG.length / 10);
});
