/** Nodes that outlive the modules that create them, for development servers that reload code. */
import { wrongOption } from "../../base/options/options.ts";
import { SettingError } from "../../base/settings/setting-error.ts";
import { createNode, type Node } from "./create-node.ts";
import type { CreateNodeOptions } from "./node-options.ts";

interface Shared {
  readonly node: Promise<Node>;
  /** The options that the node was started with. See describe(). */
  readonly options: ReadonlyMap<string, string>;
}

/**
 * The property of `globalThis` that holds the shared nodes by name. A module variable would not
 * work, because frameworks bundle and evaluate this module several times in one process.
 */
const NODES = Symbol.for("ringlet.sharedNodes");

/**
 * Returns this process's shared node, and starts it with createNode() on the first call. Later
 * calls return the same node, also after Next.js or Vite has reloaded the calling module. After the
 * node has closed or failed to start, the next call starts a new node.
 *
 * Next.js also evaluates modules in helper processes, such as those of `next build`. There, this
 * function returns an empty standalone node that leaves the data directory and the ports free.
 *
 * Rejects with the errors of createNode(), or with BAD_SETTING if the node is running with
 * different options.
 *
 * @param name Distinguishes several shared nodes in one process.
 *
 * @example
 * const node = await sharedNode({ listen: false, data: "./data" });
 */
export async function sharedNode(options: CreateNodeOptions = {}, name = "default"): Promise<Node> {
  if (typeof options !== "object" || options === null) {
    throw wrongOption("options", "an object, as in { listen: false }", options);
  }
  const global = globalThis as { [NODES]?: Map<string, Shared> };
  global[NODES] ??= new Map();
  const nodes = global[NODES];
  const described = describe(options);
  const running = nodes.get(name);
  if (running !== undefined) {
    for (const option of [...described.keys(), ...running.options.keys()]) {
      if (described.get(option) === running.options.get(option)) continue;
      throw new SettingError(
        option,
        `the shared node "${name}" is already running with a different value: restart the process to apply the change, or pass another name as the second argument of sharedNode()`,
      );
    }
    return running.node;
  }
  const node = start(options);
  nodes.set(name, { node, options: described });
  const forget = () => nodes.delete(name);
  node.then(({ closed }) => closed.then(forget), forget);
  return node;
}

async function start(options: CreateNodeOptions): Promise<Node> {
  if (isNextHelper()) {
    const password = options.requirepass ?? options.password;
    return createNode({ listen: options.listen === false ? false : "127.0.0.1:0", password });
  }
  if ((await import("node:cluster")).default.isWorker) {
    process.emitWarning(
      "sharedNode() was called in a node:cluster worker, so this worker has its own node and data. To share the data, start the node in the primary process and connect to its URL: see docs/library/bundlers.md.",
      { code: "RINGLET_CLUSTER_WORKER" },
    );
  }
  return createNode(options);
}

/**
 * Returns true in a Next.js process that serves no requests: the build, or the worker in which the
 * development server inspects dynamic routes.
 */
function isNextHelper(): boolean {
  const { NEXT_PHASE, IS_NEXT_WORKER, NODE_ENV } = process.env;
  return (
    NEXT_PHASE === "phase-production-build" ||
    (IS_NEXT_WORKER === "true" && NODE_ENV === "development")
  );
}

/** Options that hold application objects, which each reload creates again. */
const NOT_COMPARED = /^(log|shutdown|snapshotSource|snapshotSink|capabilities)$/;

/** Returns the value of each option as JSON, so that options compare equal across reloads. */
function describe(options: CreateNodeOptions): ReadonlyMap<string, string> {
  const compared = Object.entries(options).filter(([name]) => !NOT_COMPARED.test(name));
  return new Map(compared.map(([name, value]) => [name, JSON.stringify(value, bigintAsText)]));
}

const bigintAsText = (_name: string, value: unknown) =>
  typeof value === "bigint" ? String(value) : value;
