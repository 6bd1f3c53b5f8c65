// A self-hosted replacement for Upstash. GET /limited is rate-limited with @upstash/ratelimit, and
// every other request goes to the Upstash-compatible REST API of the Durable Object.
import { Ratelimit } from "@upstash/ratelimit";
import { Redis } from "@upstash/redis";
import { upstashRequester } from "ringlet/adapters";
import { nodeObject } from "ringlet/workers";

export const Store = nodeObject((env) => ({ password: env.TOKEN }));

export default {
  async fetch(request, env) {
    const store = env.STORE.getByName("main");
    if (new URL(request.url).pathname !== "/limited") return store.fetch(request);

    const redis = new Redis(upstashRequester(store, { password: env.TOKEN }));
    const ratelimit = new Ratelimit({ redis, limiter: Ratelimit.tokenBucket(5, "1 m", 5) });
    const visitor = request.headers.get("cf-connecting-ip") ?? "local";
    const { success, remaining, reset } = await ratelimit.limit(visitor);
    if (success) return new Response(`Welcome. You have ${remaining} requests left.\n`);
    const headers = { "retry-after": String(Math.ceil((reset - Date.now()) / 1000)) };
    return new Response("Too many requests.\n", { status: 429, headers });
  },
};
