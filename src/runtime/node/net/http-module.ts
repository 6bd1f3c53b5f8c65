/**
 * Use this in place of an import of node:http. An import reads every export, and the export WebSocket
 * loads the whole client of fetch(). On Node.js 24, that takes 20 ms and 13 MB.
 */
export const http = process.getBuiltinModule("node:http");
