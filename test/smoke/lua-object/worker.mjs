// Durable Objects that run Lua, for test/long/lua-object.test.ts.
import { nodeObject } from "ringlet/workers";

// On Cloudflare, the clocks stand still while code runs. Here they advance only between commands.
const realNow = Date.now;
let now = realNow();
Date.now = () => now;
performance.now = () => now;

const configure = () => ({ password: "pass", busyReplyMs: 100 });

export class Cache extends nodeObject(configure) {
  /** Discards this instance without telling it, as the platform does. */
  reset() {
    this.ctx.abort("reset");
  }
}

export const Plain = nodeObject(() => ({ password: "pass", scripts: false }));

/** Runs a JSON array of commands on the object that the path names, and returns their replies. */
export default {
  async fetch(request, env) {
    const name = new URL(request.url).pathname;
    const replies = [];
    for (const command of await request.json()) {
      now = realNow();
      const object = (name === "/plain" ? env.PLAIN : env.CACHE).getByName(name);
      const reply = command === "reset" ? object.reset() : object.execute(command, { as: "text" });
      replies.push(await reply.catch(({ message }) => `-${message}`));
    }
    return Response.json(replies);
  },
};
