/// <reference path="../platform-types.ts" preserve="true" />
/** The `ringlet/workers` entry point: nodes in Durable Objects. */

export type { RegionName } from "../../regions/places.ts";
export { type MemberObjectOptions, memberObject } from "./member.ts";
export type { RegionalObjectOptions, RegionNamespace } from "./regions/options.ts";
export type { RegionalClient } from "./regions/regional-client.ts";
export { type RegionalObjectClass, regionalObject } from "./regions/regional-object.ts";
export * from "./standalone-exports.ts";
