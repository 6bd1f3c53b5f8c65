// Runs a command that takes longer than two failed health checks, through HAProxy. Runs alone.
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { IOREDIS } from "../../../bench/client-failover/settings.ts";
import { places, startCluster } from "../helpers/cluster-harness.ts";
import { startHaproxy } from "./haproxy.ts";

const COMMAND_MS = 6000;

it.for([
  ["a write that all strict members apply", ["--strict", "all"], true],
  ["a read at one strict member", ["--strict", "all"], false],
  ["a write that one ring member runs", [], true],
] as const)("%s runs once, and closes no connection", async ([, flags, writes], context) => {
  const cluster = await startCluster({ places: places(3), flags });
  await cluster.ready();
  const members = cluster.members.map(({ port, statsUrl }) => ({
    port,
    statsPort: Number(new URL(statsUrl).port),
  }));
  const port = await startHaproxy(context, { members });
  let closes = 0;
  const clients = members.map(() => new Redis(port, "127.0.0.1", IOREDIS.plain));
  for (const client of clients) {
    onTestFinished(() => client.disconnect());
    await client.on("close", () => closes++).ping();
  }
  const [client] = clients as [Redis];
  const names = Array.from({ length: 50_000 }, () => Math.random().toString(36));
  await client.rpush("{k}names", names as unknown as string);
  const output = writes ? ["STORE", "{k}sorted"] : ["LIMIT", "0", "1"];
  const sort = [writes ? "SORT" : "SORT_RO", "{k}names", "ALPHA", ...output] as const;
  let fastestMs = Number.POSITIVE_INFINITY;
  for (let i = 0; i < 5; i++) {
    const startedAt = performance.now();
    await client.call(...sort);
    fastestMs = Math.min(fastestMs, performance.now() - startedAt);
  }

  const transaction = client.multi();
  for (let ms = 0; ms < COMMAND_MS; ms += fastestMs) transaction.call(...sort);
  if (writes) transaction.incr("{k}runs");
  const replies = await transaction.exec();
  expect(replies!.filter(([error]) => error !== null)).toEqual([]);
  for (const one of clients) expect(await one.get("{k}runs")).toBe(writes ? "1" : null);
  expect(closes).toBe(0);
});
