// The data and the clients that the benchmark of replicas shares with its measuring processes.

import { WebSocket } from "ws";
import { load } from "./unexported.ts";

export const SIDES = ["replica", "ioredis", "node-redis"] as const;
export type Side = (typeof SIDES)[number];
export const READS = ["GET", "HGETALL", "ZRANGE"] as const;
export type ReadName = (typeof READS)[number];

/** The number of strings and of hashes, the size of the sorted sets, and the length of a range. */
export const KEYS = 10_000;
export const SORTED = { keys: 100, members: 1000 } as const;
export const RANGE = 10;

/** Returns a client whose replica is fresh. `received` gets the size of each WebSocket message. */
export async function openReplica(
  port: number,
  prefix: string,
  received?: (bytes: number) => void,
) {
  const { createClient } =
    await load<typeof import("../dist/runtime/web/exports.js")>("lib/web.js");
  const { replica } =
    await load<typeof import("../dist/runtime/web/replica/exports.js")>("lib/replica.js");
  class CountingSocket extends WebSocket {
    constructor(url: string) {
      super(url);
      this.on("message", (data: ArrayBuffer) => received!(data.byteLength));
    }
  }
  const socket = received === undefined ? (globalThis.WebSocket ?? WebSocket) : CountingSocket;
  const db = createClient({
    url: `ws://127.0.0.1:${port}`,
    as: "text",
    WebSocket: socket as unknown as typeof globalThis.WebSocket,
    replica: replica({ prefixes: prefix }),
  });
  await db.replica.ready;
  return db;
}
