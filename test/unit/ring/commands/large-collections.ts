// Commands that fill the key `k` with enough elements for a long removal.

import type { SimNode } from "../../../../src/sim/cluster.ts";
import { Elements } from "../../../../src/store/elements.ts";
import type { Command } from "./simulated-ring.ts";

export const SIZE = 24_000;
export const words = (text: string): Command => text.split(" ");
const numbers = (from: number, end: number) =>
  Array.from({ length: end - from }, (_, i) => String(from + i));
export const ALL = numbers(0, SIZE);

export const LIST = { fill: [["RPUSH", "k", ...ALL]], length: "LLEN" };
export const REPEATS = {
  fill: [["RPUSH", "k", ...ALL.map((n, i) => (i % 10_000 === 5 ? n : "x"))]],
  length: "LLEN",
};
export const SET = { fill: [["SADD", "k", ...ALL]], length: "SCARD" };
export const SORTED = { fill: [["ZADD", "k", ...ALL.flatMap((n) => [n, n])]], length: "ZCARD" };
export const STREAM = { fill: ALL.map((n) => words(`XADD k ${n}-1 f v`)), length: "XLEN" };

/** Returns the number of elements in a node's table, regardless of locks. */
export function storedSize({ served }: SimNode): number {
  const { store } = served!.node;
  return new Elements(store, 0, store.place(new TextEncoder().encode("k"))).size;
}
