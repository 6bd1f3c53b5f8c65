/// <reference path="../platform-types.ts" preserve="true" />
/**
 * The `ringlet/web` entry point: edge nodes and clients for environments without TCP, such as
 * browsers.
 */
import { type CreateClient, clientMaker } from "./client.ts";
import { loadClientCodec } from "./client-codec.ts";
import { type CreateEdgeNode, edgeNodeMaker } from "./create-node.ts";

export * from "./client-exports.ts";

/** Creates a client that sends Redis commands over a WebSocket. See {@link CreateClient}. */
export const createClient: CreateClient = clientMaker(loadClientCodec);

/** Creates an edge node, which reconnects automatically. See {@link CreateEdgeNode}. */
export const createNode: CreateEdgeNode = edgeNodeMaker(loadClientCodec);
