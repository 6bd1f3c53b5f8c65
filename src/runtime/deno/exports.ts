/// <reference path="../platform-types.ts" preserve="true" />
/**
 * The `ringlet/deno` entry point. Deno runs the Node.js implementation at comparable speed, with
 * its own `node:` modules.
 */
export * from "../node/exports.ts";
