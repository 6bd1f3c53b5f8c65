// `ringlet dev`: runs the nodes of a ring as child processes until it is told to end, and does what is typed meanwhile.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { askRing } from "../ask.ts";
import { paintOf } from "../colours.ts";
import { httpGet } from "../http-get.ts";
import type { DevOptions } from "../options.ts";
import { CannotAskError, CannotStartError } from "../refusals.ts";
import { ringText } from "../ring.ts";
import { statusText } from "../status.ts";
import { StopRequest } from "../stop-request.ts";
import { textTable } from "../text-table.ts";
import { WIDTH, wrap } from "../wrap.ts";
import { DevNode } from "./dev-node.ts";
import { ORDERS_TEXT, readOrder } from "./orders.ts";
import { DEV_HOST, planNodes, wantedPorts } from "./plan.ts";
import { findFreePorts } from "./ports.ts";
import { repairDemo } from "./repair-demo.ts";

/** How long the nodes may take to reach each other before the table is printed anyway, in ms. */
const RING_TIMEOUT_MS = 10_000;
const RING_POLL_MS = 50;

/** Runs the nodes; resolves to the exit code when all have ended: 1 where a demonstration has not shown what it should. Throws CannotStartError. */
export async function dev(options: DevOptions): Promise<number> {
  const stop = new StopRequest();
  // It is for nodes, which have files to read again; theirs is their own.
  process.on("SIGHUP", () => {});
  const { ports, messages } = await findFreePorts(wantedPorts(options.nodes, options.port));
  for (const message of messages) say(message);
  // Until all are there, they log that they do not find each other.
  let isQuiet = true;
  // What is demonstrated once with a disk needs one.
  const folder =
    options.demo === "repair" ? mkdtempSync(join(tmpdir(), "ringlet-demo-")) : undefined;
  const nodes = planNodes(ports, options.logLevel, { folder, isStrict: options.isStrict }).map(
    (plan) =>
      new DevNode(plan, (line) => {
        if (!isQuiet) say(fitted(`[${plan.number}] ${line}`));
      }),
  );
  // Whatever ends this process ends them too.
  process.on("exit", () => {
    for (const node of nodes) node.kill();
    if (folder !== undefined) rmSync(folder, { recursive: true, force: true });
  });
  await startAll(nodes, stop);
  await Promise.race([waitForRing(nodes), stop.requested]);
  if (folder !== undefined && !stop.isRequested) {
    const isShown = await Promise.race([repairDemo({ nodes, folder, say }), stop.requested]);
    await Promise.all(nodes.map((node) => node.stop()));
    return isShown === false ? 1 : 0;
  }
  if (!stop.isRequested) {
    isQuiet = false;
    say(introduction(nodes));
    takeOrders(nodes, stop);
  }
  await stop.requested;
  await Promise.all(nodes.map((node) => node.stop()));
  return 0;
}

async function startAll(nodes: readonly DevNode[], stop: StopRequest): Promise<void> {
  const ready = await Promise.all(nodes.map((node) => node.start()));
  const failed = nodes[ready.indexOf(false)];
  if (failed === undefined || stop.isRequested) return;
  await Promise.all(nodes.map((node) => node.stop()));
  throw new CannotStartError(`node ${failed.plan.number} did not start: ${failed.lastWords}`);
}

/** Resolves when every node answers requests, or has had the time to. */
async function waitForRing(nodes: readonly DevNode[]): Promise<void> {
  const deadline = performance.now() + RING_TIMEOUT_MS;
  for (const { plan } of nodes) {
    while (performance.now() < deadline) {
      const stats = { host: DEV_HOST, port: plan.ports.stats };
      const answer = await httpGet(stats, "/readyz").catch(() => undefined);
      if (answer?.status === 200) break;
      await new Promise((resolve) => setTimeout(resolve, RING_POLL_MS));
    }
  }
}

function introduction(nodes: readonly DevNode[]): string {
  const rows = nodes.map(({ plan: { number, rack, ports }, pid }) => [
    String(number),
    rack,
    `${DEV_HOST}:${ports.clients}`,
    `${DEV_HOST}:${ports.peers}`,
    `http://${DEV_HOST}:${ports.stats}`,
    String(pid ?? "exited"),
  ]);
  const columns = ["NODE", "RACK", "CLIENTS", "PEERS", "HTTP", "PID"];
  const table = textTable(columns, rows, { paint: paintOf(process.stdout) });
  const last = nodes.at(-1)!;
  const { number, ports } = last.plan;
  const [first] = nodes;
  const stats = ["--stats", `${DEV_HOST}:${first!.plan.ports.stats}`];
  const runs =
    nodes.length === 1
      ? "One node is running."
      : `${nodes.length} nodes are running, one per rack. Each holds a full copy of the data.`;
  return [
    `\n${wrap(`${runs} The data is discarded on exit.`)}\n`,
    table,
    `Connect:         redis-cli -p ${first!.plan.ports.clients}`,
    "Show status:     type status or ring here, or run in another terminal:",
    command(["status", ...stats]),
    `Kill node ${number}:     type kill ${number} here, or run in another terminal: kill -9 ${last.pid}`,
    `Restart it:      type start ${number} here, or run in another terminal:`,
    command(last.plan.args),
    `                 It reuses port ${ports.clients}. Status shows up once it has caught up.`,
    `\nType ${ORDERS_TEXT}. Ctrl-C stops all nodes.`,
  ].join("\n");
}

/** A command of ringlet as a shell in this folder takes it, in lines that fit a terminal. */
function command(args: readonly string[]): string {
  const main = relative(process.cwd(), fileURLToPath(new URL("../main.js", import.meta.url)));
  // A flag and its value stay together.
  const parts = [main, ...args]
    .map((word) => `${word.startsWith("--") ? "\n" : " "}${quoted(word)}`)
    .join("")
    .split("\n");
  const lines = ["  node"];
  for (const part of parts) {
    const line = `${lines.at(-1)} ${part.trim()}`;
    if (line.length + " \\".length <= WIDTH) lines[lines.length - 1] = line;
    else lines.push(`    ${part.trim()}`);
  }
  return lines.join(" \\\n");
}

function quoted(word: string): string {
  return /^[\w.,:/=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** Does what is typed. The end of a terminal's input (Ctrl-D) ends all; of any other input, nothing. */
function takeOrders(nodes: readonly DevNode[], stop: StopRequest): void {
  const lines = createInterface({ input: process.stdin, terminal: false });
  lines.on("line", (line) => {
    obey(line, nodes, stop).catch((error: unknown) => say(String(error)));
  });
  lines.on("close", () => {
    if (process.stdin.isTTY) stop.request("the end of the input");
  });
}

async function obey(line: string, nodes: readonly DevNode[], stop: StopRequest): Promise<void> {
  const order = readOrder(line, nodes.length);
  switch (order.kind) {
    case "nothing":
      return;
    case "wrong":
      say(order.message);
      return;
    case "quit":
      stop.request("quit");
      return;
    case "kill": {
      const node = nodes[order.node - 1]!;
      if (node.pid === undefined) say(`node ${order.node} is not running in this terminal`);
      else node.kill();
      return;
    }
    case "start": {
      const node = nodes[order.node - 1]!;
      if (node.pid !== undefined)
        say(`node ${order.node} is already running as process ${node.pid}`);
      else if (await node.start()) say(`[${order.node}] restarted as process ${node.pid}`);
      return;
    }
    case "ring":
    case "status":
      say(await tell(order.kind, nodes));
      return;
  }
}

/** What the first node that answers says. */
async function tell(what: "ring" | "status", nodes: readonly DevNode[]): Promise<string> {
  for (const { plan } of nodes) {
    try {
      const ring = await askRing({ stats: { host: DEV_HOST, port: plan.ports.stats } });
      const paint = paintOf(process.stdout);
      const text = what === "ring" ? ringText(ring, paint) : statusText(ring, Date.now(), paint);
      return text.trimEnd();
    } catch (error) {
      if (!(error instanceof CannotAskError)) throw error;
    }
  }
  return "no node is responding";
}

/** A line of a log: as it is for programs, broken for a person. */
const fitted = (line: string): string => (process.stdout.isTTY ? wrap(line, "    ") : line);

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}
