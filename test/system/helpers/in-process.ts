// Runs `ringlet serve` in the test's process, which saves the start of Node.js and of the modules. The
// flags take the same path as in a real process, but there are no signals. Breadth runs use real
// processes.
import { onTestFinished } from "vitest";
import { atLevel, type Logger } from "../../../src/base/logger.ts";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import { warnOfOpenListeners } from "../../../src/cli/serve/open-listeners.ts";
import { readyLine } from "../../../src/cli/serve/ready-line.ts";
import { completed, drain, start } from "../../../src/cli/serve/serve.ts";
import type { ServeOptions } from "../../../src/cli/serve/serve-options.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { type NodeOptions, type RunningNode, startNode } from "./harness.ts";
import { inMemory } from "./in-memory.ts";
import { proxyFlags, type startBefore } from "./restartable-server.ts";

export interface ServedNode
  extends Pick<RunningNode, "host" | "port" | "statsUrl" | "stdout" | "stderr"> {
  /** Drains and closes the node. */
  stop(): Promise<unknown>;
}

export type ServeInProcessOptions = Pick<NodeOptions, "flags" | "env" | "keep">;

/** Like startNode(), for a node that needs no process of its own. */
export const serveInProcess = breadth<(options?: ServeInProcessOptions) => Promise<ServedNode>>(
  serveHere,
  startNode,
);

/** Like startBefore(), for a node that needs no process of its own. */
export async function serveBefore(
  ...[server, dataStore, ...lines]: Parameters<typeof startBefore>
): Promise<ServedNode> {
  return await serveInProcess({ flags: await proxyFlags(server, dataStore, lines) });
}

/** Like serveInProcess(), also in breadth runs. Use it if the test inspects its own process. */
export async function serveHere(options: ServeInProcessOptions = {}): Promise<ServedNode> {
  const { flags = [], env = {}, keep = false } = options;
  const listens = flags.includes("--listen") || env.RINGLET_LISTEN !== undefined;
  const listen = listens ? [] : ["--listen", "127.0.0.1:0"];
  const invocation = readInvocation(inMemory(["serve", ...listen, ...flags]), env);
  if (invocation.command !== "serve") throw new Error("the flags do not start a node");
  const lines: string[] = [];
  const log = atLevel(loggerInto(lines), invocation.options.logLevel);
  const node = await startWith(invocation.options, log);
  if (!keep) onTestFinished(() => node.close());
  warnOfOpenListeners(invocation.options, log);
  const { address, statsAddress } = node;
  return {
    host: address.host,
    port: address.port,
    statsUrl: statsAddress ? `http://${statsAddress.host}:${statsAddress.port}` : "",
    stdout: readyLine(node, invocation.options),
    get stderr() {
      return lines.join("");
    },
    stop: () => drain(node, log).then(() => node.close()),
  };
}

/** Starts a node as `ringlet serve` does. */
export async function startWith(options: ServeOptions, log: Logger): Promise<Node> {
  if (options.autopilot || options.settings.members) throw new Error("use a real process");
  const cluster = await completed(options.cluster, log);
  // The flags stop a server from tuning the garbage collector and the compiler of the test's process.
  const flags = ["--heap-growing-percent=0", "--invocation-count-for-turbofan=0"];
  process.execArgv.push(...flags);
  try {
    return await start(options, cluster, log, () => log.error("SHUTDOWN needs a real process."));
  } finally {
    for (const flag of flags) process.execArgv.splice(process.execArgv.lastIndexOf(flag), 1);
  }
}

/** Returns a logger that appends lines of JSON, as in the log of a process. */
export function loggerInto(lines: string[]): Logger {
  const say =
    (level: string): Logger["info"] =>
    (msg, fields) =>
      void lines.push(`${JSON.stringify({ level, ...fields, msg })}\n`);
  return { debug: say("debug"), info: say("info"), warn: say("warn"), error: say("error") };
}
