// A Worker and a Durable Object that reach a store with createClient().
import { createClient } from "ringlet/web";

const options = { password: async () => "sesame", database: 3, as: "text" };
/** The clients that all requests share, by URL. */
const shared = {};

async function run(client) {
  const news = client.subscribe("news");
  await news.ready;
  const count = await client.execute(["INCR", "count"]);
  const watched = await client.transaction(() => [["GET", "count"]], { watch: ["count"] });
  await client.execute(["PUBLISH", "news", "hello"]);
  const { value } = await news.next();
  news.close();
  const waited = await client.execute(["WAIT", 0, 1]).catch(({ code }) => code);
  return Response.json([count, ...watched, value.channel, waited]);
}

export class Holder {
  constructor(ctx) {
    this.ctx = ctx;
  }
  fetch(request) {
    const url = new URL(request.url).searchParams.get("url");
    this.client ??= createClient({ ...options, url, object: this.ctx });
    return run(this.client);
  }
}

export default {
  async fetch(request, env) {
    const { pathname, searchParams } = new URL(request.url);
    if (pathname === "/object") return env.HOLDER.getByName("main").fetch(request);
    const url = searchParams.get("url");
    shared[url] ??= createClient({ ...options, url });
    if (pathname === "/worker") return run(shared[url]);
    const keys = ["a", "b", "c", "d", "e", "f"];
    await Promise.all(keys.map((key) => shared[url].set(key, key)));
    const read = (database) => shared[url].execute(["MGET", ...keys], { database });
    return Response.json([await read(3), await read(0)]);
  },
};
