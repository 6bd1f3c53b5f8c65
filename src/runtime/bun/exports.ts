/// <reference path="../platform-types.ts" preserve="true" />
/**
 * The `ringlet/bun` entry point. Bun runs the Node.js implementation, with its own `node:` modules,
 * `ws` and native package support.
 */
export * from "../node/exports.ts";
