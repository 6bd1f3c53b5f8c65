// A standalone node in a Durable Object whose clients use blocking commands.
import { nodeObject } from "ringlet/workers";

export const Queue = nodeObject(() => ({ protectedMode: false }));

export default {
  async fetch(request, env) {
    const queue = env.QUEUE.getByName("queue");
    if (new URL(request.url).pathname !== "/abandon") return queue.fetch(request);
    // This request ends while its own request to the object still waits.
    queue.fetch("http://queue/", { method: "POST", body: '["BLPOP","abandoned",50]' });
    const info = async () => String(await queue.execute(["INFO", "clients"]));
    while (!(await info()).includes("blocked_clients:1")) await scheduler.wait(1);
    return new Response("abandoned");
  },
};
