// Tests members with a redis-server backend in a ring with Dynomite nodes.
import type { Redis } from "ioredis";
import { expect, it, type TestContext } from "vitest";
import { type ClusterMember, type Place, places } from "../helpers/cluster-harness.ts";
import type { RestartableServer } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import {
  becomeEqual,
  clientOf,
  type RedisRing,
  SIDE_DATABASE,
  startRing,
} from "../proxy-mode/redis-ring.ts";
import { DnodeClient, REQ_FORWARD, request } from "./dnode-client.ts";
import type { FakeCNode } from "./fake-c-node.ts";
import { argsOf, replacedByC } from "./mixed-ring.ts";

/** Two nodes of ours, and one of Dynomite as the third rack. */
async function twoAndOneOfC(
  context: TestContext,
  all: readonly Place[] = places(3),
): Promise<{
  ring: RedisRing;
  ours: readonly [ClusterMember, ClusterMember];
  c: FakeCNode;
  servers: readonly RestartableServer[];
}> {
  const ring = await startRing(context, "DC_QUORUM", all);
  const { ours, theirs } = await replacedByC(ring.cluster, 2);
  const [one, two] = ours;
  return { ring, ours: [one!, two!], c: theirs[0]!, servers: ring.servers.slice(0, 2) };
}

const SCRIPT = "redis.call('SET', KEYS[1], ARGV[1]) return redis.call('STRLEN', KEYS[1])";

it("nodes with backends send a Dynomite node every write, reply at a quorum, and keep the backends equal", async (context) => {
  const { ours, c, servers } = await twoAndOneOfC(context);
  const [one, two] = ours.map((member) => clientOf(member)) as [Redis, Redis];
  expect(await one.set("a", "1")).toBe("OK");
  expect(await two.incrby("a", 41)).toBe(42);
  expect(await one.sadd("s", "x", "y", "z")).toBe(3);
  // It keeps the members in another order than the servers may.
  c.sets.set("s", new Set(["z", "x", "y"]));
  await one.call("RINGLET", "CONSISTENCY", "DC_SAFE_QUORUM");
  expect((await one.smembers("s")).sort()).toEqual(["x", "y", "z"]);
  expect(await two.get("a")).toBe("42");
  expect(await one.mset("b", "x", "d", "y")).toBe("OK");
  expect(await two.del("b")).toBe(1);
  await expect(one.call("GETDEL", "a")).rejects.toThrow(
    /^ERR Dynomite: a Dynomite node holds a replica, and .*does not know 'getdel'; nothing was done/,
  );
  await expect(two.call("GEOPOS", "a", "b", "c")).rejects.toThrow(
    /does not know 'geopos' with this number of arguments/,
  );
  const contents = await becomeEqual(servers);
  expect(contents["stamp of a"]).toMatch(/^v /);
  expect(contents["stamp of b"]).toMatch(/^t /);
  await until(
    () => c.strings.get("a") === "42" && !c.strings.has("b") && c.strings.get("d") === "y",
    () => argsOf(c).join("\n"),
  );
  expect([c.refused, c.deaths]).toEqual([[], []]);
  expect(await ours[0].page("/ring")).toContain("catch-up: off");
});

it("runs a Dynomite node's requests on the backend in order, with stamps for keys and with scripts unchanged", async (context) => {
  const { ours, servers } = await twoAndOneOfC(context);
  const [server, other] = servers as [RestartableServer, RestartableServer];
  const peer = await DnodeClient.connect(ours[0].peerPort);
  const sent = [
    ["SET", "k", "1"],
    ["APPEND", "k", "2"],
    ["GET", "k"],
    ["RPUSH", "l", "a"],
    ["EVAL", SCRIPT, "1", "e", "four"],
    ["GET", "e"],
    ["FLUSHALL"],
    ["PUBLISH", "channel", "message"],
    ["CONFIG", "SET", "maxmemory", "1"],
    ["CONFIG", "GET", "maxmemory"],
  ];
  peer.write(sent.map((args, i) => request(i + 1, args)).join(""));
  expect(await peer.answers(sent.length)).toEqual([
    "+OK\r\n",
    ":2\r\n",
    "$2\r\n12\r\n",
    ":1\r\n",
    ":4\r\n",
    "$4\r\nfour\r\n",
    expect.stringMatching(/^-ERR unknown command 'FLUSHALL'/),
    expect.stringMatching(/^-ERR unknown command 'PUBLISH'/),
    expect.stringMatching(/^-ERR unknown command 'CONFIG'/),
    "*2\r\n$9\r\nmaxmemory\r\n$1\r\n0\r\n",
  ]);
  const behind = clientOf(server);
  expect(await behind.mget("k", "e")).toEqual(["12", "four"]);
  expect(await clientOf(server, SIDE_DATABASE).get("k")).toMatch(/^v /);
  // It asks every rack itself.
  expect(await clientOf(other).exists("k", "l", "e")).toBe(0);
  peer.destroy();
});

it("keeps writes that follow a script from a Dynomite node", async (context) => {
  const { members, servers } = await startRing(context, "DC_QUORUM");
  const [one, ...others] = members.map((member) => clientOf(member)) as [Redis, Redis, Redis];
  const peer = await DnodeClient.connect(members[1]!.peerPort);
  const keys = Array.from({ length: 20 }, (_, i) => `key${i}`);
  for (const [i, key] of keys.entries()) {
    await one.set(key, "first");
    peer.write(request(i + 1, ["EVAL", SCRIPT, "1", key, "script"]));
    expect(await peer.answers(1)).toEqual([":6\r\n"]);
  }
  for (const key of keys) expect(await one.set(key, "last")).toBe("OK");
  for (const client of [...others, one]) {
    expect(await client.mget(keys)).toEqual(keys.map(() => "last"));
  }
  await becomeEqual(servers);
  peer.destroy();
});

it("replicates a Dynomite node's forwarded writes and scripts to the other racks", async (context) => {
  const { ours, c, servers } = await twoAndOneOfC(context);
  const peer = await DnodeClient.connect(ours[0].peerPort);
  const script = ["EVAL", SCRIPT, "1", "e", "four"];
  peer.write(request(1, ["SET", "k", "v"], REQ_FORWARD) + request(2, script, REQ_FORWARD));
  expect(await peer.answers(2)).toEqual(["+OK\r\n", ":4\r\n"]);
  const other = clientOf(servers[1]!);
  await until(
    async () => String(await other.mget("k", "e")) === "v,four" && argsOf(c).length === 2,
    () => `it was not given on; the Dynomite node has got ${argsOf(c)}`,
  );
  // Commands on different keys have no order.
  expect(argsOf(c).sort()).toEqual([script.join(" "), "SET k v"]);
  peer.destroy();
});

it("runs client scripts on a Dynomite node, and lists the keys that only that node holds", async (context) => {
  // One rack: each node has a part of the keys.
  const { ours, c } = await twoAndOneOfC(context, places(1, 3));
  const [one, two] = ours.map((member) => clientOf(member)) as [Redis, Redis];
  const keys = Array.from({ length: 40 }, (_, i) => `key:${i}`);
  for (const key of keys) expect(await one.set(key, "v")).toBe("OK");
  expect(c.strings.size).toBeGreaterThan(0);
  expect(c.strings.size).toBeLessThan(keys.length);
  expect((await two.keys("*")).sort()).toEqual([...keys].sort());
  expect(await one.dbsize()).toBe(keys.length);
  const [theirs] = c.strings.keys();
  expect(await two.eval(SCRIPT, 1, theirs!, "four")).toBe(1);
  expect(argsOf(c)).toContain(`eval ${SCRIPT} 1 ${theirs} four`);
  await expect(two.call("GEORADIUS", theirs!, "1", "2", "3", "km", "WITHDIST")).rejects.toThrow(
    /cannot read the reply to 'georadius' with WITHCOORD, WITHDIST, WITHHASH; nothing was done/,
  );
  expect([c.refused, c.deaths]).toEqual([[], []]);
});

it("delays forwarded requests after a start until it can coordinate", async (context) => {
  const { ours, c, servers } = await twoAndOneOfC(context);
  const [one, two] = ours;
  await one.kill();
  await two.kill();
  await one.start();
  const peer = await DnodeClient.connect(one.peerPort);
  const sent = [
    ["SET", "k", "1"],
    ["INCR", "k"],
    ["DEL", "gone"],
  ];
  peer.write(sent.map((args, i) => request(i + 1, args, REQ_FORWARD)).join(""));
  // It has found nobody yet; with the Dynomite node it has a majority.
  expect(await peer.answers(sent.length)).toEqual(["+OK\r\n", ":2\r\n", ":0\r\n"]);
  expect(await clientOf(servers[0]!).get("k")).toBe("2");
  await until(
    () => argsOf(c).length === sent.length,
    () => argsOf(c).join("\n"),
  );
  expect(argsOf(c).filter((text) => text.includes("k"))).toEqual(["SET k 1", "INCR k"]);
  peer.destroy();
});

it("returns Dynomite's error to peers while the backend is down, and serves clients from other replicas", async (context) => {
  const { ours, c, servers } = await twoAndOneOfC(context);
  const [one] = ours;
  await servers[0]!.kill();
  const peer = await DnodeClient.connect(one.peerPort);
  peer.write(request(1, ["SET", "k", "v"]) + request(2, ["GET", "k"]));
  const refused = expect.stringMatching(/^-ERR Storage: Datastore refused connection/);
  expect(await peer.answers(2)).toEqual([refused, refused]);
  expect(await one.send(["SET", "k", "w"], ["GET", "k"])).toEqual(["+OK\r\n", "$1\r\nw\r\n"]);
  expect(c.strings.get("k")).toBe("w");
  peer.destroy();
});

it("repairs its backend with the values on which both Dynomite nodes agree", async (context) => {
  const ring = await startRing(context, "DC_QUORUM");
  const { theirs } = await replacedByC(ring.cluster, 1);
  const clients = ring.servers.map((server) => clientOf(server)) as [Redis, Redis, Redis];
  const [own, ...others] = clients;
  for (const [i, c] of theirs.entries()) {
    c.serverPort = ring.servers[i + 1]!.port;
  }
  await ring.members[0]!.send(["SET", "stamped", "older"]);
  await own.mset("changed", "older", "deleted", "x", "disputed", "mine", "same", "s");
  await own.rpush("list", "a");
  for (const [i, other] of others.entries()) {
    await other.mset("changed", "newer", "stamped", "newer", "disputed", String(i), "same", "s");
    await other.set("expires", "e", "EX", 1000);
    await other.rpush("list", "a", "b");
    await other.hset("added", "field", "value");
  }
  const held = async () => ({
    strings: await own.mget("changed", "stamped", "deleted", "disputed", "same", "expires"),
    list: await own.lrange("list", 0, -1),
    added: await own.hgetall("added"),
  });
  let now = "";
  const wanted = {
    strings: ["newer", "newer", null, "mine", "s", "e"],
    list: ["a", "b"],
    added: { field: "value" },
  };
  await until(
    async () => {
      now = JSON.stringify(await held());
      return now === JSON.stringify(wanted);
    },
    () => `${now}\n${ring.members[0]!.log}`,
  );
  expect(await own.ttl("expires")).toBeGreaterThan(900);
  const side = clientOf(ring.servers[0]!, SIDE_DATABASE);
  expect(await side.get("deleted")).toMatch(/^t /);
  expect(await side.get("changed")).toMatch(/^v \d{13} /);
});
