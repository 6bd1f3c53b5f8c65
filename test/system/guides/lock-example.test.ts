// Runs the lock of docs/features/locks.md against three strict members.
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "../strict/targets.ts";

interface Lock {
  readonly token: number;
  renew(): Promise<boolean>;
  release(): Promise<boolean>;
}
type Acquire = (redis: unknown, name: string, ttlMs: number) => Promise<Lock | undefined>;

const pathOf = (name: string) =>
  fileURLToPath(new URL(`../../../examples/lock/${name}`, import.meta.url));
const { acquire }: { acquire: Acquire } = await import(pathOf("lock.mjs"));

const HOUR_MS = 3_600_000;

let nodes: Node[] = [];
let clients: Redis[] = [];
beforeAll(async () => {
  nodes = await startNodes(3, { strict: "all" });
  clients = nodes.map(({ address }) => new Redis(address.port, address.host));
});
afterAll(async () => {
  for (const client of clients) client.disconnect();
  await Promise.all(nodes.map((node) => node.close()));
});

it("grants the lock to one of the competing clients, each time with a higher token", async () => {
  for (const token of [1, 2]) {
    const attempts = await Promise.all(clients.map((client) => acquire(client, "race", HOUR_MS)));
    const locks = attempts.filter((lock) => lock !== undefined);
    expect(locks.map((lock) => lock.token)).toEqual([token]);
    expect(await locks[0]!.release()).toBe(true);
  }
});

it("extends the expiry with a renewal", async () => {
  const client = clients[0]!;
  const lock = (await acquire(client, "renewed", 3 * HOUR_MS))!;
  await client.pexpire("lock:{renewed}", HOUR_MS);
  expect(await lock.renew()).toBe(true);
  expect(await client.pttl("lock:{renewed}")).toBeGreaterThan(2 * HOUR_MS);
});

it("lets an expired owner neither renew nor release the lock of its successor", async () => {
  const expired = (await acquire(clients[0], "late", 1))!;
  await until(async () => (await clients[0]!.exists("lock:{late}")) === 0);
  expect(await expired.renew()).toBe(false);
  const next = (await acquire(clients[1], "late", HOUR_MS))!;
  expect(next.token).toBeGreaterThan(expired.token);
  expect([await expired.renew(), await expired.release()]).toEqual([false, false]);
  expect(await next.release()).toBe(true);
});

it("grants the lock to a client that resends the script", async () => {
  const resending = {
    async eval(...args: string[]) {
      await clients[0]!.call("EVAL", ...args);
      return await clients[1]!.call("EVAL", ...args);
    },
  };
  expect(await acquire(resending, "resent", HOUR_MS)).toBeDefined();
  expect(await acquire(clients[2], "resent", HOUR_MS)).toBeUndefined();
});

it("report.mjs works only while it holds the lock, and releases it", async () => {
  const args = [pathOf("report.mjs"), `redis://127.0.0.1:${nodes[0]!.address.port}`];
  const report = async () => (await promisify(execFile)(process.execPath, args)).stdout;
  expect(await report()).toBe("writing page 1 with token 1\nwriting page 2 with token 1\n");
  expect((await acquire(clients[1], "report", HOUR_MS))?.token).toBe(2);
  expect(await report()).toBe("another process is writing the report\n");
});

// This test stops a member of the shared cluster, so it must be the last.
it("preserves the lock and the token when the leader is shut down", async () => {
  let leader = -1;
  await until(async () => {
    const roles = await Promise.all(clients.map((client) => client.role()));
    leader = roles.findIndex(([role]) => role === "master");
    return leader >= 0;
  });
  const [owner, rival] = clients.filter((_, i) => i !== leader) as [Redis, Redis];
  const lock = (await acquire(owner, "failover", HOUR_MS))!;
  clients[leader]!.disconnect();
  await nodes[leader]!.close();
  for (const client of [owner, rival]) await expect.poll(() => client.set("up", 1)).toBe("OK");

  expect(await acquire(rival, "failover", HOUR_MS)).toBeUndefined();
  expect([await lock.renew(), await lock.release()]).toEqual([true, true]);
  expect((await acquire(rival, "failover", HOUR_MS))?.token).toBe(lock.token + 1);
});
