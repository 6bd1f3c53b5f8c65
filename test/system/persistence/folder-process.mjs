// A child process that runs a node with persistence and a collection. The damaged-bits test
// controls it from outside, because corrupt data may make it exit.
import { defineMap } from "../../../dist/collections/collections.js";
import { createNode } from "../../../dist/runtime/node/exports.js";

const HOST = "127.0.0.1";
let node;
let map;

/**
 * `ports` lists the ports of three members, and `index` selects this one. A standalone node has no
 * ports.
 */
async function start({ dataFolder, ports, index }) {
  const log = { debug() {}, info() {}, warn() {}, error: (reason) => process.send({ reason }) };
  const cluster = ports && {
    name: "bits",
    datacenter: "dc",
    rack: `rack${index}`,
    tokens: "0",
    seeds: ports.map((port, rack) => `${HOST}:${port}:rack${rack}:dc:0`),
    listen: { host: HOST, port: ports[index] },
  };
  const settings = { groupSnapshotEntries: 100, diskReserve: 1024 };
  node = await createNode({
    listen: { host: HOST, port: 0 },
    data: dataFolder,
    cluster,
    log,
    ...settings,
  });
  if (ports === undefined) await open();
}

async function open() {
  await node.ready();
  map = await defineMap({ name: "map", type: "t" }).writer(node);
}

const text = (bytes) => bytes && new TextDecoder().decode(bytes);

const ORDERS = {
  start,
  open,
  async write({ value, keys }) {
    for (let i = 0; i < keys; i++) {
      await node.set(`key${i}`, value);
      await map.set(`key${i}`, value);
    }
  },
  async read({ keys }) {
    // Write first, so that the reads see everything that was acknowledged earlier.
    await map.set("read", "");
    const values = [];
    for (let i = 0; i < keys; i++) values.push(text(await node.get(`key${i}`)), map.get(`key${i}`));
    return [...new Set(values)];
  },
  async stop() {
    await node.close();
  },
};

process.on("message", async ({ order, ...facts }) => {
  try {
    process.send({ done: (await ORDERS[order](facts)) ?? null });
  } catch ({ code, message }) {
    process.send({ error: { code, message } });
  }
});
