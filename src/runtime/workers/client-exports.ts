/// <reference path="../platform-types.ts" preserve="true" />
/**
 * The `ringlet/workers/client` entry point: clients for a store in another Worker. It imports no
 * WebAssembly and nothing from Cloudflare, so that a development server on Node.js can load it.
 */
export { RingletError } from "../../base/errors.ts";
export { type ScanKeysOptions, scanKeys } from "../../client/scan-keys.ts";
export type { RegionName } from "../../regions/places.ts";
export type { NodeObject } from "./object-api.ts";
export { type NodeStub, objectClient } from "./object-client.ts";
export type { StoreClientOptions, StoreTarget } from "./store-client/options.ts";
export { type StoreClient, storeClient } from "./store-client/store-client.ts";
