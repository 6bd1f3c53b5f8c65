/**
 * The public createNode() of Node.js, Deno and Bun. It creates a standalone node, a cluster member
 * or an edge node.
 */

import type { As, DefaultFormat } from "../../client/call-options.ts";
import type { AnyFormat } from "../../client/reply-format.ts";
import type { EdgeNode } from "../../edge/edge-node.ts";
import type { CreateEdgeNodeOptions } from "../web/create-node.ts";
import { startEmbedded } from "./background-node.ts";
import { type Node, readCreateOptions, startWithOptions } from "./create-node.ts";
import type { CreateNodeOptions } from "./node-options.ts";

/**
 * Creates an edge node, which connects to a cluster member over a WebSocket and reconnects
 * automatically. Await `ready()` to wait for the connection.
 *
 * Rejects with RingletError EDGE_CANNOT for options that only members support, BAD_SETTING for
 * other invalid options, or BAD_URL.
 *
 * @example
 * const node = await createNode({ role: "edge", connect: "wss://node.example:8104" });
 */
export function createNode<F extends AnyFormat = "bytes">(
  options: CreateEdgeNodeOptions & Partial<As<F>>,
): Promise<EdgeNode<DefaultFormat<F>>>;
/**
 * Starts a Redis-compatible node in this process, and resolves when it has started. By default the
 * node is standalone, holds its data in memory, opens no port, and reports warnings and errors on
 * standard error.
 *
 * A standalone node without listeners keeps the process alive only while the application waits for
 * it: during a call, and while a subscription, a change stream or an adapter's connection is open,
 * or `closed` is awaited. Before the process exits, it stores its data as close() does, and sets the
 * exit code to 1 if that fails.
 *
 * If startup fails, nothing is left running, and the promise rejects with a RingletError:
 * - BAD_SETTING: an option is unknown or invalid.
 * - BAD_CONF_FILE: `confFile` cannot be read or has errors. The message names each file and line.
 * - LISTEN_*: the node cannot listen on an address.
 * - DATA_*, DISK_*: the data directory cannot be used.
 * - BUCKET_*: the bucket cannot be used. While it is unavailable, or is the home of another
 *   process, the call waits instead. `signal` cancels the wait.
 * - TLS_*: a certificate or key cannot be used.
 * - TICKET_KEYS_*, TICKETS_BEHIND: the ticket keys cannot be used.
 * - BAD_ACL_FILE: the configured ACL users cannot be used.
 * - ENTROPY_*: the snapshot options are invalid.
 * - BACKEND_LISTEN: `memcachedListen` was combined with a memcached backend.
 * - Other codes: the cluster configuration is invalid, or the node cannot join the cluster.
 *
 * @example
 * const node = await createNode({ listen: "127.0.0.1:0" });
 * try {
 *   await node.set("greeting", "hello");
 *   console.log(node.url); // Pass this URL to any Redis client.
 * } finally {
 *   await node.close();
 * }
 */
export function createNode<F extends AnyFormat = "bytes">(
  options?: CreateNodeOptions & Partial<As<F>>,
): Promise<Node<DefaultFormat<F>>>;
export function createNode(
  options: CreateEdgeNodeOptions | CreateNodeOptions = {},
): Promise<unknown> {
  if (!isForEdge(options)) return createServingNode(options);
  return import("./create-edge-node.ts").then(({ createEdgeNode }) => createEdgeNode(options));
}

async function createServingNode(options: CreateNodeOptions): Promise<Node> {
  return (await startEmbedded(await readCreateOptions(options), startWithOptions)).node;
}

/** Returns true for the options of an edge node. JavaScript callers may pass any value. */
function isForEdge(
  options: CreateEdgeNodeOptions | CreateNodeOptions,
): options is CreateEdgeNodeOptions {
  return typeof options === "object" && options !== null && "role" in options;
}
