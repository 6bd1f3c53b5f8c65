// Runs Durable Objects in workerd as members of rings with Node.js members.
import { afterAll, beforeEach, describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import { SILENT } from "../../src/base/logger.ts";
import { clusterHealth } from "../../src/health/status.ts";
import { createNode } from "../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../src/runtime/node/node-options.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { CLUSTER, ProbedWorker } from "./package/probed.ts";
import { restoreFixture } from "./package/stored-fixtures.ts";

const { secret } = CLUSTER;
const worker = new ProbedWorker();
afterAll(() => worker.close());

/** The peer address of the Node.js member. */
let at: string;
beforeEach(async () => {
  at = `127.0.0.1:${await freePorts(1)}`;
  onTestFailed(() => console.error(worker.output));
});

const own = () => `127.0.0.1:${worker.port}`;

async function startServer(options: CreateNodeOptions = { peers: at, replicas: 3 }) {
  const node = await createNode({
    listen: false,
    data: false,
    strict: false,
    log: { ...SILENT },
    peerTransport: "websocket",
    cluster: { listen: at, secret },
    ...options,
  });
  onTestFinished(() => node.close());
  return node;
}

function member(name: string, cluster: object, options = {}) {
  const all = { ...options, cluster: { advertise: own(), secret, ...cluster } };
  const object = worker.object(`member-${name}`, all);
  const crash = async () => void (await object.run({ crash: true }));
  onTestFinished(crash);
  return { crash, ask: async (...command: string[]) => (await object.send([command]))[0]! };
}

it("an object of 0.5.0 that has founded its own ring keeps its data, and reports the conflict", async (context) => {
  const server = await startServer();
  const ways = ["join", "peers"];
  const objects = ways.map((way) => member(way, { ...CLUSTER, [way]: at }));
  restoreFixture("fb668d00", "founders", worker.storage);

  await worker.start(context);
  for (const [index, way] of ways.entries()) {
    const withoutTokens = member(way, { advertise: CLUSTER.advertise, [way]: at });
    expect(await withoutTokens.ask("PING")).toMatch(/nothing was changed.*cluster\.tokens/);
    const { ask } = objects[index]!;
    await expect.poll(() => ask("GET", "key")).toBe("old");
    await expect.poll(() => worker.output).toContain(`not joined the members in cluster.${way}`);
    expect(clusterHealth(JSON.parse(await ask("RINGLET", "DESCRIBE")))).toEqual([
      "Degraded",
      expect.stringContaining("founded its own ring"),
    ]);
  }
  expect(server.members()).toHaveLength(1);
});

describe("an object", () => {
  beforeEach(async (context) => {
    if (worker.pid === undefined) await worker.start(context);
  });

  it("joins with the cluster's name and settings, and restarts from its stored membership and votes", async () => {
    const options = { peers: at, replicas: 3, clusterName: "shop", password: "pass" };
    const server = await startServer(options);
    await server.ready();
    await server.set("server", "1");
    const { ask, crash } = member("joins", { join: at, tokens: "0" }, { ticketKeys: secret });
    await expect.poll(() => ask("GET", "server")).toBe("1");
    await server.execute(["RINGLET", "MEMBER", "WAIT"]);
    await expect.poll(() => ask("SET", "object", "2")).toBe("OK");
    expect(await server.get("object", { as: "text" })).toBe("2");
    await expect.poll(() => worker.output).toContain("cluster.tokens has no effect");

    const described = async () => JSON.parse(await ask("RINGLET", "DESCRIBE"));
    // A new member has the fault "returning" until it has fetched the votes.
    const tolerance = { faults: [], availability: { members: 0 } };
    await expect.poll(described).toMatchObject({ tolerance });
    await server.close();
    await crash();
    await expect.poll(described).toMatchObject({
      cluster: "shop",
      members: [{ state: "down" }, {}],
      tolerance: {
        faults: [{ kind: "absent" }],
        data: { limitedBy: expect.stringContaining("acknowledged by 2") },
      },
    });
  });

  it("founds a ring with peers, votes after a restart, and leaves", async () => {
    const peers = [at, own()];
    const { ask, crash } = member("founds", { peers, replicas: 1 });
    expect(JSON.parse(await ask("RINGLET", "DESCRIBE")).founding).toBe(true);
    await crash();
    const server = await startServer({ peers, replicas: 1 });
    await server.ready();
    const keys = [..."abcdefgh"];
    for (const key of keys) await expect.poll(() => ask("SET", key, key)).toBe("OK");

    await crash();
    // The request is refused until the object has reconnected, because a change needs both votes.
    const leave = () => ask("RINGLET", "MEMBER", "LEAVE", own());
    await expect.poll(leave).toMatch(/has left the cluster.*a new name/);
    await expect.poll(() => server.served.node.ring!.topology.members).toHaveLength(1);
    expect(await server.execute(["MGET", ...keys], { as: "text" })).toEqual(keys);
    await crash();
    expect(await ask("PING")).toContain("has left the cluster");
  });

  it("joins if its peers turn out to be a running ring", async () => {
    const { ask } = member("waits", { peers: [at, own()] });
    expect(JSON.parse(await ask("RINGLET", "DESCRIBE")).founding).toBe(true);
    const server = await startServer();
    await expect.poll(() => server.members()).toHaveLength(2);
    await expect.poll(() => ask("SET", "key", "value")).toBe("OK");
    expect(await server.get("key", { as: "text" })).toBe("value");
  });

  it("founds a ring with another object", async () => {
    const peers = [own(), `localhost:${worker.port}`];
    const objects = peers.map((advertise, index) => member(`pair${index}`, { peers, advertise }));
    await Promise.all(objects.map(({ ask }) => ask("PING")));
    await expect.poll(() => objects[0]!.ask("SET", "key", "value")).toBe("OK");
    await expect.poll(() => objects[1]!.ask("GET", "key")).toBe("value");
    const undeclared = await objects[0]!.ask(
      "EVAL",
      "return redis.call('GET', 'other')",
      "1",
      "key",
    );
    expect(undeclared).toContain("BullMQ or Bull, use nodeObject()");
  });

  it("with only ticket keys refuses a new member without authentication", async () => {
    const { ask } = member("tickets", { peers: [own()] }, { ticketKeys: secret });
    await expect.poll(() => ask("SET", "key", "value")).toBe("OK");
    const open = member("open", { join: own(), advertise: `localhost:${worker.port}` });
    expect(await open.ask("PING")).toContain("the cluster requires clients to authenticate");
  });

  it("is refused by a cluster with strict databases", async () => {
    const server = await startServer({ peers: at, strict: "1" });
    expect(await member("strict", { join: at }).ask("PING")).toContain("has strict databases");
    expect(server.members()).toHaveLength(1);
  });

  it("names options, and no flags, if it cannot start", async () => {
    await startServer({ peers: at, password: "pass" });
    for (const [cluster, message] of [
      [{}, /in peers, or .* in join, or set tokens/],
      [{ peers: at }, /cluster\.peers does not contain this object/],
      [{ peers: `ws://${at}` }, /cluster\.peers takes no URLs/],
      [{ join: at, secret: undefined }, /all members \(cluster\.secret\)$/],
      [{ join: at }, /with requirepass or ticketKeys$/],
    ] as const) {
      const reply = await member("wrong", cluster).ask("PING");
      expect(reply).toMatch(message);
      expect(reply).not.toMatch(/ --|RINGLET_|createNode/);
    }
  });

  it("receives the refusal of a server with the names of its own options", async () => {
    await startServer();
    expect(await member("tag", { join: at, hashTag: "[]" }).ask("PING")).toContain(
      "omit cluster.hashTag,",
    );
    expect(await member("far", { join: at, datacenter: "far" }).ask("PING")).toMatch(
      /also give cluster\.rack$/,
    );
  });

  it.for([
    ["advised", "CONFIG SET appendonly yes", "always stores its data"],
    ["advised", "CONFIG SET save 60", "always stores its data"],
    ["advised", "ACL SAVE", "whose changes the object stores"],
    ["advised", "FAILOVER", "memberObject()"],
    ["advised", "RINGLET SHARD SPLIT 0", "shardedClient()"],
    ["advised", "RINGLET SNAPSHOT SEND 127.0.0.1:1", "an .rdb file"],
    ["member-advised", "SWAPDB 0 1", "or nodeObject()"],
    ["member-advised", "EVAL return(redis.pcall('SWAPDB',0,1)) 0", "or nodeObject()"],
    ["member-advised", "RINGLET SHARD SPLIT 0", "shardedClient()"],
    ["member-advised", "CONFIG SET maxmemory-policy allkeys-lru", "the option cache: true"],
  ] as const)("the object %s answers %s without naming a flag", async ([name, command, advice]) => {
    const [reply] = await worker.object(name).send([command.split(" ")]);
    expect(reply).toContain(advice);
    expect(reply).not.toContain("--");
  });

  it("warns on the console about settings without effect", async () => {
    const object = worker.object("warns", { leaveOnStop: true });
    expect(await object.send([["CONFIG", "SET", "appendfsync", "no"]])).toEqual(["OK"]);
    await expect.poll(() => worker.output).toMatch(/leaveOnStop has no effect.*fsync has no/s);
  });
});
