// A process that writes through ioredis or node-redis until it is stopped. Like a server that
// handles requests, it sends each write on time, even if earlier writes are still waiting.

import { createRequire } from "node:module";
import { createClient, createCluster, createSentinel, ErrorReply } from "redis";
import { PACKAGE_FOLDERS } from "./clients.ts";
import type { Outcome, Task } from "./protocol.ts";
import { IOREDIS, NODE_REDIS } from "./settings.ts";

interface Client {
  set(key: string, value: string): Promise<unknown>;
  on(event: "error", listener: () => void): unknown;
}

const task = JSON.parse(process.argv[2]!) as Task;
const addresses = task.ports.map((port) => ({ host: "127.0.0.1", port }));
const client = task.client === "node-redis" ? await nodeRedis() : ioredis(task.client);
let count = 0;
setInterval(() => write(count++), task.intervalMs);

function write(n: number): void {
  const print = (result: Pick<Outcome, "kind" | "error">) =>
    console.log(JSON.stringify({ n, at: Date.now(), ...result }));
  client.set(`${task.prefix}${n}`, "1").then(
    () => print({ kind: "ok" }),
    (error: Error) =>
      print({
        kind: isReply(error) ? "reply" : "client",
        error: error.message || error.constructor.name,
      }),
  );
}

/** Cluster clients wrap the last error reply when they give up. */
function isReply(error: Error): boolean {
  return [error, error.cause].some(
    (one) => one instanceof ErrorReply || /ReplyError/.test(String(one)),
  );
}

function ioredis(name: Task["client"]): Client {
  const require = createRequire(PACKAGE_FOLDERS[name === "ioredis-5" ? "libraries" : "root"]);
  const { Redis, Cluster } = require("ioredis") as typeof import("ioredis");
  const settings = task.isTuned ? IOREDIS : undefined;
  const open = {
    plain: () => new Redis({ ...addresses[0], ...settings?.plain }),
    sentinel: () =>
      new Redis({ name: task.masterName, sentinels: addresses, ...settings?.sentinel }),
    cluster: () => new Cluster(addresses, { ...settings?.cluster }),
  };
  const opened: Client = open[task.mode]();
  opened.on("error", () => {});
  return opened;
}

async function nodeRedis(): Promise<Client> {
  const settings = task.isTuned ? NODE_REDIS : undefined;
  const open = {
    plain: () => createClient({ socket: { ...addresses[0]!, ...settings?.plain.socket } }),
    sentinel: () =>
      createSentinel({
        name: task.masterName,
        sentinelRootNodes: addresses,
        ...settings?.sentinel,
      }),
    cluster: () =>
      createCluster({ rootNodes: addresses.map((socket) => ({ socket })), ...settings?.cluster }),
  };
  const opened: Client & { connect(): Promise<unknown> } = open[task.mode]();
  opened.on("error", () => {});
  await opened.connect();
  return opened;
}
