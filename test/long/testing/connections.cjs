// Creates connections in every way that the clients offer. None may reach the decoy server.
const assert = require("node:assert/strict");
const { connectionsDuring } = require("./decoy.cjs");

async function write(client) {
  await client.set("k", "v");
  assert.equal(await client.get("k"), "v");
}

async function connectAndWrite(client) {
  await client.connect();
  await write(client);
  return client;
}

module.exports = ({ it, ioredis: { Redis, Cluster }, nodeRedis }) => {
  const { createClient, createClientPool, createCluster, createSentinel } = nodeRedis;
  const staysInMemory = (what, use) =>
    it(`opens no socket for ${what}`, async () => assert.equal(await connectionsDuring(use), 0));

  staysInMemory("ioredis clients and their copies", async (address, url) => {
    const redis = Redis.createClient(url);
    await write(redis);
    await write(redis.duplicate({ ...address, tls: {}, Connector: undefined }));
    await write(new Redis({ sentinels: [address], name: "main" }).duplicate({ role: "slave" }));
    (await redis.monitor()).disconnect();
    redis.disconnect(true);
    await write(redis);
  });

  staysInMemory("an ioredis Cluster, its nodes and its copies", async (address, url) => {
    const cluster = new Redis.Cluster([url]);
    await write(cluster.duplicate([address], { redisOptions: { tls: {} } }));
    await write(cluster.nodes()[0].duplicate(address));
    await new Cluster([address]).subscribe("news");
  });

  staysInMemory("copies of a node-redis client", async (socket, url) => {
    const client = createClient({ url });
    for (const overrides of [{ url }, { socket: { ...socket } }, { socket: undefined }]) {
      await connectAndWrite(client.duplicate(overrides).duplicate(overrides));
    }
    await connectAndWrite(createClient({ socket }).duplicate({ socket: { ...socket, tls: true } }));
  });

  staysInMemory("a node-redis cluster, its nodes and its copies", async (socket, url) => {
    const cluster = await connectAndWrite(createCluster({ rootNodes: [{ url }] }));
    await cluster.subscribe("news", () => {});
    await connectAndWrite(
      cluster.duplicate({ rootNodes: [{ socket }] }).duplicate({ defaults: {} }),
    );
    await connectAndWrite((await cluster.nodeClient(cluster.masters[0])).duplicate({ socket }));
  });

  const isVersion4 = nodeRedis.RESP_TYPES === undefined;
  if (isVersion4) {
    staysInMemory("the isolation pool of node-redis", async (socket) => {
      const client = await connectAndWrite(createClient({ socket }));
      await client.executeIsolated((each) => connectAndWrite(each.duplicate({ socket })));
    });
    return;
  }

  staysInMemory("node-redis pools and views", async (socket) => {
    const client = createClient({ socket });
    await connectAndWrite(client.withTypeMapping({}).duplicate({ socket }));
    for (const pool of [createClientPool({ socket }), client.createPool()]) {
      await connectAndWrite(pool);
      await pool.execute((each) => connectAndWrite(each.duplicate({ socket })));
      await pool.close();
    }
  });

  staysInMemory("a node-redis Sentinel client and its copies", async (address) => {
    const name = "shared";
    const sentinel = await connectAndWrite(createSentinel({ name, sentinelRootNodes: [address] }));
    await sentinel.subscribe("news", () => {});
    assert.equal(await new Redis({ name, sentinels: [address] }).publish("news", "hello"), 1);
    await connectAndWrite(sentinel.duplicate({ nodeClientOptions: {}, sentinelClientOptions: {} }));
  });

  staysInMemory("the classes of node-redis", async (socket) => {
    const { RedisClient, RedisClientPool, RedisCluster, RedisSentinel } = nodeRedis;
    assert.ok(createClient({ socket }) instanceof RedisClient);
    await new RedisClient({ socket }).connect();
    await connectAndWrite(RedisClient.create({ socket }));
    await connectAndWrite(RedisClient.factory({})({ socket }));
    await (await connectAndWrite(RedisClientPool.create({ socket }))).close();
    await connectAndWrite(RedisCluster.create({ rootNodes: [{ socket }] }));
    await connectAndWrite(RedisSentinel.create({ name: "main", sentinelRootNodes: [socket] }));
  });
};
