// Starts the servers under test, each in its own process on a free port of 127.0.0.1. Persistence
// is off by default.

import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Processes } from "./processes.ts";

export const SERVERS = ["redis-server", "Ringlet"] as const;
export type ServerName = (typeof SERVERS)[number];

export interface Server {
  /** The name used in messages. */
  readonly name: string;
  readonly pid: number;
  readonly port: number;
  /** The port that serves /metrics. Undefined for servers other than Ringlet. */
  readonly statsPort: number | undefined;
  stop(): Promise<void>;
}

/** A server whose process a benchmark can signal and start again. */
export interface ServerProcess extends Server {
  /** Sends a signal, and does nothing if the process has exited. */
  signal(name: NodeJS.Signals): void;
  /** Waits until the process has exited, and starts it again with the same ports and flags. */
  startAgain(): Promise<void>;
}

export type ServerPair = Readonly<Record<ServerName, Server>>;

/** The startup timeout, in ms. A start may import ten million keys. */
const START_MS = 600_000;
const THIS_TREE = fileURLToPath(new URL("../../", import.meta.url));

/** Starts redis-server and Ringlet, runs `work`, and stops both. */
export async function withServers<T>(
  processes: Processes,
  work: (servers: ServerPair) => Promise<T>,
): Promise<T> {
  const redis = await startRedis(processes);
  try {
    const ringlet = await startRinglet(processes);
    try {
      return await work({ "redis-server": redis, Ringlet: ringlet });
    } finally {
      await ringlet.stop();
    }
  } finally {
    await redis.stop();
  }
}

/**
 * Starts redis-server, or another `program` that accepts the same flags. `flags` can override the
 * defaults, which disable persistence.
 */
export async function startRedis(
  processes: Processes,
  program = "redis-server",
  flags: readonly string[] = [],
): Promise<ServerProcess> {
  const port = await freePort();
  const spawn = () =>
    processes.spawn(
      program,
      ["--port", `${port}`, "--bind", "127.0.0.1", "--save", "", "--appendonly", "no", ...flags],
      { cwd: tmpdir(), stdio: ["ignore", "ignore", "inherit"] },
    );
  return started(processes, spawn, { name: program, port, statsPort: undefined });
}

/**
 * The table label for a redis-server with two replicas. It replies without waiting for either
 * replica.
 */
export const REPLICATED = "redis-server and two replicas";

/**
 * Starts a redis-server with two replicas, runs `work` once the replicas are online, and stops
 * them. The primary is the first server.
 */
export async function withReplicatedRedis<T>(
  processes: Processes,
  work: (servers: readonly ServerProcess[]) => Promise<T>,
  program = "redis-server",
  flags: readonly string[] = [],
): Promise<T> {
  // Replicas write their initial sync to a file.
  const folder = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
  const servers: ServerProcess[] = [];
  try {
    for (const at of [0, 1, 2]) {
      const own = [
        "--dir",
        mkdtempSync(join(folder, "server-")),
        "--repl-diskless-sync-delay",
        "0",
      ];
      const follows = at === 0 ? [] : ["--replicaof", "127.0.0.1", `${servers[0]!.port}`];
      servers.push(await startRedis(processes, program, [...own, ...follows, ...flags]));
    }
    const until = performance.now() + START_MS;
    while ((await ask(servers[0]!.port, "INFO replication")).match(/state=online/g)?.length !== 2) {
      if (performance.now() > until)
        throw new Error(`the replicas of ${program} did not synchronize`);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    return await work(servers);
  } finally {
    for (const server of servers) await server.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Starts `ringlet serve` of a built `tree` with its listen addresses and the additional `flags`.
 * `env` replaces the environment variables.
 */
export async function startRinglet(
  processes: Processes,
  name = "Ringlet",
  flags: readonly string[] = [],
  tree = THIS_TREE,
  env = process.env,
): Promise<ServerProcess> {
  const [port, statsPort] = [await freePort(), await freePort()];
  const spawn = () => spawnRinglet(processes, port, statsPort, flags, tree, env);
  return started(processes, spawn, { name, port, statsPort });
}

function spawnRinglet(
  processes: Processes,
  port: number,
  statsPort: number,
  flags: readonly string[],
  tree = THIS_TREE,
  env = process.env,
): ChildProcess {
  return processes.spawn(
    process.execPath,
    [
      join(tree, "dist/cli/main.js"),
      "serve",
      ...["--listen", `127.0.0.1:${port}`],
      ...["--stats-listen", `127.0.0.1:${statsPort}`],
      ...["--log-level", "warn"],
      // The default data directory would be in the checkout.
      ...(flags.some((flag) => /^--(dir|save)$/.test(flag)) ? [] : ["--save", ""]),
      ...flags,
    ],
    { env, stdio: ["ignore", "ignore", "inherit"] },
  );
}

/**
 * Starts a node that proxies to a backend, using a Dynomite configuration with the default number
 * of connections. The configuration is written to `folder`.
 */
export async function startBefore(
  processes: Processes,
  store: "redis" | "memcached",
  serverPort: number,
  folder: string,
): Promise<Server> {
  const path = join(folder, "node.yml");
  const lines = [
    "dyn_o_mite:",
    "  listen: 127.0.0.1:8102",
    `  data_store: ${store === "redis" ? 0 : 1}`,
    "  servers:",
    `  - 127.0.0.1:${serverPort}:1`,
  ];
  writeFileSync(path, `${lines.join("\n")}\n`);
  const [port, statsPort] = [await freePort(), await freePort()];
  const facts = { name: "Ringlet", port, statsPort };
  const spawn = () => spawnRinglet(processes, port, statsPort, ["--conf-file", path]);
  if (store === "redis") return started(processes, spawn, facts);
  const child = spawn();
  await untilOpen(processes, child, facts.name, port);
  return { ...facts, pid: child.pid!, stop: () => processes.end(child) };
}

/**
 * Starts twemproxy with one connection to a redis-server. The configuration is written to `folder`.
 */
export async function startNutcracker(
  processes: Processes,
  redisPort: number,
  folder: string,
): Promise<Server> {
  const name = "twemproxy";
  const port = await freePort();
  const path = join(folder, "nutcracker.yml");
  writeFileSync(
    path,
    [
      "pool:",
      `  listen: 127.0.0.1:${port}`,
      "  redis: true",
      "  server_connections: 1",
      "  servers:",
      `   - 127.0.0.1:${redisPort}:1`,
      "",
    ].join("\n"),
  );
  const flags = ["-c", path, "-o", join(folder, "nutcracker.log"), "-s", `${await freePort()}`];
  const child = processes.spawn("nutcracker", flags, { stdio: "ignore" });
  // twemproxy does not support inline commands, so it cannot be probed with PING.
  await untilOpen(processes, child, name, port);
  return { name, port, statsPort: undefined, pid: child.pid!, stop: () => processes.end(child) };
}

/** Waits until a server accepts connections. Throws if it exits or times out. */
export async function untilOpen(
  processes: Processes,
  child: ChildProcess,
  name: string,
  port: number,
): Promise<void> {
  const until = performance.now() + START_MS;
  for (;;) {
    const socket = await open(port).catch(() => undefined);
    socket?.destroy();
    if (socket !== undefined) return;
    if (child.exitCode !== null || performance.now() > until) {
      await processes.end(child);
      throw new Error(`${name} did not start on 127.0.0.1:${port}`);
    }
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/**
 * Starts a Sentinel of the master at `masterPort`, in a group of three. Its configuration is written
 * to `folder`.
 */
export async function startSentinel(
  processes: Processes,
  program: string,
  master: { readonly name: string; readonly port: number; readonly downAfterMs: number },
  folder: string,
): Promise<ServerProcess> {
  const port = await freePort();
  const path = join(folder, `sentinel-${port}.conf`);
  const lines = [
    `port ${port}`,
    "bind 127.0.0.1",
    `sentinel monitor ${master.name} 127.0.0.1 ${master.port} 2`,
    `sentinel down-after-milliseconds ${master.name} ${master.downAfterMs}`,
  ];
  writeFileSync(path, `${lines.join("\n")}\n`);
  const spawn = () =>
    processes.spawn(program, [path, "--sentinel"], {
      cwd: folder,
      stdio: ["ignore", "ignore", "inherit"],
    });
  return started(processes, spawn, { name: "Sentinel", port, statsPort: undefined });
}

async function started(
  processes: Processes,
  spawn: () => ChildProcess,
  facts: Pick<Server, "name" | "port" | "statsPort">,
): Promise<ServerProcess> {
  let child = spawn();
  await untilPong(processes, child, facts);
  return {
    ...facts,
    get pid() {
      return child.pid!;
    },
    stop: () => processes.end(child),
    signal: (name) => void child.kill(name),
    async startAgain() {
      if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
      child = spawn();
      await untilPong(processes, child, facts);
    },
  };
}

async function untilPong(
  processes: Processes,
  child: ChildProcess,
  facts: Pick<Server, "name" | "port">,
): Promise<void> {
  const until = performance.now() + START_MS;
  while ((await ask(facts.port, "PING").catch(() => "")) !== "+PONG") {
    if (child.exitCode !== null || performance.now() > until) {
      await processes.end(child);
      throw new Error(`${facts.name} did not start on 127.0.0.1:${facts.port}`);
    }
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/**
 * Sends one inline command and resolves to the reply without its final line ending. The reply must
 * be short enough to arrive in one chunk.
 */
export async function ask(port: number, command: string): Promise<string> {
  const socket = await open(port);
  try {
    socket.write(`${command}\r\n`);
    const [reply] = await once(socket, "data");
    return String(reply).trimEnd();
  } finally {
    socket.destroy();
  }
}

/** Repeats a command until its reply matches `expected`, and resolves to that reply. */
export async function untilReply(
  { name, port }: Server,
  command: string,
  expected: RegExp,
): Promise<string> {
  const until = performance.now() + START_MS;
  for (;;) {
    const reply = await ask(port, command);
    if (expected.test(reply)) return reply;
    if (performance.now() > until) throw new Error(`${name} answered ${command} with ${reply}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

export async function open(port: number): Promise<Socket> {
  const socket = connect({ port, host: "127.0.0.1", noDelay: true });
  await once(socket, "connect");
  return socket;
}

/** Returns an unused port below the system's ephemeral port range. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = FIRST_PORT + Math.floor(Math.random() * (LAST_PORT - FIRST_PORT));
    if (givenPorts.has(port)) continue;
    givenPorts.add(port);
    const server = createServer();
    const listens = await new Promise<boolean>((resolve) => {
      server.once("error", () => resolve(false));
      server.listen(port, "127.0.0.1", () => resolve(true));
    });
    if (!listens) continue;
    server.close();
    await once(server, "close");
    return port;
  }
}

const FIRST_PORT = 12_000;
const LAST_PORT = 32_000;
/** A port is returned only once, because its server may not have started yet, or be restarting. */
const givenPorts = new Set<number>();
