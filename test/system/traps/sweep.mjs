// Runs a workload on embedded nodes again and again, and makes a kernel trap at another call site
// each time. Prints the faults as JSON. The process exits by itself only if every node closed
// fully.
//
//   node sweep.mjs <standalone|ring|strict> <frames that identify a site> <most runs> <folder> [ports]
import { rmSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { createNode } from "../../../dist/runtime/node/exports.js";
import { injection } from "./inject.mjs";

const [mode, frames, mostRuns, folder, ...ports] = process.argv.slice(2);
const HOST = "127.0.0.1";
const ANY = `${HOST}:0`;
const log = { debug() {}, info() {}, warn() {}, error() {} };
const faults = [];
const tried = new Set();
let site;
Error.stackTraceLimit = 30;
process.on("uncaughtException", (error) =>
  faults.push({ site, fault: `uncaught: ${error.message}` }),
);
// Node.js exits without a message if a promise never settles.
process.on("exit", (code) => code !== 0 && console.error({ code, site, faults }));

const start = (index) =>
  createNode({
    listen: ANY,
    memcachedListen: ANY,
    webListen: ANY,
    statsListen: ANY,
    log,
    data: join(folder, String(index)),
    fsync: "always",
    diskReserve: 1024,
    requestTimeoutMs: 500,
    ...(mode === "strict" && { strict: "all" }),
    cluster:
      mode !== "ring"
        ? undefined
        : {
            name: "traps",
            datacenter: "dc",
            rack: `rack${index}`,
            tokens: "0",
            seeds: ports.map((port, rack) => `${HOST}:${port}:rack${rack}:dc:0`),
            listen: { host: HOST, port: Number(ports[index]) },
          },
  });
const startAll = async () => {
  const nodes = await Promise.all((mode === "ring" ? ports : [0]).map((_, index) => start(index)));
  for (const node of nodes) await node.ready();
  return nodes;
};

async function exchange({ port }, request) {
  const socket = connect(port, HOST).on("error", () => {});
  socket.end(request).resume();
  await new Promise((done) => socket.on("close", done));
}

async function request({ port }, path, body = "") {
  const head = `${body ? "POST" : "GET"} ${path} HTTP/1.1\r\nHost: ${HOST}:${port}\r\nConnection: close`;
  const socket = connect(port, HOST).on("error", () => {});
  socket.write(
    `${head}\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  );
  await new Promise((done) => socket.resume().on("close", done));
}

/** Returns the keys whose writes were acknowledged. */
async function work(node, isOver) {
  const acknowledged = [];
  const run = (...command) => node.execute(command).catch(() => {});
  const set = (key, value) =>
    node.set(key, value).then(
      () => acknowledged.push(key),
      () => {},
    );
  const many = Array.from({ length: 6000 }, (_, i) => i);
  const steps = [
    () => set("short", "v"),
    () => set("long", "v".repeat(300_000)),
    () => run("HSET", "hash", ...many),
    () => run("HGETALL", "hash"),
    () => run("SET", "brief", "v", "PX", 1),
    () => run("KEYS", "*"),
    () =>
      Promise.all([run("BLPOP", "queue", 0.2), run("PING").then(() => run("RPUSH", "queue", "x"))]),
    () => run("BLPOP", "empty", 0.01),
    () =>
      run("EVAL", "redis.call('INCR', KEYS[1]) return redis.pcall('TYPE', KEYS[1])", 1, "count"),
    () => exchange(node.address, "WATCH w\r\nMULTI\r\nSET w 1\r\nTYPE w\r\nEXEC\r\nWATCH x\r\n"),
    () =>
      exchange(
        node.address,
        "CONFIG SET notify-keyspace-events KEA\r\nDEL w\r\nWAITAOF 1 0 100\r\n",
      ),
    () => exchange(node.memcachedAddress, "set m 0 0 1\r\nv\r\nget m\r\nstats\r\n"),
    () => request(node.webAddress, "/", '["GET","short"]'),
    () => request(node.statsAddress, "/metrics"),
    () => exchange(node.address, "BGREWRITEAOF\r\nINFO\r\nSAVE\r\n"),
    () => new Promise((done) => setTimeout(done, 120)),
    () => set("last", "v"),
  ];
  const following = (async () => {
    for await (const _ of node.changes({ prefix: "" }));
  })().catch(() => {});
  for (const step of steps) if (!isOver()) await step();
  return { acknowledged, following };
}

function trapAtNewSite(name) {
  const stack = new Error().stack
    .split("\n")
    .filter((line) => line.includes("/dist/") && !line.includes("trap-guard"));
  const here = [name, ...stack.slice(0, Number(frames))].join("\n");
  if (tried.has(here)) return false;
  tried.add(here);
  site = [name, ...stack].join("\n");
  injection.shouldTrap = () => false;
  return true;
}

const late = (ms) => new Promise((done) => setTimeout(done, ms, "late").unref());

let runs = 0;
for (; runs < Number(mostRuns); runs++) {
  rmSync(folder, { recursive: true, force: true });
  let nodes = await startAll();
  site = undefined;
  injection.shouldTrap = trapAtNewSite;
  const { acknowledged, following } = await work(nodes[0], () => site !== undefined);
  injection.shouldTrap = () => false;
  if (site !== undefined) {
    const stopped = await Promise.race([
      ...nodes.map((node) => node.closed.then(() => node)),
      late(20_000),
    ]);
    const codes =
      stopped === "late"
        ? []
        : [(await stopped.closed)?.code, await stopped.get("short").catch(({ code }) => code)];
    if (codes.join() !== "KERNEL_TRAP,KERNEL_TRAP")
      faults.push({ site, fault: `reported: ${codes}` });
  }
  await Promise.all([...nodes.map((node) => node.close()), following]);
  if (site === undefined) break;
  nodes = await startAll();
  for (const key of acknowledged) {
    if ((await nodes[0].get(key, { consistency: "DC_QUORUM" })) === undefined)
      faults.push({ site, fault: `lost: ${key}` });
  }
  await Promise.all(nodes.map((node) => node.close()));
}
console.log(JSON.stringify({ runs, faults }));
