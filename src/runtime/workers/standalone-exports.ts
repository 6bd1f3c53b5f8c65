/// <reference path="../platform-types.ts" preserve="true" />
/**
 * The `ringlet/workers/standalone` entry point: `ringlet/workers` without the ring. Wrangler uploads
 * every WebAssembly module that an entry point imports, even if the Worker does not use it.
 */
export { RingletError } from "../../base/errors.ts";
export type { Logger } from "../../base/logger.ts";
export { type ScanKeysOptions, scanKeys } from "../../client/scan-keys.ts";
export { collections } from "../../node-lifecycle/groups.ts";
export type { DurableNodeClass, NodeObject, NodeObjectClass } from "./object-api.ts";
export { type NodeStub, objectClient } from "./object-client.ts";
export type { NodeObjectOptions } from "./object-options.ts";
export { type ShardedClient, type ShardOptions, shardedClient } from "./shards/client.ts";
export type { ObjectNamespace } from "./shards/objects.ts";
export type { ShardBy } from "./shards/plan.ts";
export { nodeObject } from "./standalone-object.ts";
