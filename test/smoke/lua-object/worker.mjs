// Durable Objects that run Lua, for test/long/lua-object.test.ts.
import { nodeObject } from "ringlet/workers";

export const Cache = nodeObject(() => ({ password: "pass" }));

/** Runs a JSON array of commands on the object that the path names, and returns their replies. */
export default {
  async fetch(request, env) {
    const object = env.CACHE.getByName(new URL(request.url).pathname);
    const replies = [];
    for (const command of await request.json()) {
      replies.push(
        await object.execute(command, { as: "text" }).catch(({ message }) => `-${message}`),
      );
    }
    return Response.json(replies);
  },
};
