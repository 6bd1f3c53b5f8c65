// Durable Objects that use their storage: standalone nodes, and a Persistence that a test calls
// from outside.
import { DurableObject } from "cloudflare:workers";
import { collections, memberObject, nodeObject } from "ringlet/workers";
import { checkNode } from "./node.mjs";
import { SqlPersistence } from "./sql-persistence.mjs";

export const Alone = nodeObject(
  () => ({
    password: "pass",
    rewriteMinBytes: 1024,
    // SECRET of test/unit/server/tickets/issuer.ts.
    ticketKeys: "a-secret-of-at-least-32-characters",
  }),
  collections,
);

// These objects share one memory budget.
export const Sharing = nodeObject(() => ({ isolateMemoryBytes: 40 * 1024 ** 2 }));

// Each of these uses options that belong to the other kind of object.
export const Lost = nodeObject(() => ({ cluster: { rack: "rack1", tokens: "0" } }));
export const Ringless = memberObject(() => ({ password: "pass" }));

export class Kept extends DurableObject {
  async fetch(request) {
    const [method, ...args] = JSON.parse(await request.text(), (_, value) =>
      value?.base64 === undefined ? value : new Uint8Array(Buffer.from(value.base64, "base64")),
    );
    const answer = await new SqlPersistence(this.ctx.storage)[method](...args);
    return new Response(
      JSON.stringify(answer, (_, value) =>
        ArrayBuffer.isView(value) ? { base64: Buffer.from(value).toString("base64") } : value,
      ),
    );
  }
}

export default {
  async fetch(request, env) {
    const [, kind, name] = new URL(request.url).pathname.split("/");
    if (kind === "kept") return env.KEPT.getByName(name).fetch(request);
    if (kind === "sharing") {
      // Fill two objects alternately until both refuse writes. A blocked client keeps each loaded.
      for (const name of ["sharing-0", "sharing-1"]) {
        env.SHARING.getByName(name)
          .execute(["BLPOP", "never", 0])
          .catch(() => {});
      }
      const refused = new Map();
      let bytes = 0;
      for (let i = 0; refused.size < 2; i++) {
        const object = env.SHARING.getByName(`sharing-${i % 2}`);
        await object.set(`key:${i}`, "x".repeat(500_000)).then(
          () => {
            bytes += 500_000;
          },
          (error) => refused.set(i % 2, error.message),
        );
      }
      return Response.json({ bytes, refused: [...refused.values()] });
    }
    const wrong = { lost: env.LOST, ringless: env.RINGLESS }[kind];
    if (wrong !== undefined) {
      const refused = await wrong
        .getByName("one")
        .get("key")
        .catch((error) => error);
      return new Response(refused.message);
    }
    if (kind !== "smoke") return env.ALONE.getByName("alone").fetch(request);
    return new Response(await checkNode(env.ALONE.getByName("smoke")));
  },
};
