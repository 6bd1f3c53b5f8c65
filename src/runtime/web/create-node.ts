/** Implements createNode() for runtimes that support only edge nodes. */

import type { As, AsBytes, AsOrBytes, DefaultFormat } from "../../client/call-options.ts";
import type { AnyFormat } from "../../client/reply-format.ts";
import type { ClientCodec } from "../../codec/client-codec.ts";
import { EdgeNode } from "../../edge/edge-node.ts";
import { type EdgeNodeOptions, readEdgeOptions } from "../../edge/edge-options.ts";
import { WEB_READERS } from "./client.ts";
import { nodeDialer } from "./dial-node.ts";
import { onWake } from "./wake.ts";
import { webRuntime } from "./web-runtime.ts";
import { noWebSocket, type WebSocketClass } from "./web-socket.ts";

/** The options of createNode() for an edge node. */
export interface CreateEdgeNodeOptions extends EdgeNodeOptions {
  /** The WebSocket class. Defaults to the runtime's global class. */
  readonly WebSocket?: WebSocketClass | undefined;
}

/**
 * Creates an edge node, which starts connecting to a member in the background.
 *
 * Rejects with RingletError EDGE_CANNOT for options that only members support, BAD_SETTING for
 * other invalid options, BAD_URL for an invalid address, or NO_WEBSOCKET.
 *
 * @example
 * const node = await createNode({ role: "edge", connect: "wss://node.example:8104" });
 * await node.set("greeting", "hello");
 */
export type CreateEdgeNode = {
  <F extends AnyFormat = "bytes">(
    options: CreateEdgeNodeOptions & As<F>,
  ): Promise<EdgeNode<DefaultFormat<F>>>;
  <F extends AnyFormat = "bytes">(
    options: CreateEdgeNodeOptions & AsOrBytes<F>,
  ): Promise<EdgeNode<DefaultFormat<F>>>;
  <_F extends AnyFormat = "bytes">(options: CreateEdgeNodeOptions & AsBytes): Promise<EdgeNode>;
};

/** Builds createNode() from a runtime's codec loader. */
export function edgeNodeMaker(loadCodec: () => ClientCodec): CreateEdgeNode {
  return async (options: CreateEdgeNodeOptions): Promise<EdgeNode> => {
    const read = readEdgeOptions(options, WEB_READERS);
    const { WebSocket = globalThis.WebSocket } = options;
    if (WebSocket === undefined) throw noWebSocket();
    const dial = nodeDialer();
    return new EdgeNode({
      runtime: webRuntime,
      codec: loadCodec(),
      ...read,
      onWake,
      dial: (address) => dial(address, WebSocket),
    });
  };
}
