// Members join, leave and are replaced in a cluster with strict shards.
import { expect, it, onTestFinished } from "vitest";
import { type Cluster, ClusterMember, freePorts, places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import {
  asClusterClient,
  HIGH,
  LOW,
  slotsAt,
  startSharded,
  untilLeads,
} from "./sharded-cluster.ts";

const HOST = "127.0.0.1";

/** Returns a member that will join through `at`. It has no flags for strict databases. */
async function newMember(at: ClusterMember, ...flags: string[]): Promise<ClusterMember> {
  const [clients, peers, stats] = (await freePorts(3)) as [number, number, number];
  const member = new ClusterMember(clients, peers, {
    flags: [
      ...["--listen", `${HOST}:${clients}`, "--stats-listen", `${HOST}:${stats}`],
      ...["--dyn-listen", `${HOST}:${peers}`, "--join", `${HOST}:${at.peerPort}`, ...flags],
    ],
  });
  onTestFinished(async () => void (await member.kill()));
  return member;
}

const addressOf = ({ peerPort }: ClusterMember) => `${HOST}:${peerPort}`;

/** Sends RINGLET MEMBER, and repeats it while the members clean up after the last change. */
async function manage(at: ClusterMember, ...words: string[]): Promise<string> {
  let reply = "";
  await until(async () => {
    [reply = ""] = await at.send(["RINGLET", "MEMBER", ...words]);
    return !reply.includes("RING_BUSY");
  });
  return reply;
}

const untilQuiet = (at: ClusterMember) =>
  until(
    async () => (await manage(at, "STATUS")).includes("no change"),
    () => `a change does not end:\n${at.log}`,
  );

async function expectVoters(at: ClusterMember, count: number): Promise<void> {
  const status = async () => (await at.send(["RINGLET", "GROUP", "STATUS", "strict"]))[0]!;
  await expect.poll(async () => (await status()).match(/: votes/g)?.length).toBe(count);
}

async function expectShards(at: ClusterMember, ...shards: ClusterMember[][]): Promise<void> {
  await expect
    .poll(async () => (await slotsAt(at)).map(({ ports }) => ports.toSorted()))
    .toEqual(shards.map((members) => members.map(({ port }) => port).sort()));
}

async function fill({ members }: Cluster, low: number, high: number): Promise<void> {
  expect(await asClusterClient(members[low]!, ["SET", LOW, "low"])).toEqual(["+OK\r\n"]);
  expect(await asClusterClient(members[high]!, ["SET", HIGH, "high"])).toEqual(["+OK\r\n"]);
}

it("a spare member succeeds a leaving member, and a new member replaces a lost one", async () => {
  const cluster = await startSharded();
  const [a0, a1, b0, b1, c0, c1] = cluster.members as ClusterMember[] &
    Record<0 | 1 | 2 | 3 | 4 | 5, ClusterMember>;
  await fill(cluster, 0, 3);
  expect(await manage(c0, "LEAVE", addressOf(a0))).toContain(
    "is a member of shard 0, and rack r1 has no spare member",
  );
  const other = await newMember(c0, "--strict-shards", "no");
  await expect(other.start()).rejects.toThrow(/--strict-shards is false on the new node/);

  const spare = await newMember(c0, "--rack", "r1");
  await spare.start();
  await spare.ready();
  await untilQuiet(c0);
  expect((await spare.send(["INFO", "cluster"]))[0]).toContain("strict_shard:spare");
  await expectShards(spare, [a0, b0, c0], [a1, b1, c1]);
  expect((await asClusterClient(spare, ["GET", LOW]))[0]).toContain(`${HOST}:${a0.port}`);

  expect(await manage(c0, "LEAVE", addressOf(a0))).toContain("leaves rack r1");
  await untilQuiet(c0);
  await untilLeads(spare);
  await expectVoters(spare, 3);
  expect(await asClusterClient(spare, ["GET", LOW])).toEqual(["$3\r\nlow\r\n"]);

  await b1.kill();
  const heir = await newMember(c0);
  await until(async () => (await slotsAt(c0))[1]!.ports.length === 2);
  expect(await manage(c0, "REPLACE", addressOf(b1), addressOf(heir))).toContain("takes the place");
  await heir.start();
  await untilQuiet(c0);
  await untilLeads(heir);
  await expectVoters(heir, 3);
  await expectShards(c1, [spare, b0, c0], [a1, heir, c1]);
  expect(await asClusterClient(heir, ["GET", HIGH])).toEqual(["$4\r\nhigh\r\n"]);
}, 120_000);

it("the only member of a shard is replaced, and a new rack gives each shard a replica", async () => {
  const cluster = await startSharded({ places: places(1, 2) });
  const [low, old] = cluster.members as [ClusterMember, ClusterMember];
  await fill(cluster, 0, 1);
  const high = await newMember(low);
  expect(await manage(low, "REPLACE", addressOf(old), addressOf(high))).toContain("takes the");
  await high.start();
  await untilQuiet(low);
  await untilLeads(high);
  expect(await asClusterClient(high, ["GET", HIGH])).toEqual(["$4\r\nhigh\r\n"]);

  const added: ClusterMember[] = [];
  for (const key of [LOW, HIGH]) {
    const member = await newMember(low, "--rack", "r2");
    added.push(member);
    await member.start();
    await member.ready();
    await untilQuiet(low);
    expect((await member.send(["READONLY"], ["EXISTS", key]))[1]).toBe(":1\r\n");
  }
  await expectShards(low, [low, added[0]!], [high, added[1]!]);
}, 120_000);
