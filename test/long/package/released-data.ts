// The data that tests store with an earlier release, and read with this build.
import { WebSocket } from "ws";
import { defineCell } from "../../../src/collections/collections.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { edgeNodeMaker } from "../../../src/runtime/web/create-node.ts";
import type { Command } from "../../fill.ts";
import type { ProbedWorker } from "./probed.ts";

export const OPTIONS = { password: "pass", isolateMemoryBytes: 4096 * 1024 ** 2 };

/** Writes that every release accepts, and the reads that show them. */
export const WRITES: readonly Command[] = [
  ["SET", "string", "value", "PXAT", 4_000_000_000_000],
  ["SET", "long", "x".repeat(1_500_000)],
  ["HSET", "hash", "a", 1, "b", 2],
  ["BGREWRITEAOF"],
  ["SET", "deleted", "value"],
  ["HDEL", "hash", "b"],
  ["DEL", "deleted"],
];
export const READS: readonly Command[] = [
  ["GET", "string"],
  ["GET", "deleted"],
  ["PEXPIRETIME", "string"],
  ["STRLEN", "long"],
  ["HGET", "hash", "a"],
  ["HGET", "hash", "b"],
];
export const EXPECTED = ["value", "null", "4000000000000", "1500000", "1", "null"];

export const TYPE_WRITES: readonly Command[] = [
  ["RPUSH", "list", ...Array.from({ length: 3000 }, (_, index) => index)],
  ["SADD", "set", "member"],
  ["ZADD", "zset", 1.5, "member"],
  ["XADD", "stream", "1-1", "field", "value"],
];
export const TYPE_READS: readonly Command[] = [
  ["LINDEX", "list", 2999],
  ["SISMEMBER", "set", "member"],
  ["ZSCORE", "zset", "member"],
  ["XRANGE", "stream", "-", "+"],
];
export const TYPES_EXPECTED = ["2999", "1", "1.5", "1-1,field,value"];

const CELL = defineCell<number>({ name: "cell", type: "cell@1" });

/** Sets the cell of an object if `value` is given, and returns what the cell holds. */
export async function useCell(worker: ProbedWorker, object: string, value?: number) {
  const node = await edgeNodeMaker(loadCodec)({
    role: "edge",
    connect: `ws://127.0.0.1:${worker.port}/client?object=${object}`,
    password: OPTIONS.password,
    WebSocket: WebSocket as unknown as typeof globalThis.WebSocket,
  });
  try {
    const cell = await CELL.writer(node);
    if (value !== undefined) await cell.set(value);
    return cell.value;
  } finally {
    await node.close();
  }
}
