// Requests, replies and writes that are larger than a message between members.

import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { type Cluster, places, startCluster } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { startInProcess } from "./in-process.ts";

const PART = Buffer.alloc(300_000, "x");
const LIMIT = /at most \d+ .*\(--max-frame\).* raise --max-frame/;
const FLAGS = ["--max-frame", "1mb", "--max-link-queue", "4mb"];

const outcomeOf = (reply: Promise<unknown>): Promise<unknown> =>
  reply.catch((error: Error & { previousErrors?: Error[] }) =>
    [error, ...(error.previousErrors ?? [])].join(),
  );

let cluster: Cluster;
beforeAll(async () => {
  const flags = [...FLAGS, "--strict", "1"];
  cluster = await breadth(startInProcess, startCluster)({ places: places(3), flags, keep: true });
  await cluster.ready();
});
afterAll(() => cluster.stop());

describe.each([
  ["ring", 0],
  ["strict", 1],
])("in a %s database", (mode, db) => {
  let clients: Redis[];
  beforeAll(async () => {
    clients = cluster.members.map(({ port }) => new Redis({ host: "127.0.0.1", port, db }));
    for (const client of clients) {
      await until(async () => (await outcomeOf(client.call("JSON.SET", "j", "$", 1))) === "OK");
    }
    return () => {
      for (const client of clients) client.disconnect();
    };
  });

  /** Runs `work` at each member while another client writes there, and returns the outcomes. */
  async function atEachMember(work: (client: Redis, key: string) => Promise<unknown>) {
    const outcomes = [];
    for (const client of clients) {
      await client.del("key");
      const other = client.duplicate();
      let isDone = false;
      const writing = (async () => {
        do {
          await other.incr("other");
          if (breadth(true, false)) await sleep(5);
        } while (!isDone);
      })();
      outcomes.push(await outcomeOf(work(client, "key")));
      isDone = true;
      await writing.finally(() => other.disconnect());
      // A write needs only a quorum, so the next one could find this one still in a link's queue.
      await cluster.equal();
    }
    for (const { log } of cluster.members) expect(log).not.toMatch(/not a frame|overflow|too late/);
    return outcomes;
  }

  it("a long transaction or script runs where it need not be sent, and is refused elsewhere", async () => {
    const parts = Array<Buffer>(5).fill(PART);
    const pushes = "return redis.call('RPUSH', KEYS[1], unpack(ARGV))";
    const requests = [
      (client: Redis, key: string) =>
        client.multi(parts.map((part) => ["rpush", key, part])).exec(),
      (client: Redis, key: string) => client.eval(pushes, 1, key, ...parts),
    ];
    for (const request of requests) {
      const lengths = await atEachMember(async (client, key) => {
        const outcome = await outcomeOf(request(client, key));
        if (typeof outcome === "string") expect(outcome).toMatch(LIMIT);
        return [typeof outcome === "string", await client.llen(key)].join();
      });
      expect(lengths.sort()).toEqual([mode === "ring" ? "false,5" : "true,0", "true,0", "true,0"]);
    }
  });

  it("a short script can write more than a link can queue", async () => {
    // Fourteen parts fill the queue of a link.
    const code = `for i = 1, ${breadth(20, 50)} do redis.call('RPUSH', KEYS[1], ARGV[1]) end return 1`;
    expect(await atEachMember((client, key) => client.eval(code, 1, key, PART))).toEqual([1, 1, 1]);
  });

  it("a script cannot write a value that is too long for a frame", async () => {
    const code = "redis.call('INCR', KEYS[1]) redis.call('SET', KEYS[1], ('x'):rep(2e6))";
    const outcomes = await atEachMember((client, key) => client.eval(code, 1, key));
    expect(outcomes).toEqual(Array(3).fill(expect.stringMatching(LIMIT)));
    expect([outcomes[0], await clients[0]!.get("key")]).toEqual([
      expect.stringContaining("was undone"),
      null,
    ]);
  });

  it("a long reply arrives, or is replaced with an error that says that the script has run", async () => {
    const code = "redis.call('INCR', KEYS[1]) return ('x'):rep(2e6)";
    const outcomes = await atEachMember(async (client, key) => {
      const reply = (await outcomeOf(client.eval(code, 1, key))) as string;
      return [
        reply.length === 2e6 || (LIMIT.test(reply) && reply.includes("was run")),
        await client.get(key),
      ];
    });
    expect(outcomes).toEqual(Array(3).fill([true, "1"]));
  });

  it("a transaction returns the replies that fit", async () => {
    const outcomes = await atEachMember(async (client, key) => {
      await client.set(key, PART);
      const replies = await client.multi([...Array(5).fill(["get", key]), ["del", key]]).exec();
      for (const [error] of replies!) if (error) expect(error.message).toMatch(LIMIT);
      return [replies![0]![0], replies!.at(-1)];
    });
    expect(outcomes).toEqual(Array(3).fill([null, [null, 1]]));
  });
});
