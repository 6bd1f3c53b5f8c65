// The behaviour of ringlet/testing that must be the same in every runner. No client is closed, so
// a runner that exits also shows that clients hold no handle.
const assert = require("node:assert/strict");

/** Compares by value. Strict equality of prototypes would fail across a sandbox. */
const same = (actual, expected) => assert.equal(JSON.stringify(actual), JSON.stringify(expected));
const next = (emitter, event) =>
  new Promise((resolve) => emitter.once(event, (...values) => resolve(values)));

const DAY_MS = 86_400_000;

/** `timers` has fake(), fakeExceptImmediate(), advance(ms), runAll() and restore(). */
module.exports = ({ it, afterEach, timers, ioredis, nodeRedis }) => {
  const { Redis, Cluster, Command, ReplyError, reset } = ioredis;
  afterEach(() => {
    timers.restore();
    reset();
  });

  it("connects the first client while all timers are fake", async () => {
    timers.fake();
    const redis = new Redis({ enableAutoPipelining: true });
    await next(redis, "ready");
    assert.equal(await redis.get("of another file"), null);
    for (let i = 1; i <= 100; i++) assert.equal(await redis.incr("n"), i);
  });

  it("gives a new node the number of databases in RINGLET_DATABASES", async () => {
    await assert.rejects(new Redis(6390).swapdb(0, 16), /out of range/);
    process.env.RINGLET_DATABASES = "64";
    await new Redis(6391, { db: 21 }).set("k", "high").finally(() => {
      delete process.env.RINGLET_DATABASES;
    });
    assert.equal(await new Redis(6391).get("k"), null);
    assert.equal(await new Redis(6391, { db: 21 }).get("k"), "high");
  });

  it("shares data by address and database, in every form of the arguments", async () => {
    await new Redis().set("k", "default");
    await new Redis(6380, "cache", { db: 2 }).set("k", "other");
    assert.equal(await new Redis("redis://127.0.0.1:6379").get("k"), "default");
    assert.equal(await new Redis(undefined).duplicate().get("k"), "default");
    assert.equal(await new Redis("rediss://user:secret@CACHE:6380/2").get("k"), "other");
    assert.equal(await new Redis("redis://:secret@cache:6380", { db: 2 }).get("k"), "other");
    assert.equal(await new Redis(6380, "cache").get("k"), null);
    assert.equal(await new Redis("/run/redis.sock").get("k"), null);
    assert.equal(await new Redis({ sentinels: [{ host: "s" }], name: "main" }).get("k"), null);
    assert.equal(await new Redis().duplicate({ port: 6381 }).get("k"), null);
  });

  it("checks passwords once the test has set one", async () => {
    await new Redis(7000).config("SET", "requirepass", "right");
    assert.equal(await new Redis(7000, { password: "right" }).ping(), "PONG");
    const refused = new Redis(7000, { password: "wrong", retryStrategy: () => null });
    assert.match((await next(refused, "error"))[0].message, /^WRONGPASS/);
  });

  it("runs Lua, JSON, search, DUMP and binary values", async () => {
    const redis = new Redis({ data: { k: 5 } });
    redis.defineCommand("times", {
      numberOfKeys: 1,
      lua: "return redis.call('GET',KEYS[1])*ARGV[1]",
    });
    assert.equal(await redis.times("k", 10), 50);
    await redis.call("FT.CREATE", "i", "ON", "JSON", "SCHEMA", "$.t", "AS", "t", "TEXT");
    await redis.call("JSON.SET", "doc", "$", '{"t":"running"}');
    same(await redis.call("FT._LIST"), ["i"]);
    assert.match(JSON.stringify(await redis.call("FT.SEARCH", "i", "run")), /"doc"/);
    await redis.set("bytes", Buffer.from([0, 255]));
    await redis.restore("copy", 0, await redis.dumpBuffer("bytes"));
    same([...(await redis.getBuffer("copy"))], [0, 255]);
    await assert.rejects(redis.lpush("k", 1), (error) => error instanceof ReplyError);
    assert.equal(
      await redis.sendCommand(new Command("ping", [], { replyEncoding: "utf8" })),
      "PONG",
    );
  });

  it("replies to administrative commands as a Redis server with a disk does", async () => {
    const redis = new Redis();
    same([await redis.save(), await redis.call("REPLICAOF", "NO", "ONE")], ["OK", "OK"]);
    await assert.rejects(redis.call("REPLICAOF", "other", 1), /connects to no other server/);
    await assert.rejects(redis.call("FAILOVER"), /requires connected replicas/);
    await assert.rejects(redis.call("CLUSTER", "HELP"), /cluster support disabled/);
    same((await redis.call("COMMAND", "INFO", "sinter"))[0][7], ["nondeterministic_output_order"]);
  });

  it("writes the option data once, with the client's prefix and database", async () => {
    const data = {
      hash: { a: 1 },
      list: ["a", "b"],
      set: new Set(["a"]),
      ranks: new Map([["a", { score: 2, value: "a" }]]),
      stream: [["1-1", ["f", "v"]]],
    };
    const redis = new Redis({ data, keyPrefix: "p:", db: 1 });
    const types = await Promise.all(Object.keys(data).map((key) => redis.type(key)));
    same(types, ["hash", "list", "set", "zset", "stream"]);
    await redis.rpop("list");
    same(await redis.duplicate({ keyPrefix: "" }).lrange("p:list", 0, -1), ["a"]);
    assert.throws(
      () => new Redis({ data: { ok: 1, bad: { a: {} } } }),
      /"bad".*no key was written/,
    );
    assert.equal(await new Redis().exists("ok"), 0);
  });

  it("delivers a message that is published right after an unawaited subscription", async () => {
    const [publisher, subscriber] = [new Redis(), new Redis()];
    const message = next(subscriber, "message");
    subscriber.subscribe("news");
    publisher.publish("news", "first");
    same(await message, ["news", "first"]);
    reset();
    assert.equal(await publisher.publish("news", "after a reset"), 1);
  });

  it("resets the keys of every address and database", async () => {
    const clients = [new Redis(), new Redis(6380, { db: 3 })];
    for (const client of clients) await client.set("k", "v");
    reset();
    for (const client of clients) assert.equal(await client.dbsize(), 0);
  });

  it("ends and reconnects clients under fake timers", async () => {
    timers.fake();
    const redis = new Redis({ lazyConnect: true });
    await redis.connect();
    const blocked = redis.blpop("nothing", 0).catch((error) => error.message);
    redis.disconnect();
    await next(redis, "end");
    assert.equal(await blocked, "Connection is closed.");
    await redis.connect();
    assert.equal(await redis.quit(), "OK");
  });

  it("serves a Cluster from one node", async () => {
    const cluster = new Cluster(["redis://a:7001", { host: "b", port: 7002 }], {
      redisOptions: { keyPrefix: "p:" },
    });
    const subscriber = cluster.duplicate();
    await subscriber.subscribe("news");
    await cluster.set("k", "v");
    same(await Promise.all(cluster.nodes("master").map((node) => node.keys("*"))), [["p:k"]]);
    assert.equal(await cluster.publish("news", "hello"), 1);
  });

  it("gives a Cluster the options, pipelines and transactions of a real one", async () => {
    const redisOptions = { enableOfflineQueue: false };
    const cluster = new Cluster(["redis://a:7001"], { redisOptions });
    const { isCluster, options } = cluster;
    same([isCluster, options.scaleReads, options.redisOptions], [true, "master", redisOptions]);
    assert.equal(options.maxRetriesPerRequest, undefined);
    same(await cluster.pipeline().incr("n").exec(), [[null, 1]]);
    same(await cluster.multi().incr("n").exec(), [[null, 2]]);
  });

  it("keeps time during and after a reset spy on Date.now()", async () => {
    const redis = new Redis(7050);
    await redis.set("k", "v", "EX", 3600);
    const { now } = Date;
    Date.now = () => undefined;
    try {
      assert.ok((await redis.ttl("k")) > 0);
      assert.equal(await new Redis(7051).blpop("queue", 0.02), null);
    } finally {
      Date.now = now;
    }
    assert.equal(await redis.blpop("queue", 0.02), null);
  });

  it("expires keys that were written before the timers became fake", async () => {
    const redis = new Redis(7001);
    await Promise.all(Array.from({ length: 1000 }, (_, i) => redis.setex(`k${i}`, 3600 + i, "v")));
    timers.fake();
    timers.advance(DAY_MS);
    assert.equal(await redis.dbsize(), 0);
  });

  it("does not expire keys when the test runs all timers", async () => {
    timers.fake();
    const redis = new Redis(7002);
    await redis.setex("k", 60, "v");
    timers.runAll();
    assert.equal(await redis.ttl("k"), 60);
  });

  it("sends the notification of an expired key without another command", async () => {
    timers.fake();
    const redis = new Redis(7003, { notifyKeyspaceEvents: "Ex" });
    const subscriber = redis.duplicate();
    await subscriber.subscribe("__keyevent@0__:expired");
    await redis.setex("k", 3600, "v");
    const message = next(subscriber, "message");
    timers.advance(DAY_MS);
    assert.equal((await message)[1], "k");
  });

  it("times out a blocking command at its fake deadline, and not before", async () => {
    const [redis, other] = [new Redis(7004), new Redis(7004)];
    await Promise.all([redis.ping(), other.ping()]);
    timers.fake();
    const popped = redis.blpop("jobs", 3600);
    timers.advance(3_599_999);
    assert.match(await other.info("clients"), /blocked_clients:1/);
    timers.advance(1);
    assert.equal(await popped, null);
  });

  it("times out a command that blocked before the timers were replaced", async () => {
    const redis = new Redis(7005);
    await redis.ping();
    const beforeFake = redis.blpop("jobs", 3600);
    timers.fake();
    timers.advance(DAY_MS);
    await new Redis(7005).ping();
    assert.equal(await beforeFake, null);
    const beforeReal = redis.blpop("jobs", 0.02);
    timers.restore();
    await new Redis(7005).ping();
    assert.equal(await beforeReal, null);
  });

  it("waits for a real timeout, but lets the runner exit under a polling worker", async () => {
    assert.equal(await new Redis(7006).blpop("jobs", 0.02), null);
    const worker = new Redis(7006);
    const poll = () => worker.brpop("jobs", 0.05).then(poll);
    poll();
    new Redis(7006).blpop("jobs", 0);
  });

  it("puts node-redis on the same nodes", async () => {
    timers.fakeExceptImmediate();
    const client = nodeRedis.createClient({ url: "rediss://user:secret@cache:6380/2" });
    await client.connect();
    await client.multi().set("k", "v").expire("k", 60).exec();
    assert.equal(await new Redis(6380, "cache", { db: 2 }).get("k"), "v");
    const subscriber = client.duplicate();
    await subscriber.connect();
    const message = new Promise((resolve) => {
      subscriber.subscribe("news", resolve).then(() => client.publish("news", "hello"));
    });
    assert.equal(await message, "hello");
    timers.advance(61_000);
    assert.equal(await client.get("k"), null);
    await assert.rejects(client.sendCommand(["NOTHING"]), (e) => e instanceof nodeRedis.ErrorReply);
    await client.quit();
  });

  it("serves a cluster client of node-redis from one node", async () => {
    const cluster = nodeRedis.createCluster({ rootNodes: [{ url: "redis://a:7001" }] });
    await cluster.connect();
    await cluster.set("k", "v");
    assert.equal(await cluster.get("k"), "v");
  });

  require("./connections.cjs")({ it, ioredis, nodeRedis });
};
