/// <reference path="../platform-types.ts" preserve="true" />
/** The `ringlet/web` entry point for workerd: edge nodes and clients. */
import { type CreateClient, clientMaker } from "../web/client.ts";
import { type CreateEdgeNode, edgeNodeMaker } from "../web/create-node.ts";
import { loadClientCodec } from "./client-codec.ts";
import { statelessClient } from "./stateless-client.ts";

export * from "../web/client-exports.ts";

/** Creates a client that uses HTTP, or a WebSocket with the option `object`. See {@link CreateClient}. */
export const createClient: CreateClient = clientMaker(loadClientCodec, statelessClient);

/** Creates an edge node, which reconnects automatically. See {@link CreateEdgeNode}. */
export const createNode: CreateEdgeNode = edgeNodeMaker(loadClientCodec);
