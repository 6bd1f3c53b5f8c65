// An application that embeds nodes, for bundlers. It has no top-level await, which CommonJS lacks.
import { createNode } from "ringlet";
import { defineMap, msgpack } from "ringlet/collections";

const listen = "127.0.0.1:0";
const cluster = { rack: "rack1", tokens: "0", listen };
const text = (bytes) => new TextDecoder().decode(bytes);
const SCRIPT =
  "redis.call('RPUSH', KEYS[1], 'job') return cjson.encode({ redis.call('LPOP', KEYS[1]) })";

async function withNode(options, use) {
  const node = await createNode(options);
  try {
    return await use(node);
  } finally {
    await node.close();
  }
}

const runScript = async (node) => text(await node.execute(["EVAL", SCRIPT, 1, "queue"]));

async function setAndGet(node) {
  await node.ready();
  await node.set("key", "value");
  return text(await node.get("key"));
}

/** Counts in a key and in the ACL users, which are stored in different files. */
async function countStarts(node) {
  const starts = await node.execute(["INCR", "starts"]);
  await node.execute(["ACL", "SETUSER", `start-${starts}`]);
  return (await node.execute(["ACL", "USERS"], { as: "text" })).join();
}

async function findNearest(node) {
  const run = (line) => node.execute(line.split(" "), { as: "text" });
  await run("FT.CREATE i ON JSON SCHEMA $.v AS v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2");
  await run('JSON.MSET near $ {"v":[60]} far $ {"v":[1]}');
  // This query loads the stemmers.
  await run("FT.SEARCH i Kinder LANGUAGE german");
  const reply = await run("FT.SEARCH i *=>[KNN\t1\t@v\t$q] PARAMS 2 q A DIALECT 2");
  return reply.get("results")[0].get("id");
}

async function useConsole({ statsAddress }) {
  const origin = `http://127.0.0.1:${statsAddress.port}`;
  const script = await (await fetch(`${origin}/console/console.js`)).text();
  const request = { method: "POST", headers: { origin }, body: '[["SELECT",0],["PING"]]' };
  const reply = await (await fetch(`${origin}/console/commands`, request)).text();
  return `${script.includes("console/overview") ? "script" : "no script"}, ${reply.trim()}`;
}

const FEATURES = {
  lua: () => withNode({ listen }, runScript),
  search: () => withNode({ listen }, findNearest),
  strict: () => withNode({ listen, strict: "all" }, runScript),
  ring: () => withNode({ listen, cluster, data: false }, setAndGet),
  webSocket: () =>
    withNode({ listen, webListen: listen }, ({ webAddress }) =>
      withNode({ role: "edge", connect: `ws://127.0.0.1:${webAddress.port}` }, async (edge) => {
        // ws masks long messages differently from short ones.
        await edge.set("long", "x".repeat(1000));
        return setAndGet(edge);
      }),
    ),
  collection: () =>
    withNode({ listen }, async (node) => {
      const map = await defineMap({ name: "map", type: "text@1", codec: msgpack() }).writer(node);
      await map.set("key", "value");
      return [...map].join();
    }),
  console: () => withNode({ listen, statsListen: listen, consoleData: true }, useConsole),
  data: () => withNode({ listen, data: `${process.env.DATA_FOLDER}/standalone` }, countStarts),
  memberData: () =>
    withNode({ listen, cluster, data: `${process.env.DATA_FOLDER}/member` }, setAndGet),
};

/** Resolves to the result of each feature, or to the error that it has thrown. */
export async function tryFeatures() {
  const results = {};
  for (const [name, run] of Object.entries(FEATURES)) {
    results[name] = await run().catch(({ code, message }) => `${code}: ${message}`);
  }
  return results;
}
