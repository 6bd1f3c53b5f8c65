/** Creates edge nodes on Node.js. This module is loaded on first use. */
import type { EdgeNode } from "../../edge/edge-node.ts";
import { type CreateEdgeNodeOptions, edgeNodeMaker } from "../web/create-node.ts";
import { loadCodec } from "./codec.ts";

const make = edgeNodeMaker(loadCodec);

export async function createEdgeNode(options: CreateEdgeNodeOptions): Promise<EdgeNode> {
  // Node.js has a built-in WebSocket since version 22.
  const WebSocket = options.WebSocket ?? globalThis.WebSocket ?? (await import("ws")).WebSocket;
  return make({ ...options, WebSocket });
}
