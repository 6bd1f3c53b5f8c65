// A Worker that uses its Durable Object through ioredis and @upstash/redis. Each path in CHECKS
// responds with what the client has seen. Other requests go to the object.
import { Redis as Upstash } from "@upstash/redis";
import { Redis } from "ioredis";
import { ioredisOptions, upstashRequester } from "ringlet/adapters";
import { nodeObject } from "ringlet/workers";

const password = "secret";
export const Store = nodeObject(() => ({ requirepass: password }));

const next = (emitter, event) =>
  new Promise((resolve) => emitter.on(event, (...values) => resolve(values)));

const CHECKS = {
  async "/ioredis"(env) {
    const redis = new Redis(ioredisOptions(env.STORE.getByName("main"), { password }));
    const [subscriber, blocked] = [redis.duplicate(), redis.duplicate()];
    const transaction = await redis.multi().set("n", 1).incr("n").exec();
    await subscriber.subscribe("news");
    const message = next(subscriber, "message");
    await redis.publish("news", "hello");
    const popped = blocked.blpop("jobs", 0);
    while (!(await redis.info("clients")).includes("blocked_clients:1")) await scheduler.wait(1);
    await redis.rpush("jobs", "job");
    await redis.set("large", "x".repeat(3_000_000));
    const seen = {
      transaction,
      message: await message,
      popped: await popped,
      large: (await redis.get("large")).length,
    };
    const id = await blocked.client("ID");
    const reconnected = next(blocked, "ready");
    await redis.client("KILL", "ID", id);
    await reconnected;
    const ended = next(redis, "end");
    const quit = await Promise.all([redis, subscriber, blocked].map((client) => client.quit()));
    await ended;
    return { ...seen, quit };
  },

  async "/upstash"(env) {
    const redis = new Upstash(upstashRequester(() => env.STORE.getByName("main"), { password }));
    const subscriber = redis.subscribe("events");
    await next(subscriber, "subscribe");
    const message = next(subscriber, "message");
    await redis.publish("events", { id: 1 });
    const seen = {
      message: await message,
      together: await Promise.all([redis.set("user", { name: "Zoë" }), redis.get("user")]),
      transaction: await redis
        .multi()
        .zadd("z", { score: 1.5, member: "a" })
        .zscore("z", "a")
        .exec(),
    };
    await subscriber.unsubscribe();
    return seen;
  },

  async "/mistakes"(env) {
    const stub = env.STORE.getByName("main");
    const redis = new Redis(ioredisOptions(stub, { password: "wrong" }));
    const [{ message }] = await next(redis, "error");
    redis.disconnect();
    return {
      wrongPassword: message,
      noPassword: await new Upstash(upstashRequester(stub)).get("n").catch(String),
      namespace: await (async () => ioredisOptions(env.STORE))().catch(String),
    };
  },
};

export default {
  async fetch(request, env) {
    const check = CHECKS[new URL(request.url).pathname];
    if (check === undefined) return env.STORE.getByName("main").fetch(request);
    return Response.json(await check(env).catch((error) => ({ failed: error.stack })));
  },
};
