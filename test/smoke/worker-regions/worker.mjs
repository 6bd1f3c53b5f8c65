// A regional store on a simulated network, for test/long/regions/rig.ts.
import { env as variables } from "cloudflare:workers";
import { search } from "ringlet/search";
import { nodeObject, regionalObject } from "ringlet/workers";
import { advanceClock, freezeClock } from "./clock.mjs";
import { countRows, seenFrom, state } from "./network.mjs";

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

const Regional = regionalObject(({ STORE, place }) => ({
  namespace: seenFrom(place, STORE),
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
    super(ctx, { ...env, place: ctx.id.name });
  }

  alarm() {
    advanceClock();
    state.alarms++;
    return super.alarm();
  }

  alarmTime() {
    return this.ctx.storage.getAlarm();
  }

  reset() {
    this.ctx.abort();
  }
}

const CONTROLS = {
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
