// A replica in a Durable Object, and in a Worker, where it is refused. WebSockets reach a store.
import { DurableObject } from "cloudflare:workers";
import { nodeObject } from "ringlet/workers/standalone";
import { check } from "./check.mjs";

export const Store = nodeObject(() => ({ password: "secret" }));

export class Reader extends DurableObject {
  read() {
    return check({ url: this.env.URL, object: this.ctx }, "r:object");
  }
}

export default {
  async fetch(request, env) {
    if (request.headers.has("upgrade")) return env.STORE.getByName("one").fetch(request);
    const inWorker = await check({ url: env.URL }, "r:worker").catch((error) => error.code);
    return Response.json([inWorker, await env.READER.get(env.READER.idFromName("one")).read()]);
  },
};
