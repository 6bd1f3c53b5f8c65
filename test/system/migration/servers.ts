/** Real Redis and Valkey servers with a working directory, and the import and export commands. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { Redis } from "ioredis";
import { expect, onTestFinished, type TestContext } from "vitest";
import { type Invocation, readInvocation } from "../../../src/cli/arguments/options.ts";
import { snapshot } from "../../../src/cli/snapshot/snapshot.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { freePort } from "../helpers/other-servers.ts";
import { requireProgram, requireServer } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";

export const HOST = "127.0.0.1";

export type ServerName = "redis-server" | "redis-8.8" | "valkey-9.1";

export interface Endpoint {
  readonly port: number;
  readonly client: Redis;
}

/** Opens a client that is closed when the test ends. Integers stay exact as strings. */
export function connect(port: number, password?: string): Endpoint {
  const client = new Redis(port, HOST, {
    ...(password === undefined ? {} : { password }),
    stringNumbers: true,
    enableReadyCheck: false,
    maxRetriesPerRequest: null,
    retryStrategy: () => 20,
  });
  client.on("error", () => {});
  onTestFinished(() => client.disconnect());
  return { port, client };
}

/** Starts a server, and waits until it has loaded the files in `dir`. */
export async function startServer(
  context: TestContext,
  name: ServerName,
  dir: string,
  ...flags: string[]
): Promise<Endpoint & { stop(): Promise<void> }> {
  const program =
    name === "redis-server" ? requireProgram(context, name) : requireServer(context, name);
  const port = await freePort();
  const place = ["--bind", HOST, "--port", String(port), "--dir", dir, "--save", ""];
  const server = spawn(program, [...place, ...flags], { stdio: ["ignore", "pipe", "ignore"] });
  onTestFinished(() => void server.kill("SIGKILL"));
  const exited = once(server, "close");
  let log = "";
  let hasExited = false;
  server.stdout.on("data", (chunk) => (log += chunk));
  void exited.then(() => (hasExited = true));
  await until(() => hasExited || log.includes("Ready to accept connections"));
  if (hasExited) throw new Error(`${name} did not start:\n${log}`);
  const endpoint = connect(port);
  const stop = async () => {
    endpoint.client.disconnect();
    server.kill("SIGTERM");
    await exited;
  };
  return { ...endpoint, stop };
}

/** Starts a standalone node that is closed when the test ends. */
export async function startStandalone(options: CreateNodeOptions = {}): Promise<Endpoint> {
  const node = await createNode({ listen: `${HOST}:0`, ...options });
  onTestFinished(() => node.close());
  await node.ready();
  return connect(node.address.port, options.password);
}

/** Runs `ringlet snapshot` in this process. Resolves to its summary line, or rejects. */
export const runSnapshot = (...args: string[]): Promise<string> => runSnapshotWith({}, ...args);

/** Like runSnapshot(), with environment variables. */
export function runSnapshotWith(env: Record<string, string>, ...args: string[]): Promise<string> {
  const invocation: Invocation = readInvocation(["snapshot", ...args], env);
  if (invocation.command !== "snapshot") throw new Error("not a snapshot command");
  return snapshot(invocation.options, { write: () => {} });
}

export const importInto = ({ port }: Endpoint, path: string, ...flags: string[]): Promise<string> =>
  runSnapshot("import", path, "--node", `${HOST}:${port}`, ...flags);

export const exportFrom = ({ port }: Endpoint, path: string, ...flags: string[]): Promise<string> =>
  runSnapshot("export", path, "--node", `${HOST}:${port}`, ...flags);

/** Runs commands that are written as lines of words, and expects that all succeed. */
export async function runLines({ client }: Endpoint, ...lines: string[]): Promise<void> {
  for (const line of lines) {
    const [name, ...args] = line.split(" ");
    await expect(client.call(name!, ...args), line).resolves.not.toBeInstanceOf(Error);
  }
}

/** Encodes commands that are written as lines of words, as an append-only file holds them. */
export function logOf(...lines: string[]): string {
  const encode = (words: string[]) =>
    `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
  return lines.map((line) => encode(line.split(" "))).join("");
}
