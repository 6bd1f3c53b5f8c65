// A regional store on a simulated network, for test/long/regions/rig.ts.
import { env as variables } from "cloudflare:workers";
import { search } from "ringlet/search";
import { nodeObject, regionalObject } from "ringlet/workers";
import { advanceClock, freezeClock } from "./clock.mjs";
import { countRows, DEPTH_HEADER, delayAlarms, depths, seenFrom, state } from "./network.mjs";

Object.assign(state, JSON.parse(variables.STATE));
if (state.freezesClock) freezeClock();

const CITIES = {
  enam: { latitude: "40.7", longitude: "-74.0" },
  wnam: { latitude: "37.8", longitude: "-122.4" },
  weur: { latitude: "48.9", longitude: "2.4" },
  apac: { latitude: "35.7", longitude: "139.7" },
  oc: { latitude: "-37.8", longitude: "145.0" },
};

function logOf(place) {
  const at = (level) => (text) => state.log.push(`${place} ${level} ${text}`);
  return { debug() {}, info: at("info"), warn: at("warn"), error: at("error") };
}

export const Single = nodeObject(() => ({ password: "sesame", isolateMemoryBytes: "1gb" }));

const Regional = regionalObject(({ STORE, place, isObject }) => ({
  namespace: seenFrom(place, STORE, isObject),
  regions: ["enam", "weur", "apac"],
  primary: "enam",
  password: "sesame",
  isolateMemoryBytes: "1gb",
  log: logOf(place),
  search: state.hasSearch ? search : undefined,
  ...state.options,
  ...state.optionsOf[place],
}));

export class Store extends (state.isStandalone ? Single : Regional) {
  constructor(ctx, env) {
    countRows(ctx.storage);
    delayAlarms(ctx.storage);
    super(ctx, { ...env, place: ctx.id.name, isObject: true });
  }

  alarm() {
    advanceClock();
    state.alarms++;
    depths[this.ctx.id.name] = 1;
    return super.alarm();
  }

  fetch(request) {
    const depth = request.headers.get(DEPTH_HEADER);
    if (depth !== null) depths[this.ctx.id.name] = Number(depth);
    return super.fetch(request);
  }

  ringletRegion(call, depth) {
    if (depth !== undefined) depths[this.ctx.id.name] = depth;
    return super.ringletRegion(call);
  }

  alarmTime() {
    return this.ctx.storage.getAlarm();
  }

  /** Returns the tables and their rows. workerd has no point-in-time recovery. */
  copy() {
    const { sql } = this.ctx.storage;
    const query = "SELECT name, sql FROM sqlite_master WHERE name LIKE 'ringlet%'";
    const rowsOf = ({ name }) => [...sql.exec(`SELECT * FROM ${name}`).raw()];
    return [...sql.exec(query)].map((table) => ({ ...table, rows: rowsOf(table) }));
  }

  restore(tables) {
    const { storage } = this.ctx;
    return this.ctx.blockConcurrencyWhile(async () => {
      for (const { name } of this.copy()) storage.sql.exec(`DROP TABLE ${name}`);
      for (const { name, sql, rows } of tables) {
        storage.sql.exec(sql);
        for (const row of rows) {
          storage.sql.exec(`INSERT INTO ${name} VALUES (${row.map(() => "?")})`, ...row);
        }
      }
      await storage.sync();
      this.ctx.abort();
    });
  }

  async erase() {
    await this.ctx.storage.deleteAll();
    return true;
  }

  reset() {
    this.ctx.abort();
  }
}

const copies = {};

const CONTROLS = {
  async copy([region, name], env) {
    copies[name] = await env.STORE.getByName(region).copy();
    return true;
  },
  restore: ([region, name], env) => env.STORE.getByName(region).restore(copies[name]),
  /** Asks a region for a delivery, as another region would at the end of a long chain of calls. */
  async deepCall(region, env) {
    depths[region] = 16;
    const marks = { received: 0n, confirmed: 0n };
    await env.STORE.getByName(region).ringletRegion({
      kind: "deliver",
      from: "weur",
      marks,
      depth: 16,
    });
    return true;
  },
  erase: (region, env) => env.STORE.getByName(region).erase(),
  state: (change) => Object.assign(state, change),
  alarm: (region, env) => env.STORE.getByName(region).alarmTime(),
  reset: (region, env) => env.STORE.getByName(region).reset(),
  ping: (name, env) => env.STORE.getByName(name).execute(["PING"]),
  clocksAdvance() {
    const read = () => Date.now() + performance.now();
    const before = read();
    return Array.from({ length: 500_000 }, read).some((time) => time !== before);
  },
  /** Makes several calls on one client, as Worker code does. */
  async calls({ place, client, calls }, env) {
    const local = { ...env, place };
    const request = new Request("http://worker/", { cf: CITIES[place] });
    const store = client === "primary" ? Store.primary(local) : Store.nearest(request, local);
    const results = [];
    for (const [method, ...args] of calls) results.push(await store[method](...args));
    return results;
  },
  /** Returns the regions that a client reads from during and after a transaction's function. */
  async readInTransaction(place, env) {
    const ping = () => new Request("http://worker/ping?_token=sesame", { cf: CITIES[place] });
    const store = Store.nearest(ping(), { ...env, place });
    const region = async () => (await store.fetch(ping())).headers.get("ringlet-region");
    let inside;
    const commands = async () => {
      inside = await region();
      return [["DEL", "watched"]];
    };
    await store.transaction(commands, { watch: ["watched"] });
    return { inside, after: await region() };
  },
};

export default {
  /** The first segment of the path is "rig", "single", "direct", or the place of the client. */
  async fetch(request, env) {
    advanceClock();
    const [, origin, place, path] = /^(\w+:\/\/[^/]+)\/(\w+)\/?(.*)$/.exec(request.url);
    if (place === "rig") {
      try {
        return Response.json(await CONTROLS[path](await request.json(), env));
      } catch ({ code, message }) {
        return Response.json({ code, message });
      }
    }
    const inner = new Request(new Request(`${origin}/${path}`, request), { cf: CITIES[place] });
    if (place === "single") return env.SINGLE.getByName("main").fetch(inner);
    if (place === "direct") return env.STORE.getByName("weur").fetch(inner);
    return Store.fetch(inner, { ...env, place });
  },
};
