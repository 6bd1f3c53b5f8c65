// A web server on Bun that caches pages in an embedded node. Any Redis client can read the cache.
// Usage: bun bun-cache.mjs [HTTP port] [Redis port]
import { createNode } from "ringlet/bun";

const hostname = "127.0.0.1";
const [, , port = "3000", redisPort = "8102"] = process.argv;

const cache = await createNode({
  listen: { host: hostname, port: Number(redisPort) },
  maxMemoryBytes: 64 * 1024 * 1024,
  maxMemoryPolicy: "allkeys-lru", // evict the least recently used keys
});

const server = Bun.serve({
  hostname,
  port: Number(port),
  async fetch({ url }) {
    const { pathname } = new URL(url);
    const cached = await cache.get(pathname);
    if (cached !== undefined) return new Response(cached, { headers: { "x-cache": "hit" } });
    const page = await render(pathname);
    await cache.set(pathname, page, { expiresInMs: 60_000 });
    return new Response(page, { headers: { "x-cache": "miss" } });
  },
});
console.log(`serving pages on ${server.url}, cache on ${hostname}:${cache.address.port}`);

/** Simulates an expensive page render. */
async function render(pathname) {
  await Bun.sleep(100);
  return `This is ${pathname}, as it was at ${new Date().toISOString()}.\n`;
}
