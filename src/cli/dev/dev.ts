// Implements `ringlet dev`: runs a ring of child processes, and executes commands typed in the
// terminal.

import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { removeSync } from "../../runtime/node/files/busy-files.ts";
import { whyNot } from "../../runtime/node/files/named-file.ts";
import { commandLines, killCommand } from "../../runtime/node/local-shell.ts";
import { StopRequest } from "../../runtime/node/stop-request.ts";
import type { DevOptions } from "../arguments/options.ts";
import { askRing } from "../connect/ask.ts";
import { httpRequest } from "../connect/http-request.ts";
import { paintOf } from "../output/colours.ts";
import { textTable } from "../output/text-table.ts";
import { WIDTH, wrap } from "../output/wrap.ts";
import { CannotAskError, CannotStartError } from "../refusals.ts";
import { ringText } from "../status/ring.ts";
import { statusText } from "../status/status.ts";
import { summaryText } from "../status/summary.ts";
import { DatacenterLink } from "./datacenter-link.ts";
import { DevNode } from "./dev-node.ts";
import { COMMANDS_TEXT, parseDevCommand } from "./orders.ts";
import { DEV_HOST, datacenterOf, folderOf, planNodes, wantedPorts } from "./plan.ts";
import { findFreePorts } from "./ports.ts";
import { repairDemo } from "./repair-demo.ts";

/** Maximum time to wait for the nodes to connect to each other before printing the table, in ms. */
const RING_TIMEOUT_MS = 10_000;
const RING_POLL_MS = 50;

interface DevCluster {
  readonly nodes: readonly DevNode[];
  readonly datacenters: number;
  readonly link: DatacenterLink;
}

/**
 * Runs the nodes, and resolves to the exit code once all have exited. The code is 1 if a
 * demonstration failed. Throws CannotStartError.
 */
export async function dev(options: DevOptions): Promise<number> {
  const stop = new StopRequest();
  // Ignore SIGHUP. It makes a node reload its files, and each node handles that itself.
  process.on("SIGHUP", () => {});
  const { datacenters = 1, isStrict } = options;
  const free = await findFreePorts(
    wantedPorts(options.nodes * datacenters, options.port, options.statsPort, options.webPort),
  );
  for (const message of free.messages) print(message);
  const link = new DatacenterLink();
  const ports = await Promise.all(
    free.ports.map(async (own, i, { length }) => {
      if (datacenters === 1) return own;
      return { ...own, relay: await link.relay(datacenterOf(i, length, datacenters), own.peers) };
    }),
  );
  // Hide the logs during startup, when the nodes report that they cannot reach each other.
  let isQuiet = true;
  const folder = temporaryFolder();
  const nodes = planNodes(ports, options.logLevel, { folder, isStrict, datacenters }).map(
    (plan) =>
      new DevNode(plan, (line) => {
        // In a cut, each node warns several times about each node on the other side.
        const isExpected = link.isCut && options.logLevel === "warn" && line.startsWith("warn:");
        if (!isQuiet && !isExpected) print(wrap(`[${plan.number}] ${line}`, "    "));
      }),
  );
  // Kill the nodes however this process exits.
  process.on("exit", () => {
    for (const node of nodes) node.kill();
    removeSync(folder, { recursive: true, force: true });
  });
  await startAll(nodes, stop);
  await Promise.race([waitForRing(nodes), stop.requested]);
  if (options.demo === "repair" && !stop.isRequested) {
    const demo = repairDemo({ nodes, folder: folderOf(folder, nodes.length), print });
    const isShown = await Promise.race([demo, stop.requested]);
    await Promise.all(nodes.map((node) => node.stop()));
    return isShown === false ? 1 : 0;
  }
  if (!stop.isRequested) {
    isQuiet = false;
    print(introduction(nodes, datacenters));
    for (const node of nodes) {
      node.onUnexpectedExit = () => stop.isRequested || print(restartHelp(node));
    }
    readCommands({ nodes, datacenters, link }, stop);
  }
  await stop.requested;
  await Promise.all(nodes.map((node) => node.stop()));
  return 0;
}

/** Creates the directory for the data of all nodes. Throws CannotStartError. */
function temporaryFolder(): string {
  try {
    return mkdtempSync(join(tmpdir(), "ringlet-dev-"));
  } catch (error) {
    throw new CannotStartError(
      `the nodes cannot store their data in ${tmpdir()}: ${whyNot(tmpdir(), error)}. Set TMPDIR (TEMP on Windows) to a directory that this user can write to`,
    );
  }
}

async function startAll(nodes: readonly DevNode[], stop: StopRequest): Promise<void> {
  const ready = await Promise.all(nodes.map((node) => node.start()));
  const failed = nodes[ready.indexOf(false)];
  if (failed === undefined || stop.isRequested) return;
  await Promise.all(nodes.map((node) => node.stop()));
  throw new CannotStartError(`node ${failed.plan.number} did not start: ${failed.lastLogLine}`);
}

/** Resolves when every node is ready, or after RING_TIMEOUT_MS. */
async function waitForRing(nodes: readonly DevNode[]): Promise<void> {
  const deadline = performance.now() + RING_TIMEOUT_MS;
  for (const { plan } of nodes) {
    while (performance.now() < deadline) {
      const stats = { host: DEV_HOST, port: plan.ports.stats };
      const answer = await httpRequest(stats, "/readyz").catch(() => undefined);
      if (answer?.status === 200) break;
      await new Promise((resolve) => setTimeout(resolve, RING_POLL_MS));
    }
  }
}

function introduction(nodes: readonly DevNode[], datacenters: number): string {
  const rows = nodes.map(({ plan: { number, datacenter, rack, ports }, pid }) => [
    String(number),
    datacenters === 1 ? rack : `${datacenter}/${rack}`,
    `${DEV_HOST}:${ports.clients}`,
    `${DEV_HOST}:${ports.relay ?? ports.peers}`,
    `http://${DEV_HOST}:${ports.stats}`,
    String(pid ?? "exited"),
  ]);
  const columns = ["NODE", "RACK", "CLIENTS", "PEERS", "HTTP", "PID"];
  const table = textTable(columns, rows, { paint: paintOf(process.stdout) });
  const last = nodes.at(-1)!;
  const { number } = last.plan;
  const [first] = nodes;
  const where = datacenters === 1 ? "" : ` in ${datacenters} datacenters`;
  const linkHelp = [
    "Delay the link:  type delay 60 for 60 ms each way between the datacenters.",
    `Cut the link:    type cut to isolate ${last.plan.datacenter}, and heal to reconnect it.`,
  ];
  const webUrls = nodes.map(({ plan }) => `ws://${DEV_HOST}:${plan.ports.web}`).join(", ");
  const runs =
    nodes.length === 1
      ? "One node is running."
      : `${nodes.length} nodes are running${where}, one per rack. Each holds a full copy of the data.`;
  return [
    `\n${wrap(`${runs} The data is in temporary directories, which are deleted on exit.`)}\n`,
    table,
    `Connect:         npx ringlet cli -p ${first!.plan.ports.clients}`,
    ...(first!.plan.ports.web === undefined ? [] : [`Web clients:     ${webUrls}`]),
    `Open console:    http://${DEV_HOST}:${first!.plan.ports.stats}/`,
    `Show status:     type status here, or run npx ringlet status --stats ${DEV_HOST}:${first!.plan.ports.stats}`,
    `Kill node ${number}:     type kill ${number} here, or run in another terminal: ${killCommand(last.pid)}`,
    `Restart it:      type start ${number} here. Status says "up" once it has caught up.`,
    ...(datacenters === 1 ? [] : linkHelp),
    `\nType ${COMMANDS_TEXT}. Ctrl-C stops all nodes.`,
  ].join("\n");
}

/** Someone who has killed a node from another terminal may be unable to type in this one. */
const restartHelp = ({ plan: { number, args } }: DevNode): string =>
  `To restart node ${number}, type start ${number} here, or run in another terminal:\n${command(args)}`;

/** Formats a ringlet command for a shell in the current directory. */
function command(args: readonly string[]): string {
  const main = relative(process.cwd(), fileURLToPath(new URL("../main.js", import.meta.url)));
  return commandLines(["node", main, ...args], WIDTH);
}

/**
 * Executes commands from standard input. End of input (Ctrl-D) stops all nodes, but only if the
 * input is a terminal.
 */
function readCommands(cluster: DevCluster, stop: StopRequest): void {
  const lines = createInterface({ input: process.stdin, terminal: false });
  lines.on("line", (line) => {
    execute(line, cluster, stop).catch((error: unknown) => print(String(error)));
  });
  lines.on("close", () => {
    if (process.stdin.isTTY) stop.request("the end of the input");
  });
}

async function execute(line: string, cluster: DevCluster, stop: StopRequest): Promise<void> {
  const { nodes, datacenters, link } = cluster;
  const order = parseDevCommand(line, nodes.length, datacenters);
  switch (order.kind) {
    case "nothing":
      return;
    case "wrong":
      print(order.message);
      return;
    case "quit":
      stop.request("quit");
      return;
    case "kill": {
      const node = nodes[order.node - 1]!;
      if (node.pid === undefined) print(`node ${order.node} is not running in this terminal`);
      else node.kill();
      return;
    }
    case "start": {
      const node = nodes[order.node - 1]!;
      if (node.pid !== undefined)
        print(`node ${order.node} is already running as process ${node.pid}`);
      else if (await node.start()) print(`[${order.node}] restarted as process ${node.pid}`);
      return;
    }
    case "delay":
      link.delayMs = order.ms;
      print(`The delay between the datacenters is ${order.ms} ms each way.`);
      return;
    case "cut":
      link.cut(order.datacenter);
      print(
        `${order.datacenter} is cut off. Type status to see the lag, and heal to reconnect it.`,
      );
      return;
    case "heal":
      link.heal();
      print("The link is restored. The nodes reconnect and exchange the writes they missed.");
      return;
    case "ring":
    case "status":
      print(await report(order.kind, nodes));
      return;
  }
}

/** Returns the ring or status report from the first node that responds. */
async function report(what: "ring" | "status", nodes: readonly DevNode[]): Promise<string> {
  for (const { plan } of nodes) {
    try {
      const ring = await askRing({ stats: { host: DEV_HOST, port: plan.ports.stats } });
      const paint = paintOf(process.stdout);
      if (what === "ring") return ringText(ring, paint).trimEnd();
      if (!process.stdout.isTTY) return statusText(ring, Date.now(), paint).trimEnd();
      const full = command(["status", "--verbose", "--stats", `${DEV_HOST}:${plan.ports.stats}`]);
      const hint = `For the full report, run in another terminal:\n${full}`;
      return summaryText(ring, Date.now(), paint, hint).trimEnd();
    } catch (error) {
      if (!(error instanceof CannotAskError)) throw error;
    }
  }
  return "no node is responding";
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
