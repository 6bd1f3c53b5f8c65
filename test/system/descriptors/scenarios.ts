// Scenarios in which a real node runs out of file descriptors, or loses its output.
import { once } from "node:events";
import { Agent, get } from "node:http";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished } from "vitest";
import { CHILD_FLAGS } from "../../v8-flags.ts";
import { RawClient } from "../differential/raw-client.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { type RunningNode, type RunOptions, runRinglet, startNode } from "../helpers/harness.ts";
import { proxyFlags, temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";

export const HOST = "127.0.0.1";
export const STATS = ["--stats-listen", `${HOST}:0`];
export const OK = "+OK\r\n";
const LIMIT = 256;
const LEAKED = 300;
const SHORTAGE = /too few free file descriptors/;

/** Returns `run` with a limit of 256 descriptors. */
export function limited(run: RunOptions = {}): RunOptions {
  const program = [run.node ?? process.execPath, ...(run.nodeFlags ?? CHILD_FLAGS)];
  const nodeFlags = ["-c", `ulimit -n ${LIMIT}; exec "$0" "$@"`, ...program];
  return { ...run, node: "/bin/sh", nodeFlags };
}

/** Connects, and returns a function that sends a command and resolves to its raw reply. */
export async function session(port: number) {
  const client = await RawClient.connect({ host: HOST, port });
  onTestFinished(() => client.close());
  const send = async (line: string) => (await client.send([line.split(" ")]))[0]!;
  await send("PING");
  return send;
}

/** Resolves to whether a new connection is served. */
export async function accepts(port: number): Promise<boolean> {
  const socket = connect(port, HOST);
  socket.write("PING\r\nQUIT\r\n");
  return (await text(socket).catch(() => "")).startsWith("+PONG");
}

/** Requests a page, by default over a new connection. */
export const page = (url: string, agent: Agent | false = false) =>
  new Promise<string>((resolve, reject) => {
    get(url, { agent }, (response) => resolve(text(response))).on("error", reject);
  });

/** Opens 300 connections that never close their side, and waits until the node has closed `closed`. */
export async function leak(to: number | string, closed = 100) {
  const replies: string[] = [];
  const address = typeof to === "string" ? { path: to } : { host: HOST, port: to };
  const sockets = Array.from({ length: LEAKED }, () => {
    let reply = "";
    return connect({ ...address, allowHalfOpen: true })
      .on("data", (bytes) => (reply += bytes))
      .on("end", () => replies.push(reply))
      .on("error", () => replies.push(reply));
  });
  const close = () => {
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(close);
  await until(
    () => replies.length >= closed,
    () => `the node has closed ${replies.length} connections at ${to}`,
  );
  return { replies, sockets, close };
}

/** Starts a server whose system calls can fail. faulty-server.mjs lists the faults. */
export async function startFaulty(flags: readonly string[], run: RunOptions = {}) {
  const server = createServer().listen(0, HOST);
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const connected = once(server, "connection");
  const env = { ...run.env, FAULT_PORT: String((server.address() as AddressInfo).port) };
  const main = join(import.meta.dirname, "faulty-server.mjs");
  const node = await startNode({ ...limited(run), main, env, flags });
  const [control] = (await connected) as [Socket];
  control.on("error", () => {});
  const inject = async (fault: string) => {
    control.write(`${fault}\n`);
    await once(control, "data");
  };
  return Object.assign(node, { inject });
}

export async function leakToEveryListener(run?: RunOptions): Promise<void> {
  const [memcached, web] = (await freePorts(2)) as [number, number];
  const dir = temporaryFolder();
  const listeners = [
    "--memcached-listen",
    `${HOST}:${memcached}`,
    "--web-listen",
    `${HOST}:${web}`,
  ];
  const node = await startNode({ ...limited(run), flags: [...STATS, ...listeners, "--dir", dir] });
  const send = await session(node.port);
  const redis = await leak(node.port, LEAKED - 159);
  expect(redis.replies).toEqual(Array(LEAKED - 159).fill("-ERR max number of clients reached\r\n"));
  expect(await send("INFO stats")).toContain(`rejected_connections:${LEAKED - 159}\r\n`);
  await until(() => /"warn".*maxclients was lowered from 10000 to 160.* 10576/.test(node.stderr));
  expect(await send("CONFIG SET maxclients 209")).toMatch(/^-ERR .*try with 208/);
  expect(await send("CONFIG SET maxclients 160")).toBe(OK);

  const stats = Number(new URL(node.statsUrl).port);
  const others = [await leak(memcached, 284), await leak(web, 284), await leak(stats, 285)];
  expect(others[0]!.replies).toContain("SERVER_ERROR max number of clients reached\r\n");
  expect(await page(`${node.statsUrl}/healthz`)).toBe("ok\n");
  expect(await send("SAVE")).toBe(OK);

  for (const leaked of [redis, ...others]) leaked.close();
  await until(() => accepts(node.port));
  await expect.poll(() => page(`http://${HOST}:${web}/ping`)).toContain("PONG");
}

/** `meanwhile` runs while the server has no free descriptor. */
export async function exhaustServer(run?: RunOptions, meanwhile = async () => {}) {
  // With this limit, the first log line comes during the shortage.
  const flags = [...STATS, "--dir", temporaryFolder(), "--maxclients", "100"];
  const node = await startFaulty([...flags, "--log-level", "error"], run);
  const send = await session(node.port);
  const agent = new Agent({ keepAlive: true });
  onTestFinished(() => agent.destroy());
  // This opens the connection without loading any code. A health check would close it.
  await page(`${node.statsUrl}/unknown`, agent);
  expect(node.stderr).toBe("");

  await node.inject("exhaust");
  expect(await send("SET key value")).toBe(OK);
  expect(await send("INFO")).toMatch(/used_memory_rss:[1-9]/);
  expect(await page(`${node.statsUrl}/metrics`, agent)).toMatch(/resident_memory_bytes [1-9]/);
  expect(await send("SAVE")).toMatch(SHORTAGE);
  await until(() => node.stderr.endsWith("\n"));
  expect(JSON.parse(node.stderr)).toMatchObject({
    level: "error",
    reason: expect.stringMatching(SHORTAGE),
  });
  expect(await send("REPLICAOF NO ONE")).toMatch(SHORTAGE);
  expect(await page(`${node.statsUrl}/console/history`, agent).catch(String)).not.toMatch(/^\[/);
  const attempt = accepts(node.port);
  await meanwhile();

  await node.inject("release");
  await attempt;
  expect([await send("SAVE"), await send("REPLICAOF NO ONE")]).toEqual([OK, OK]);
  expect(await page(`${node.statsUrl}/console/history`)).toMatch(/^\[/);
  expect(await accepts(node.port)).toBe(true);
  return node;
}

export async function exhaustApplication(run?: RunOptions): Promise<void> {
  const main = join(import.meta.dirname, "application.mjs");
  const ending = await runRinglet([], { ...limited(run), main });
  expect(ending).toMatchObject({ code: 0, stderr: "" });
  const outcomes = (late: unknown) => ({
    set: "ok",
    info: "ok",
    script: late,
    health: late,
    http: late,
    cell: late,
  });
  expect(JSON.parse(ending.stdout)).toEqual({
    during: outcomes(expect.stringMatching(SHORTAGE)),
    after: outcomes("ok"),
  });
}

/** Makes the node log 2 MB, which is more than a pipe and the node's queue hold. */
export async function floodLog(node: RunningNode): Promise<void> {
  const send = await session(node.port);
  const script = "redis.log(redis.LOG_WARNING,('x'):rep(1000));".repeat(100);
  for (let i = 0; i < 20; i++) expect(await send(`EVAL ${script} 0`)).toBe("$-1\r\n");
}

/** Stops reading the log, and reads it again. Finally stops the node while its log is blocked or closed. */
export async function blockLog(
  node: RunningNode,
  stream: "stdout" | "stderr",
  end: "blocked" | "closed",
) {
  const reader = node.process[stream]!;
  const start = node[stream].lastIndexOf("\n") + 1;
  const block = reader.pause.bind(reader);
  block();
  await floodLog(node);
  reader.resume();
  await until(() => /"lines":\d+,"msg":"Log lines were dropped.*\n/.test(node[stream]));
  const lines = node[stream]
    .slice(start)
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line));
  const written = lines.filter((line) => JSON.stringify(line).includes("xxx")).length;
  expect(written + lines.find((line) => "lines" in line).lines).toBeGreaterThanOrEqual(2000);

  if (end === "closed") reader.destroy();
  else block();
  await floodLog(node);
  node.process.kill("SIGTERM");
  expect(await once(node.process, "exit")).toEqual([0, null]);
}

/** A proxy reconnects to its backend, whose name `times` lookups in a row fail to resolve. */
export async function failLookups(backend: number, codes: readonly string[], times: number) {
  const node = await startFaulty(await proxyFlags({ entry: `backend.test:${backend}:1` }, 0, []));
  const direct = await session(backend);
  for (const code of codes) {
    await node.inject(`lookup ${code} ${times}`);
    await direct("CLIENT KILL TYPE normal");
    await until(() => node.stderr.includes(code));
    const send = await session(node.port);
    await expect.poll(() => send("SET key value")).toBe(OK);
  }
  return node;
}

export async function serveExplicitMaximum(): Promise<void> {
  const node = await startNode({ ...limited(), flags: [...STATS, "--maxclients", "200"] });
  const send = await session(node.port);
  const { replies } = await leak(node.port, LEAKED - 199);
  expect(replies).toEqual(Array(LEAKED - 199).fill("-ERR max number of clients reached\r\n"));
  expect(await send("INFO clients")).toContain("connected_clients:200\r\n");
  expect(await page(`${node.statsUrl}/healthz`)).toBe("ok\n");
}
