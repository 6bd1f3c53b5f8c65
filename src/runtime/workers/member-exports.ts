/// <reference path="../platform-types.ts" preserve="true" />
/** The `ringlet/workers` entry point: nodes in Durable Objects. */
export { type MemberObjectOptions, memberObject } from "./member.ts";
export * from "./standalone-exports.ts";
