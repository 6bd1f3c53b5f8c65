// An object, shards and regions, for the tests in test/long/store-client.
import { nodeObject, objectClient, regionalObject, shardedClient } from "ringlet/workers";
import { describeFormats } from "../reply-formats.mjs";

const OPTIONS = { password: "sesame", isolateMemoryBytes: "1gb" };
const TOKYO = { latitude: "35.7", longitude: "139.7" };

export const Single = nodeObject(() => OPTIONS);
export const Regional = regionalObject((env) => ({
  ...OPTIONS,
  namespace: env.REGIONAL,
  regions: ["enam", "apac"],
  primary: "enam",
}));

const shards = (env, options) =>
  shardedClient(env.SINGLE, { shards: 3, name: "shards", ...options });

const CLIENTS = {
  object: (env, options) => objectClient(env.SINGLE.getByName("main"), options),
  shards,
  shard: (env, options) => shards(env, options).shard("{f}"),
  primary: Regional.primary,
  nearest: (env, options) => Regional.nearest({ cf: TOKYO }, env, options),
};

/** Makes each new stub faster than the previous stub. Calls on one stub stay in order. */
function reordering(namespace) {
  let delayMs = 100;
  return {
    getByName(...name) {
      const stub = namespace.getByName(...name);
      delayMs /= 2;
      const connected = scheduler.wait(delayMs);
      const delayed =
        (method) =>
        (...args) =>
          connected.then(() => stub[method](...args));
      return { ringletCall: delayed("ringletCall"), ringletRouted: delayed("ringletRouted") };
    },
  };
}

/** Clients that all requests share. */
const globals = {};

export default {
  async fetch(request, env) {
    const [, first, path] = /^\w+:\/\/[^/]+\/(\w*)\/?(.*)$/.exec(request.url);
    const inner = () => new Request(`http://store/${path}`, request);
    const run = async (client) => {
      const calls = (await request.json()).map((words) => client.execute(words, { as: "text" }));
      return Response.json(await Promise.all(calls).catch(String));
    };
    switch (first) {
      case "single":
        return env.SINGLE.getByName("main").fetch(inner());
      case "shards":
        return shards(env).fetch(inner());
      case "tokyo":
        return Regional.fetch(new Request(inner(), { cf: TOKYO }), env);
      case "reordered":
        return run(
          CLIENTS[path]({ SINGLE: reordering(env.SINGLE), REGIONAL: reordering(env.REGIONAL) }),
        );
      case "global":
        globals[path] ??= CLIENTS[path](env);
        return run(globals[path]);
      case "formats":
        return Response.json(await describeFormats((as) => CLIENTS[path](env, { as }), path));
      case "elsewhere":
        return new Response("<h1>Welcome</h1>");
      default:
        return Regional.fetch(request, env);
    }
  },
};
