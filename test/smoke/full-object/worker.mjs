// A node in a Durable Object with a small memory ceiling, for test/long/full-object.test.ts.
import { nodeObject } from "ringlet/workers";

export const Full = nodeObject(() => ({ password: "pass", ceilingBytes: 32 * 1024 ** 2 }));

/** Takes a JSON array of commands, and answers with their replies as text. */
export default {
  async fetch(request, env) {
    const object = env.FULL.getByName("full");
    const textOf = (reply) =>
      reply instanceof Uint8Array ? new TextDecoder().decode(reply) : String(reply);
    const failed = ({ message }) => `-${message.includes("maxmemory") ? "OOM " : ""}${message}`;
    const commands = await request.json();
    return Response.json(
      await Promise.all(commands.map((command) => object.execute(command).then(textOf, failed))),
    );
  },
};
