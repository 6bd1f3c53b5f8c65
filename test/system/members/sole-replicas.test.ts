// Tests that the members of one machine, each the sole replica of its keys, can replace one Redis.
import { mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { RawClient } from "../differential/raw-client.ts";
import { requirePackages } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";
import {
  clientOf,
  memberPortsOf,
  membersOf,
  metricOf,
  startMachine,
  untilReady,
} from "./machine.ts";

const host = "127.0.0.1";
const upTo = (length: number) => Array.from({ length }, (_, i) => i);

async function start(...flags: string[]) {
  const machine = await startMachine(["--members", "2", ...flags]);
  await untilReady(machine);
  return machine;
}

async function rawClient(port: number, ...commands: string[][]) {
  const client = await RawClient.connect({ host, port });
  onTestFinished(() => client.close());
  await client.send([["HELLO", "3"], ...commands]);
  return client;
}

it("has every write that either member has acknowledged after SIGKILL, with --fsync always", async () => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-sole-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  // The data is more than one member can hold.
  const flags = ["--data", folder, "--fsync", "always", "--maxmemory", "12mb"];
  const machine = await start(...flags);
  const textOf = (n: number) => `${n}`.padEnd(20_000, ".");
  const acknowledged: number[] = [];
  let next = 0;
  const write = async (port: number) => {
    for (const client = clientOf({ host, port }); ;) {
      const n = next++;
      await Promise.all([
        client.set(`string${n}`, textOf(n)),
        client.hincrby(`hash${n}`, "field", 1),
        client.eval("return redis.call('RPUSH', KEYS[1], 'x')", 1, `list${n}`),
        client.set(`gone${n}`, "x"),
        client.del(`gone${n}`),
      ]);
      if (acknowledged.push(n) !== 400) continue;
      for (const pid of [...members, machine.process.pid!]) process.kill(pid, "SIGKILL");
    }
  };
  const members = membersOf(machine);
  const ends = await Promise.allSettled(
    memberPortsOf(machine).flatMap((port) => upTo(8).map(() => write(port))),
  );
  expect(new Set(ends.map((end) => String((end as PromiseRejectedResult).reason)))).toEqual(
    new Set(["Error: Connection is closed."]),
  );
  await machine.ended;
  const client = clientOf(await start(...flags));
  const isKept = async (n: number) =>
    (await client.get(`string${n}`)) === textOf(n) &&
    (await client.hget(`hash${n}`, "field")) === "1" &&
    (await client.llen(`list${n}`)) === 1 &&
    (await client.exists(`gone${n}`)) === 0;
  expect(await Promise.all(acknowledged.map(isKept))).not.toContain(false);
});

it("reports the writes of either member's clients to change streams, tracking and subscribers", async () => {
  const machine = await start();
  const ports = memberPortsOf(machine);
  const followers = await Promise.all(
    ports.map((port) => rawClient(port, ["RINGLET", "CHANGES", "PREFIX", "{a}"])),
  );
  const trackers = await Promise.all(
    ports.map((port) => rawClient(port, ["CLIENT", "TRACKING", "ON"])),
  );
  const writers = await Promise.all(ports.map((port) => rawClient(port)));
  const pushes = async (client: RawClient, count: number) =>
    (await client.receive(count)).map((push) => decodeReply(push) as unknown[]);
  const writes = [
    ["set", "HSET", "{a}1", "field", "1"],
    ["deleted", "HDEL", "{a}1", "field"],
    ["set", "INCR", "{a}2"],
    ["set", "INCR", "{a}2"],
    ["deleted", "DEL", "{a}2"],
    ["set", "LPUSH", "{a}3", "x"],
    ["deleted", "UNLINK", "{a}3"],
  ] as const;
  for (const writer of writers) {
    for (const [event, ...command] of writes) {
      for (const tracker of trackers) await tracker.send([["EXISTS", command[1]]]);
      await writer.send([command]);
      for (const follower of followers) {
        const [, kind, , key] = (await pushes(follower, 1))[0]!;
        expect([kind, key]).toEqual([event, command[1]]);
      }
      for (const tracker of trackers)
        expect(await pushes(tracker, 1)).toEqual([["invalidate", [command[1]]]]);
    }
  }
  const events = ["CONFIG", "SET", "notify-keyspace-events", "KA"];
  const subscriber = await rawClient(ports[0]!, events, ["SUBSCRIBE", "__keyspace@0__:{a}"]);
  for (const writer of writers) {
    await writer.send([
      ["RPUSH", "{a}", "x"],
      ["EVAL", "redis.call('LPOP', KEYS[1])", "1", "{a}"],
      ["SET", "{a}", "x", "PX", "20"],
    ]);
    const names = (await pushes(subscriber, 6)).map((push) => push.at(-1));
    expect(names).toEqual(["rpush", "lpop", "del", "set", "expire", "expired"]);
  }
});

it("evicts keys with an eviction policy, and frees the memory of deleted keys", async () => {
  const machine = await start("--maxmemory", "8mb", "--maxmemory-policy", "allkeys-lru");
  const client = clientOf(machine);
  const used = async () =>
    (await metricOf(machine, "ringlet_memory_used_bytes")).reduce((sum, one) => sum + one);
  const keys = upTo(12_000).map((i) => `key${i}`);
  await Promise.all(keys.map((key) => client.set(key, "x".repeat(1000))));
  expect(await client.dbsize()).toBeLessThan(8400);
  expect(await used()).toBeGreaterThan(7_000_000);
  await Promise.all(keys.map((key) => client.del(key)));
  expect(await used()).toBeLessThan(400_000);
});

it("runs BullMQ queues with hash tags, for plain and for Cluster clients", async (context) => {
  const load = createRequire(`${requirePackages(context, "redis-libraries")}/package.json`);
  const { Queue, Worker } = load("bullmq");
  const { port } = await start("--answer-as", "any");
  const cluster = new (load("ioredis").Cluster)([{ host, port }]);
  const closing: { close(): Promise<void> }[] = [];
  onTestFinished(async () => {
    await Promise.all(closing.map((one) => one.close()));
    cluster.disconnect();
  });
  const queues = [{ host, port }, cluster].flatMap((connection, kind) =>
    ["a", "b"].map((tag) => {
      const name = `{${tag}}${kind}`;
      const work = async ({ name, attemptsMade }: { name: string; attemptsMade: number }) => {
        if (name === "retried" && attemptsMade === 0) throw new Error("not yet");
      };
      const queue = new Queue(name, { connection });
      closing.push(queue, new Worker(name, work, { connection, concurrency: 5 }));
      return queue;
    }),
  );
  for (const queue of queues) {
    await queue.addBulk(upTo(30).map(() => ({ name: "plain", data: {} })));
    await queue.add("retried", {}, { attempts: 2 });
    await queue.add("delayed", {}, { delay: 50 });
  }
  for (const queue of queues) await until(async () => (await queue.getCompletedCount()) === 32);
});
