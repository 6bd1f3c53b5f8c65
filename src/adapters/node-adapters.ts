/** The `ringlet/adapters` entry point for Node.js, whose version 20 has no global WebSocket. */
import { ioredisOptionsWith, type ioredisOptions as portable } from "./ioredis.ts";

export * from "./adapters.ts";

export const ioredisOptions: typeof portable = (target, options) =>
  ioredisOptionsWith(async () => (await import("ws")).WebSocket, target, options);
