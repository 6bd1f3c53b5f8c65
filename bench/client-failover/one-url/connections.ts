// Opens connections with stock client libraries, and the settings that the manual recommends.

import { spawn } from "node:child_process";
import { createRequire } from "node:module";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { createClient, createSentinel } from "redis";
import { IOREDIS, NODE_REDIS, REDIS_PY } from "../settings.ts";

export const LIBRARIES = ["ioredis-5", "ioredis-6", "node-redis", "redis-py"] as const;
export type Library = (typeof LIBRARIES)[number];

/** The way to the cluster: one URL, or its Sentinels. */
export type Route =
  | { readonly url: string }
  | {
      readonly name: string;
      readonly sentinels: { host: string; port: number }[];
      readonly password: string;
    };

export interface Connection {
  /** Runs a command. The previous call must have returned. */
  call(command: string, ...args: string[]): Promise<unknown>;
  close(): void;
  /** The times at which the library has dropped a connection that worked, as when another member leads. */
  readonly switches?: readonly number[];
}

const PYTHON = "/usr/bin/python3";

/** Returns a function that opens a connection. `root` is the checkout that has the libraries. */
export function connector(root: string, library: Library, route: Route): () => Promise<Connection> {
  switch (library) {
    case "ioredis-5":
      return async () => ioredis(join(root, "test/packages/redis-libraries"), route);
    case "ioredis-6":
      return async () => ioredis(root, route);
    case "node-redis":
      return () => nodeRedis(route);
    case "redis-py":
      return redisPy(root, route);
  }
}

function ioredis(folder: string, route: Route): Connection {
  const require = createRequire(join(folder, "package.json"));
  const { Redis } = require("ioredis") as typeof import("ioredis");
  const client =
    "url" in route
      ? new Redis(route.url, IOREDIS.plain)
      : new Redis({ ...route, sentinelPassword: route.password, ...IOREDIS.sentinel });
  // ioredis 5 does not stop the timer of socketTimeout when a connection closes. The timer then drops
  // the next connection, which is too young to have timed out, and a running command is sent again.
  const switches: number[] = [];
  let connectedAt = 0;
  client.on("connect", () => {
    connectedAt = performance.now();
  });
  client.on("error", ({ message }) => {
    const now = performance.now();
    const isYoung = now - connectedAt < IOREDIS.sentinel.socketTimeout;
    if (isYoung && message.startsWith("Socket timeout")) switches.push(now);
  });
  return {
    switches,
    call: (command, ...args) => client.call(command, ...args),
    close: () => client.disconnect(),
  };
}

async function nodeRedis(route: Route): Promise<Connection> {
  if ("url" in route) {
    const client = createClient({ url: route.url, socket: { ...NODE_REDIS.plain.socket } });
    await client.on("error", () => {}).connect();
    return { call: (...args) => client.sendCommand(args), close: () => client.destroy() };
  }
  const { name, sentinels, password } = route;
  const client = createSentinel({
    name,
    sentinelRootNodes: sentinels,
    nodeClientOptions: { password },
    sentinelClientOptions: { password, ...NODE_REDIS.sentinel.sentinelClientOptions },
  });
  await client.on("error", () => {}).connect();
  const switches: number[] = [];
  client.on("topology-change", ({ type }) => {
    if (type === "MASTER_CHANGE") switches.push(performance.now());
  });
  return {
    switches,
    call: (...args) => client.sendCommand(false, args),
    close: () => void client.destroy().catch(() => {}),
  };
}

/** All connections share one process, which exits when the last one is closed. */
function redisPy(root: string, route: Route): () => Promise<Connection> {
  const settings = "url" in route ? REDIS_PY.plain : REDIS_PY.sentinel;
  const script = join(root, "bench/client-failover/one-url/connections.py");
  const child = spawn(PYTHON, [script, JSON.stringify(route), JSON.stringify(settings)], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const waiting = new Map<number, (result: { reply?: unknown; error?: string }) => void>();
  createInterface(child.stdout).on("line", (line) => {
    const result = JSON.parse(line);
    waiting.get(result.id)!(result);
  });
  child.stdin.on("error", () => {});
  child.on("close", () => {
    for (const settle of waiting.values()) settle({ error: "Python has exited" });
  });
  let [opened, closed] = [0, 0];
  return async () => {
    const id = opened++;
    return {
      call: (...args) =>
        new Promise((resolve, reject) => {
          waiting.set(id, ({ reply, error }) =>
            error ? reject(new Error(error)) : resolve(reply),
          );
          child.stdin.write(`${JSON.stringify({ id, args })}\n`);
        }),
      close: () => ++closed === opened && child.stdin.end(),
    };
  };
}
