/// <reference path="../platform-types.ts" preserve="true" />
/** The `ringlet/web` entry point for Vercel's edge runtime: edge nodes and clients. */
import { createClientCodec } from "../../codec/client-codec.ts";
import module from "../../codec.wasm?module";
import { type CreateClient, clientMaker } from "../web/client.ts";
import { type CreateEdgeNode, edgeNodeMaker } from "../web/create-node.ts";

export * from "../web/client-exports.ts";

const loadClientCodec = () => createClientCodec(module);

/** Creates a client that sends Redis commands over a WebSocket. See {@link CreateClient}. */
export const createClient: CreateClient = clientMaker(loadClientCodec);

/** Creates an edge node, which reconnects automatically. See {@link CreateEdgeNode}. */
export const createNode: CreateEdgeNode = edgeNodeMaker(loadClientCodec);
