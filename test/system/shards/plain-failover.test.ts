// Plain clients of two strict shards, while members of the other shard stop or are killed.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { edgeNodeMaker } from "../../../src/runtime/web/create-node.ts";
import { unfriendlyBytes } from "../../unfriendly-data.ts";
import { type Issuer, issuerOf } from "../../unit/server/tickets/issuer.ts";
import { type Cluster, type ClusterMember, freePorts } from "../helpers/cluster-harness.ts";
import { CuttableProxy } from "../helpers/proxy.ts";
import { until } from "../helpers/until.ts";
import { connect, error, isBlocked } from "./plain-client.ts";
import { HIGH, LOW, leaderOf, restorePreferredLeader, startSharded } from "./sharded-cluster.ts";

const OK = "+OK\r\n";
/** The index of the only member that requires tickets. */
const WITH_TICKETS = 4;

let cluster: Cluster;
/** A member of the shard that does not own HIGH. */
let entry: ClusterMember;
let issuer: Issuer;
let webPorts: number[];
const directory = mkdtempSync(join(tmpdir(), "ringlet-shards-"));
beforeAll(async () => {
  issuer = await issuerOf("EdDSA");
  const keys = join(directory, "keys.json");
  writeFileSync(keys, JSON.stringify(issuer.jwk));
  webPorts = await freePorts(6);
  cluster = await startSharded({
    keep: true,
    flags: ["--request-timeout-ms", "3000"],
    flagsOf: (index) => [
      ...["--web-listen", `127.0.0.1:${webPorts[index]}`],
      ...(index === WITH_TICKETS ? ["--ticket-keys", keys] : []),
    ],
  });
  entry = cluster.members[0]!;
});
afterAll(async () => {
  await cluster.stop();
  rmSync(directory, { recursive: true });
});
beforeEach(async () => {
  for (const member of cluster.members) if (!member.runs) await member.start();
  await cluster.ready();
});

const VALUE = unfriendlyBytes("value", 20_000).toString("latin1");

/** Sends pipelines of INCR and GET until `stop` is called, which resolves to the replies. */
async function startLoad(key: string) {
  const [writer, reader] = [await connect(entry), await connect(entry)];
  const replies = { writes: [] as string[], reads: [] as string[] };
  let isOver = false;
  await writer.send(["SET", `${key}:value`, VALUE]);
  const [incr, get] = [`INCR ${key}`, `GET ${key}`];
  const write = async () => {
    while (!isOver) replies.writes.push(...(await writer.send(incr, incr, incr, incr)));
  };
  const read = async () => {
    while (!isOver) {
      const [value, ...counts] = await reader.send(`${get}:value`, get, get, get);
      const isIntact = value === `$${VALUE.length}\r\n${VALUE}\r\n`;
      replies.reads.push(isIntact ? OK : `-WRONG ${value!.slice(0, 200)}`, ...counts);
    }
  };
  const running = [write(), read()];
  const progress = async () => {
    const { length } = replies.writes;
    await until(() => replies.writes.length > length + 40);
  };
  await progress();
  return async () => {
    await progress();
    isOver = true;
    await Promise.all(running);
    return { ...replies, count: Number(await reader.ask(`GET ${key}`)) };
  };
}

const failed = (replies: readonly string[]) => replies.filter((reply) => reply.startsWith("-"));

it("a shutdown of the leader fails no command, and blocked clients go on waiting", async () => {
  const blocked = await connect(entry);
  blocked.begin(`BLPOP ${HIGH}jobs 0`);
  await isBlocked(entry, 1);
  const stop = await startLoad(`${HIGH}stopped`);
  await (await leaderOf(cluster, HIGH)).stop();
  const { writes, reads, count } = await stop();
  expect(failed([...writes, ...reads])).toEqual([]);
  expect(count).toBe(writes.length);
  await entry.send(["RPUSH", `${HIGH}jobs`, "job"]);
  expect(await blocked.next()).toEqual([`${HIGH}jobs`, "job"]);
});

/** Returns the Raft term of a member that leads its shard, and undefined for a follower. */
async function termAsLeader(member: ClusterMember): Promise<string | undefined> {
  if (!(await member.send(["ROLE"]))[0]!.includes("master")) return undefined;
  return /^ringlet_strict_term\S* (\d+)$/m.exec(await member.page("/metrics"))![1];
}

/**
 * Returns the leader of HIGH, two clients that are blocked there, and one that tracks a key there.
 * Starts again if the leader changes meanwhile, because the clients could then be waiting at another
 * member, and killing the leader would not affect them.
 */
async function clientsAtLeader(stream: string) {
  for (;;) {
    const leader = await leaderOf(cluster, HIGH);
    const term = await termAsLeader(leader);
    const clients = await Promise.all([connect(entry), connect(entry), connect(entry)]);
    const [popper, reader, cache] = clients;
    await cache.send("HELLO 3", "CLIENT TRACKING ON", `GET ${HIGH}cached`);
    popper.begin(`BLPOP ${HIGH}none 0`);
    reader.begin(`XREAD BLOCK 0 STREAMS ${stream} $`);
    await isBlocked(entry, 2);
    if (term !== undefined && term === (await termAsLeader(leader))) {
      return { leader, popper, reader, cache };
    }
    for (const { raw } of clients) raw.close();
    await isBlocked(entry, 0);
  }
}

it("after a kill of the leader, reads succeed and no write has run twice", async () => {
  const stream = `${HIGH}stream`;
  await restorePreferredLeader(cluster);
  const stop = await startLoad(`${HIGH}killed`);
  const { leader, popper, reader, cache } = await clientsAtLeader(stream);
  await leader.kill();
  expect(await entry.send(["XADD", stream, "1-1", "field", "value"])).toEqual(["$3\r\n1-1\r\n"]);
  const { writes, reads, count } = await stop();
  const unknown = failed(writes);
  expect(unknown).toEqual(unknown.map(() => error("UNKNOWN")));
  expect(failed(reads)).toEqual([]);
  expect(count).toBeGreaterThanOrEqual(writes.length - unknown.length);
  expect(count).toBeLessThanOrEqual(writes.length);
  expect(await popper.raw.receive(1)).toEqual([error("UNKNOWN")]);
  expect(await reader.next()).toEqual([[stream, [["1-1", ["field", "value"]]]]]);
  expect(await cache.next()).toEqual(["invalidate", null]);
});

it("the permissions of a user hold in other shards, also inside scripts", async () => {
  const admin = await connect(cluster.members[2]!);
  expect(await admin.ask("ACL SETUSER limited on >secret ~{a}own* +@all")).toBe("OK");
  const client = await connect(entry);
  await until(async () => (await client.send("AUTH limited secret"))[0] === OK);
  const script = ["EVAL", "return redis.call('set', ARGV[1], 1)", 1, "{a}own"];
  expect(
    await client.send(
      ...[
        "SET {a}own 1",
        "SET {a}other 1",
        "MGET {a}own b",
        [...script, "{a}own2"],
        [...script, "{a}other"],
      ],
      ...["MULTI", [...script, "{a}other"], "EXEC"],
    ),
  ).toEqual([
    ...[OK, error("NOPERM"), error("NOPERM"), OK, error("(ERR|NOPERM)")],
    ...[OK, "+QUEUED\r\n", expect.stringMatching(/^\*1\r\n-/)],
  ]);
  expect(await admin.ask("EXISTS {a}other")).toBe(0);
});

async function edgeAt(port: number, password?: string) {
  const edge = await edgeNodeMaker(loadCodec)({
    role: "edge",
    connect: [`ws://127.0.0.1:${port}`],
    password,
    WebSocket: WebSocket as unknown as typeof globalThis.WebSocket,
  });
  onTestFinished(() => edge.close());
  return edge;
}

it("a ticket on a WebSocket limits the keys in all shards", async () => {
  const keys = [`${LOW}room*`, `${HIGH}room*`];
  const claims = { exp: Date.now() / 1000 + 600, ringlet: { read: keys, write: keys } };
  const edge = await edgeAt(webPorts[WITH_TICKETS]!, await issuer.sign(claims));
  for (const tag of [LOW, HIGH]) {
    expect(await edge.execute(["RPUSH", `${tag}room-list`, "x"])).toBe(1);
    expect(await edge.execute(["BLPOP", `${tag}room-list`, "0"])).toHaveLength(2);
    expect(await edge.execute(["INCR", `${tag}room-count`])).toBe(1);
    await expect(edge.execute(["INCR", `${tag}roof`])).rejects.toThrow(/NOPERM/);
    await expect(edge.execute(["DEL", `${LOW}room-count`, `${tag}roof`])).rejects.toThrow(/NOPERM/);
  }
  await expect(edge.execute(["KEYS", "*"])).rejects.toThrow(/NOPERM/);
  expect(await edge.execute(["KEYS", `${HIGH}room-*`])).toHaveLength(1);
  expect(await edge.execute(["DEL", `${LOW}room-count`, `${HIGH}room-count`])).toBe(2);
});

it("the writes of a WebSocket run once if its connection and a leader are lost", async () => {
  await restorePreferredLeader(cluster);
  const proxy = await CuttableProxy.start(webPorts[0]!);
  const edge = await edgeAt(proxy.port);
  const keys = [`${LOW}room`, `${HIGH}room`];
  const increment = (rounds: number) =>
    Promise.all(
      Array.from({ length: 2 * rounds }, (_, at) => edge.execute(["INCR", keys[at % 2]!])),
    );
  const counts = await increment(1);
  proxy.pass("requests");
  const unanswered = increment(20);
  await until(async () => (await entry.send(["GET", keys[1]!]))[0]!.includes("21"));
  proxy.leadTo(webPorts[2]!);
  proxy.cut();
  counts.push(...(await unanswered));
  const leader = await leaderOf(cluster, HIGH);
  const interrupted = increment(100);
  await leader.kill();
  counts.push(...(await interrupted));
  expect(counts).toEqual(counts.map((_, at) => 1 + (at >> 1)));
});

it("a numbered blocking command needs only the shard of its key", async () => {
  const [first, second] = [await connect(cluster.members[1]!), await connect(cluster.members[5]!)];
  const series: string = await first.ask("RINGLET RESUME");
  await second.send(["RINGLET", "RESUME", series], `RPUSH ${HIGH}once 1 2`);
  const paused = [0, 2, 4].map((index) => cluster.members[index]!);
  for (const member of paused) member.pause();
  try {
    const pop = `RINGLET ONCE 1 BLPOP ${HIGH}once 0`;
    expect(await first.ask(pop)).toEqual([`${HIGH}once`, "1"]);
    expect(await second.send(pop)).toEqual([error("UNKNOWN the command was sent before")]);
  } finally {
    for (const member of paused) member.goOn();
  }
  expect(
    await first.send(
      "RINGLET ONCE 2 BLPOP a b 0",
      "RINGLET ONCE 3 BLPOP",
      "RINGLET ONCE 4 BLMPOP 0 x a LEFT",
    ),
  ).toEqual([error("CROSSSLOT"), error("ERR wrong number"), error("ERR numkeys")]);
});

it("while a shard is down, commands on all shards fail and the other shard serves", async () => {
  await Promise.all([1, 3, 5].map((index) => cluster.members[index]!.kill()));
  await until(
    async () => (await entry.send(["CLUSTER", "NODES"]))[0]!.split("disconnected").length === 4,
  );
  const send = async (command: string) =>
    (await (await connect(entry)).send("SELECT 0", command))[1];
  const commands = [
    "SET b 1",
    "GET a",
    "DBSIZE",
    "KEYS *",
    "MGET a b",
    "DEL a {b}x",
    "SCRIPT FLUSH",
  ];
  const [info, ...replies] = await Promise.all(["INFO keyspace", ...commands].map(send));
  expect(info).toContain("shards_not_counted:1");
  expect(replies).toEqual([
    OK,
    ...Array(4).fill(error("CLUSTERDOWN no member of shard 1")),
    ...Array(2).fill(error("UNKNOWN")),
  ]);
});
