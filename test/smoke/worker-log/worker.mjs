// Objects whose SQL a test can count, interrupt and run itself. See test/long/package/probed.ts.
// This Worker also runs with earlier releases.
import { collections, memberObject, nodeObject } from "ringlet/workers";

/** The options, the pending fault and the counted rows of each object, by its ID. */
const probes = new Map();

const probed = (Base) =>
  class extends Base {
    constructor(ctx) {
      const probe = probes.get(ctx.id.toString());
      const { sql } = ctx.storage;
      const exec = sql.exec.bind(sql);
      sql.exec = (query, ...values) => {
        if (!query.startsWith("SELECT") && !query.startsWith("CREATE")) injectFault(probe, ctx);
        const cursor = exec(query, ...values);
        const rows = cursor.toArray();
        probe.rows += cursor.rowsWritten;
        return rows;
      };
      super(ctx, probe);
      this.exec = exec;
    }

    query(text) {
      return this.exec(text).toArray();
    }

    async crash() {
      await this.ctx.storage.sync();
      this.ctx.abort("crashed by the test");
    }
  };

function injectFault(probe, ctx) {
  const { fault } = probe;
  if (fault === undefined || fault.after-- > 0) return;
  probe.hasFailed = true;
  if (fault.kind !== "full") probe.fault = undefined;
  if (fault.kind === "crash") ctx.abort("crashed by the test");
  throw new Error("database or disk is full: SQLITE_FULL");
}

export const Standalone = probed(nodeObject(({ options }) => options, collections));
export const Member = probed(memberObject(({ options }) => options));

const textOf = (reply) => {
  if (Array.isArray(reply)) return reply.map(textOf).join();
  return reply instanceof Uint8Array ? new TextDecoder().decode(reply) : String(reply);
};
const failed = ({ message }) => `-${message.includes("maxmemory") ? "OOM " : ""}${message}`;

/** Passes the connection of a member to the newest object that advertises the requested host. */
function link(request, env) {
  const { host } = new URL(request.url);
  const [id] = [...probes].findLast(([, probe]) => probe.options.cluster?.advertise === host) ?? [];
  if (id === undefined) return new Response(null, { status: 404 });
  return env.MEMBER.get(env.MEMBER.idFromString(id)).fetch(request);
}

export default {
  async fetch(request, env) {
    const name = new URL(request.url).searchParams.get("object");
    if (name === null) return link(request, env);
    const objects = name.startsWith("member") ? env.MEMBER : env.STANDALONE;
    const id = objects.idFromName(name);
    if (request.headers.has("upgrade")) return objects.get(id).fetch(request);
    const { options, crash, query, fault, commands = [], atOnce } = await request.json();
    const probe = probes.get(id.toString()) ?? {};
    probes.set(id.toString(), Object.assign(probe, { options, fault, rows: 0, hasFailed: false }));
    const found = query && (await objects.get(id).query(query));
    if (crash) await Promise.allSettled([objects.get(id).crash()]);
    const object = objects.get(id);
    const replies = [];
    for (const command of commands) {
      const reply = object.execute(command).then(textOf, failed);
      replies.push(atOnce ? reply : await reply);
    }
    const answer = { replies: await Promise.all(replies), found };
    return Response.json({ ...answer, rows: probe.rows, hasFailed: probe.hasFailed });
  },
};
