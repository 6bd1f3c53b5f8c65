// A replica in a Durable Object, and in a Worker, where it is refused.
import { DurableObject } from "cloudflare:workers";
import { check } from "./check.mjs";

export class Reader extends DurableObject {
  read() {
    return check({ url: this.env.URL, object: this.ctx }, "r:object");
  }
}

export default {
  async fetch(_request, env) {
    const inWorker = await check({ url: env.URL }, "r:worker").catch((error) => error.code);
    return Response.json([inWorker, await env.READER.get(env.READER.idFromName("one")).read()]);
  },
};
