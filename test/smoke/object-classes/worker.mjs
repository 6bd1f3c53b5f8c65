// Serves one store at a time, of any kind and with any variant of its class, for
// test/long/object-classes.test.ts.
import { DurableObject } from "cloudflare:workers";
import { search } from "ringlet/search";
import {
  collections,
  memberObject,
  nodeObject,
  objectClient,
  regionalObject,
  shardedClient,
} from "ringlet/workers";
import { VARIANTS } from "./variants.mjs";

/** The store of the running test. */
let store = { timers: new Set(), aheadMs: 0 };

const native = { setTimeout, clearTimeout, setInterval, now: Date.now };
globalThis.setTimeout = (task, delayMs) => {
  const { timers } = store;
  const timer = native.setTimeout.call(
    globalThis,
    () => {
      timers.delete(timer);
      task();
    },
    delayMs,
  );
  timers.add(timer);
  return timer;
};
globalThis.setInterval = (task, periodMs) => {
  const timer = native.setInterval.call(globalThis, task, periodMs);
  store.timers.add(timer);
  return timer;
};
globalThis.clearTimeout = globalThis.clearInterval = (timer) => {
  store.timers.delete(timer);
  native.clearTimeout.call(globalThis, timer);
};
Date.now = () => native.now() + store.aheadMs;
console.warn = (message) => store.warnings.push(message);

/** Gives each store its own objects. */
const namespaceOf = ({ OBJECTS }, id = store.id) => ({
  idFromName: (name) => OBJECTS.idFromName(`${id}:${name}`),
  getByName: (name) => OBJECTS.getByName(`${id}:${name}`),
  get: (objectId) => OBJECTS.get(objectId),
});

const options = () => ({
  password: "secret",
  isolateMemoryBytes: "2gb",
  ...store.options,
  ...(store.options.search && { search }),
});
const cluster = { rack: "r", tokens: "0", advertise: "127.0.0.1:1", secret: "s".repeat(32) };
const regions = { regions: ["enam", "weur"], primary: "enam", idleMs: 1000 };
const single = (env) => objectClient(namespaceOf(env).getByName("main"));

const KINDS = {
  standalone: { define: () => nodeObject(options, collections), client: single },
  shard: {
    define: () => nodeObject(options),
    // This key belongs to the first shard.
    client: (env) => shardedClient(namespaceOf(env), { shards: 2 }).shard("b"),
  },
  member: { define: () => memberObject(() => ({ cluster, ...options() })), client: single },
  region: {
    define: () =>
      regionalObject((env) => ({ namespace: namespaceOf(env), ...regions, ...options() })),
    client: (env) => store.Class.primary(env),
  },
};

const controlled = (Base) =>
  class extends Base {
    storage(method, ...args) {
      return this.ctx.storage[method](...args);
    }
    tables() {
      const query = "SELECT name FROM sqlite_master WHERE name LIKE 'ringlet%'";
      return this.ctx.storage.sql.exec(query).toArray();
    }
    hibernatingSockets() {
      return this.ctx.getWebSockets().length;
    }
    ringAlarm() {
      return this.ctx.storage.setAlarm(native.now());
    }
    /** Runs commands exclusively, while an earlier write and an application's timer are pending. */
    async exclusively(...commands) {
      setTimeout(() => {}, 0);
      const earlier = this.execute(["INCR", "count"]);
      const replies = await this.ctx.blockConcurrencyWhile(async () => {
        const replies = [];
        for (const command of commands) replies.push(await this.execute(command, { as: "text" }));
        return replies;
      });
      return [await earlier, ...replies];
    }
    async restart() {
      await this.ctx.storage.sync();
      this.ctx.abort();
    }
    async ringletRegion(call) {
      if (store.isCut) throw new Error("the regions are cut off");
      return super.ringletRegion(call);
    }
  };

export const Chosen = new Proxy(class extends DurableObject {}, {
  construct: (Empty, [ctx, env]) =>
    new (ctx.id.name.startsWith(`${store.id}:`) ? store.Class : Empty)(ctx, env),
});

const CONTROLS = {
  create(_, kind, variant, options) {
    const Class = VARIANTS[variant](controlled(KINDS[kind].define()));
    store = {
      id: crypto.randomUUID(),
      kind,
      Class,
      options,
      timers: new Set(),
      warnings: [],
      aheadMs: 0,
    };
  },
  change: (_, change) => void Object.assign(store, change),
  timers: () => store.timers.size,
  warnings: () => store.warnings,
  object: (env, name, method, ...args) =>
    namespaceOf(env)
      .getByName(name)
      [method](...args),
  execute: (env, ...command) => KINDS[store.kind].client(env).execute(command, { as: "text" }),
  async readInEurope(env, key) {
    const request = new Request(`http://store/get/${key}?_token=secret`);
    const response = await store.Class.nearest(
      { cf: { latitude: "48", longitude: "2" } },
      env,
    ).fetch(request);
    return [response.headers.get("ringlet-region"), (await response.json()).result];
  },
};

export default {
  async fetch(request, env) {
    if (!request.url.endsWith("/control")) return KINDS[store.kind].client(env).fetch(request);
    const [name, ...args] = await request.json();
    try {
      return Response.json((await CONTROLS[name](env, ...args)) ?? null);
    } catch ({ code, message }) {
      return Response.json(`${code} ${message}`);
    }
  },
};
