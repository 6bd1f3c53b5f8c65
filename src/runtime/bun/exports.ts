/// <reference path="../platform-types.ts" preserve="true" />
/**
 * The `ringlet/bun` entry point. Bun runs the Node.js implementation, with its own `node:` modules
 * and `ws`.
 */
export * from "../node/exports.ts";
