/** Nodes that outlive the modules that create them, for development servers that reload code. */
import { wrongOption } from "../../base/options/options.ts";
import type { As, AsBytes, AsOrBytes, DefaultFormat } from "../../client/call-options.ts";
import type { AnyFormat } from "../../client/reply-format.ts";
import { type SharedNode, startEmbedded } from "./background-node.ts";
import { type Node, readCreateOptions, startWithOptions } from "./create-node.ts";
import { isNextHelper, standInOptions } from "./next-process.ts";
import { asksForPort, type CreateNodeOptions } from "./node-options.ts";
import { startOnce } from "./start-once.ts";

/** Returns this process's shared node, whose calls return the format `as` by default. */
export function sharedNode<F extends AnyFormat = "bytes">(
  options: CreateNodeOptions & As<F>,
  name?: string,
): Promise<Node<DefaultFormat<F>>>;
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
 * const node = await sharedNode({ data: "./data" });
 */
export function sharedNode<F extends AnyFormat = "bytes">(
  options?: CreateNodeOptions & AsOrBytes<F>,
  name?: string,
): Promise<Node<DefaultFormat<F>>>;
/** The signature for types that see only the last overload, such as Parameters. */
export function sharedNode<_F extends AnyFormat = "bytes">(
  options?: CreateNodeOptions & AsBytes,
  name?: string,
): Promise<Node>;
export async function sharedNode(
  options: CreateNodeOptions = {},
  name = "default",
): Promise<unknown> {
  if (typeof options !== "object" || options === null) {
    throw wrongOption("options", "an object, as in { listen: false }", options);
  }
  const shared = await startOnce({
    kind: "sharedNodes",
    name,
    options,
    whenChanged: `the shared node "${name}" is already running with a different value: restart the process to apply the change, or pass another name as the second argument of sharedNode()`,
    start: () => start(options),
  });
  return shared.node;
}

async function start(options: CreateNodeOptions): Promise<SharedNode> {
  if (isNextHelper()) {
    const hasFile = options.listen !== false && options.confFile !== undefined;
    return create(standInOptions(options, hasFile || asksForPort(options)));
  }
  if ((await import("node:cluster")).default.isWorker) {
    process.emitWarning(
      "sharedNode() was called in a node:cluster worker, so this worker has its own node and data. To share the data, start the node in the primary process and connect to its URL: see docs/library/bundlers.md.",
      { code: "RINGLET_CLUSTER_WORKER" },
    );
  }
  return create(options);
}

async function create(options: CreateNodeOptions): Promise<SharedNode> {
  return startEmbedded(await readCreateOptions(options), startWithOptions);
}
