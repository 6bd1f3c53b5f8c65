/// <reference path="../platform-types.ts" preserve="true" />
/** The `ringlet/web` entry point for workerd: edge nodes and clients. */
import { type CreateClient, clientMaker } from "../web/client.ts";
import { type CreateEdgeNode, edgeNodeMaker } from "../web/create-node.ts";
import { loadClientCodec } from "./client-codec.ts";

export * from "../web/client-exports.ts";

/** Creates a client that sends Redis commands over a WebSocket. See {@link CreateClient}. */
export const createClient: CreateClient = clientMaker(loadClientCodec);

/** Creates an edge node, which reconnects automatically. See {@link CreateEdgeNode}. */
export const createNode: CreateEdgeNode = edgeNodeMaker(loadClientCodec);
