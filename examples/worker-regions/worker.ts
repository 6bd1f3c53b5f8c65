// A store in three regions. /motto reads a value in the nearest region, POST /visit counts at the
// primary, and every other request goes to the Upstash-compatible REST API.
// `npx wrangler types` generates the type Env.
import { regionalObject } from "ringlet/workers";

export class Store extends regionalObject((env: Env) => ({
  namespace: env.STORE,
  regions: ["enam", "weur", "apac"],
  primary: "enam",
  password: env.TOKEN,
})) {}

export default {
  async fetch(request: Request, env: Env): Promise<Response> {
    const { pathname } = new URL(request.url);
    if (pathname === "/motto") {
      const motto = await Store.nearest(request, env).get("motto", { as: "text" });
      return new Response(`${motto ?? "No motto yet."}\n`);
    }
    if (pathname === "/visit" && request.method === "POST") {
      const visits = await Store.primary(env).execute(["INCR", "visits"]);
      return new Response(`You are visitor ${visits}.\n`);
    }
    return Store.fetch(request, env);
  },
};
