// Durable Objects with and without search, for test/long/search-object.test.ts.
import { search } from "ringlet/search";
import { nodeObject, shardedClient } from "ringlet/workers";

const optionsOf = (env) => ({ password: "pass", search, isolateMemoryBytes: env.ISOLATE });

export class Cache extends nodeObject(optionsOf) {
  /** Discards this instance, as hibernation does. */
  reset() {
    this.ctx.abort("reset");
  }
}

export const Plain = nodeObject(() => ({ password: "pass" }));

function targetOf(path, env) {
  if (path === "/shards") return shardedClient(env.CACHE, { shards: 4 });
  return (path === "/plain" ? env.PLAIN : env.CACHE).getByName(path);
}

/** Runs each line of the body as a command, and returns the last reply. */
export default {
  async fetch(request, env) {
    if (request.headers.has("authorization")) return env.CACHE.getByName("/one").fetch(request);
    let last;
    for (const line of (await request.text()).split("\n")) {
      const target = targetOf(new URL(request.url).pathname, env);
      const reply =
        line === "reset" ? target.reset() : target.execute(line.split(" "), { as: "text" });
      last = await reply.catch(({ message }) => `-${message}`);
    }
    const plain = (_, value) => (value instanceof Map ? Object.fromEntries(value) : value);
    return new Response(JSON.stringify(last, plain));
  },
};
