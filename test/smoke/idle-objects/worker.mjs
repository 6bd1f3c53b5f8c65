// Objects that compete for the memory of one isolate, for test/long/idle-objects.test.ts.
import { memberObject, nodeObject, shardedClient } from "ringlet/workers";

/** Adds control over the object's storage to a class. */
const observed = (Base) =>
  class extends Base {
    #rows = 0;
    #isFull = false;

    constructor(state, env) {
      super(state, env);
      const { sql } = state.storage;
      const exec = sql.exec.bind(sql);
      sql.exec = (query, ...values) => {
        if (this.#isFull && query.startsWith("INSERT")) throw new Error("SQLITE_FULL");
        const cursor = exec(query, ...values);
        this.#rows += cursor.rowsWritten;
        return cursor;
      };
    }

    rows() {
      return this.#rows;
    }

    setFull(isFull) {
      this.#isFull = isFull;
    }

    alarmTime() {
      return this.ctx.storage.getAlarm();
    }

    reset() {
      this.ctx.abort();
    }
  };

const password = "secret";
const tight = { password, isolateMemoryBytes: "24mb" };
const cluster = { rack: "r", tokens: "0", advertise: "127.0.0.1:1", secret: "s".repeat(32) };

export const User = nodeObject(() => ({ password }));
export const Tight = observed(nodeObject(() => tight));
export const Member = observed(memberObject(() => ({ password, cluster })));

export default {
  /** /BINDING/NAME/call takes a method and its arguments. Other paths go to the object's fetch(). */
  async fetch(request, env) {
    const [, binding, name, path = ""] = new URL(request.url).pathname.split("/");
    if (name === undefined) return new Response();
    const object =
      binding === "shards"
        ? shardedClient(env.TIGHT, { shards: Number(name) })
        : env[binding.toUpperCase()].getByName(name);
    if (path !== "call") return object.fetch(new Request(`http://object/${path}`, request));
    const [method, ...args] = await request.json();
    try {
      return Response.json({ result: await object[method](...args) });
    } catch ({ code, message }) {
      return Response.json({ error: `${code} ${message}` });
    }
  },
};
