/** `createNode` where a node can only be at the edge of a cluster. */

import type { ClientCodec } from "../../codec/client-codec.ts";
import { EdgeNode } from "../../edge/edge-node.ts";
import { type EdgeNodeOptions, readEdgeOptions } from "../../edge/edge-options.ts";
import { WEB_READERS } from "./client.ts";
import { onWake } from "./wake.ts";
import { webRuntime } from "./web-runtime.ts";
import { dialWebSocket, noWebSocket, type WebSocketClass } from "./web-socket.ts";

export interface CreateEdgeNodeOptions extends EdgeNodeOptions {
  /** The class of WebSockets; by default the runtime's own. */
  readonly WebSocket?: WebSocketClass | undefined;
}

/**
 * Makes a node at the edge of a cluster, which begins to connect. Rejects with RingletError EDGE_CANNOT for what only a member can,
 * BAD_SETTING for other options that there are not, BAD_URL for an address that is none, and NO_WEBSOCKET.
 *
 * @example
 * const node = await createNode({ role: "edge", connect: "wss://node.example:8104" });
 * await node.set("greeting", "hello");
 */
export type CreateEdgeNode = (options: CreateEdgeNodeOptions) => Promise<EdgeNode>;

/** createNode() of a runtime, with its way of loading the codec. */
export function edgeNodeMaker(loadCodec: () => ClientCodec): CreateEdgeNode {
  return async (options) => {
    const { addresses, password } = readEdgeOptions(options, WEB_READERS);
    const { WebSocket = globalThis.WebSocket } = options;
    if (WebSocket === undefined) throw noWebSocket();
    return new EdgeNode({
      runtime: webRuntime,
      codec: loadCodec(),
      addresses,
      onWake,
      dial: (address) => dialWebSocket(address, WebSocket),
      password,
    });
  };
}
