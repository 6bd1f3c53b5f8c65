// ioredis 5 and 6 with ioredisOptions(), in memory and over a WebSocket.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Redis, type RedisOptions } from "ioredis";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { type AdapterTarget, ioredisOptions } from "../../../src/adapters/node-adapters.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { loadPackage, PASSWORD, startEmbedded, startTarget, urlOf, WAYS } from "./nodes.ts";

/** Resolves at the next event. Unlike once(), it does not reject on an "error" event. */
const next = (redis: Redis, event: string) => new Promise((resolve) => redis.once(event, resolve));

function closedAfterTest(redis: Redis): Redis {
  onTestFinished(() => redis.disconnect());
  return redis;
}

const untilBlocked = (redis: Redis, count: number) =>
  until(async () => (await redis.info("clients")).includes(`blocked_clients:${count}`));

describe.each([5, 6])("ioredis %i", (version) => {
  let Client = Redis;
  beforeEach((context) => {
    if (version === 5) Client = loadPackage(context, "ioredis").Redis;
  });
  const connect = (target: AdapterTarget, options: Omit<RedisOptions, "replyMapping"> = {}) =>
    closedAfterTest(new Client({ ...ioredisOptions(target), ...options }));

  describe.each(WAYS)("%s", (way) => {
    it("runs commands, pipelines, transactions and scripts", async () => {
      const { node, target } = await startTarget(way);
      const redis = connect(target, { db: 2 });
      const bytes = Buffer.from([0, 255, 13, 10]);
      expect(await Promise.all([redis.set("text", "é😀"), redis.set("bytes", bytes)])).toEqual([
        "OK",
        "OK",
      ]);
      expect(await redis.getBuffer("bytes")).toEqual(bytes);
      expect(await node.execute(["STRLEN", "text"], { database: 2 })).toBe(6);
      expect(await redis.pipeline().get("text").lpush("text", 1).incr("n").exec()).toEqual([
        [null, "é😀"],
        [expect.objectContaining({ message: expect.stringMatching(/^WRONGTYPE/) })],
        [null, 1],
      ]);
      expect(await redis.multi().incr("n").get("n").exec()).toEqual([
        [null, 2],
        [null, "2"],
      ]);
      await redis.watch("n");
      await closedAfterTest(redis.duplicate()).incr("n");
      expect(await redis.multi().incr("n").exec()).toBe(null);
      expect(await redis.eval("return redis.call('GET', KEYS[1])", 1, "n")).toBe("3");
    });

    it("subscribes again after a lost connection", async () => {
      const redis = connect((await startTarget(way)).target);
      const subscriber = closedAfterTest(redis.duplicate());
      const id = await subscriber.client("ID");
      await subscriber.subscribe("news");
      const reconnected = next(subscriber, "ready");
      await redis.client("KILL", "ID", id);
      await reconnected;
      const message = once(subscriber, "message");
      await until(async () => (await redis.publish("news", "hello")) === 1);
      expect(await message).toEqual(["news", "hello"]);
    });

    it("blocks, and takes no element after it has disconnected", async () => {
      const redis = connect((await startTarget(way)).target);
      const [gone, waiting] = [redis.duplicate(), closedAfterTest(redis.duplicate())];
      const abandoned = gone.blpop("jobs", 0).catch(String);
      await untilBlocked(redis, 1);
      const popped = waiting.blpop("jobs", 0);
      await untilBlocked(redis, 2);
      gone.disconnect();
      expect(await abandoned).toBe("Error: Connection is closed.");
      await untilBlocked(redis, 1);
      await redis.rpush("jobs", "job");
      expect(await popped).toEqual(["jobs", "job"]);
    });

    it("answers the commands sent before quit(), and can connect again", async () => {
      const redis = connect((await startTarget(way)).target);
      await redis.ping();
      const ended = next(redis, "end");
      expect(await Promise.all([redis.incr("n"), redis.quit()])).toEqual([1, "OK"]);
      await ended;
      await redis.connect();
      expect(await redis.incr("n")).toBe(2);
    });

    it("closes if it is disconnected while it connects", async () => {
      const redis = connect((await startTarget(way)).target);
      const ping = redis.ping().catch(String);
      redis.disconnect();
      expect(await ping).toBe("Error: Connection is closed.");
      expect(redis.status).toBe("end");
    });

    it("transfers large values, and replies that together exceed the output limit", async () => {
      const redis = connect((await startTarget(way, { outputLimit: "1mb" })).target);
      const value = Buffer.alloc(3_000_000, "0123456789abcdefg");
      await redis.set("large", value);
      const isWhole = () => redis.getBuffer("large").then((read) => value.equals(read!));
      expect(await Promise.all(Array.from({ length: 4 }, isWhole))).toEqual(Array(4).fill(true));
    });

    it("keeps the order of many commands that are queued after a blocking command", async () => {
      const redis = connect((await startTarget(way)).target);
      await redis.ping();
      const popped = redis.blpop("gate", 0);
      const piece = "x".repeat(1000);
      const lengths = Array.from({ length: 500 }, () => redis.append("text", piece));
      const other = closedAfterTest(redis.duplicate());
      await untilBlocked(other, 1);
      await other.rpush("gate", "open");
      expect(await popped).toEqual(["gate", "open"]);
      expect(await Promise.all(lengths)).toEqual(lengths.map((_, i) => (i + 1) * piece.length));
    });
  });

  it("reports that the node has too many clients", async () => {
    const target = await startEmbedded({ maxclients: 1 });
    await connect(target).ping();
    const [error] = await once(
      connect(target).on("error", () => {}),
      "error",
    );
    expect(error.message).toContain("max number of clients");
  });

  it("holds back the node's replies while the client does not read", async () => {
    const node = await startEmbedded({ outputLimit: "1mb" });
    const [slow, other] = [connect(node), connect(node)];
    await slow.set("large", "x".repeat(1_000_000));
    const { stream: socket } = slow;
    socket.pause();
    const replies = Array.from({ length: 8 }, () => [slow.get("large"), slow.incr("done")]);
    expect(Number(await other.get("done"))).toBeLessThan(4);
    socket.resume();
    expect((await Promise.all(replies.flat())).at(-1)).toBe(8);
  });

  it("lets timers run during an endless loop of commands", async () => {
    const redis = connect(await startEmbedded());
    await redis.ping();
    let hasRun = false;
    setImmediate(() => {
      hasRun = true;
    });
    for (let i = 0; i < 100 && !hasRun; i++) await redis.ping();
    expect(hasRun).toBe(true);
  });

  it("acknowledges writes to a node with a data directory", async () => {
    const data = testDirectory();
    const first = await startEmbedded({ data });
    await connect(first).set("key", "value");
    await first.close();
    expect(await connect(startEmbedded({ data })).get("key")).toBe("value");
  });

  it("closes without an error event when its embedded node closes", async () => {
    const node = await startEmbedded();
    const redis = connect(node);
    const errors: unknown[] = [];
    redis.on("error", (error) => errors.push(error));
    const blocked = redis.blpop("jobs", 0).catch(String);
    await untilBlocked(connect(node), 1);
    await node.close();
    expect(await blocked).toBe("Error: Connection is closed.");
    expect([redis.status, errors]).toEqual(["end", []]);
    const late = connect(node).on("error", () => {});
    await expect(late.ping()).rejects.toMatchObject({ code: "CLOSED" });
  });

  it("rejects commands with the error of a node that fails to start", async () => {
    const redis = connect(startEmbedded({ maxmemory: "plenty" as never })).on("error", () => {});
    await expect(redis.ping()).rejects.toMatchObject({ code: "BAD_SETTING" });
  });

  it("connects to the new node that its target function returns", async () => {
    const [first, second] = [await startEmbedded(), await startEmbedded()];
    await second.set("name", "second");
    let current = first;
    const redis = connect(() => current);
    expect(await redis.get("name")).toBe(null);
    current = second;
    await first.close();
    expect(await redis.get("name")).toBe("second");
  });

  it("keeps trying a URL until the node is up, and after it has restarted", async () => {
    const [port] = (await freePorts(1)) as [number];
    const redis = connect(urlOf(port), { retryStrategy: () => 20, maxRetriesPerRequest: null });
    redis.on("error", () => {});
    expect(await next(redis, "error")).toMatchObject({ code: "DIAL_FAILED" });
    for (let start = 0; start < 2; start++) {
      const count = redis.incr("n");
      const node = await startEmbedded({ webListen: `127.0.0.1:${port}` });
      expect(await count).toBe(1);
      await node.close();
    }
  });

  it("needs the password of a remote node", async () => {
    const { port } = (await startEmbedded({ webListen: "127.0.0.1:0" })).webAddress!;
    const refused = connect(urlOf(port, "wrong")).on("error", () => {});
    expect(String(await next(refused, "error"))).toContain("WRONGPASS");
    const options = ioredisOptions(new URL(`http://127.0.0.1:${port}`), { password: PASSWORD });
    expect(await closedAfterTest(new Client(options)).ping()).toBe("PONG");
  });
});

it("reaches ring and strict databases through every member of a cluster", async () => {
  const ports = await freePorts(3);
  const seeds = ports.map((port, i) => `127.0.0.1:${port}:rack${i}:localdc:0`);
  const members = ports.map((port, i) =>
    startEmbedded({
      cluster: { rack: `rack${i}`, tokens: "0", listen: `127.0.0.1:${port}`, seeds },
      readConsistency: "dc_quorum",
      writeConsistency: "dc_quorum",
      strict: "1",
    }),
  );
  await Promise.all(members);
  for (const db of [0, 1]) {
    const clients = members.map((node) =>
      closedAfterTest(new Redis({ ...ioredisOptions(node), db })),
    );
    for (const [i, redis] of clients.entries()) {
      expect(await Promise.all([redis.set("key", i), redis.get("key")])).toEqual(["OK", `${i}`]);
      expect(await clients[(i + 1) % 3]!.get("key")).toBe(`${i}`);
    }
  }
});

it.each([
  [undefined, "BAD_SETTING", "expected a node from createNode()"],
  [{ url: "ws://127.0.0.1:1" }, "BAD_SETTING", "expected a node from createNode()"],
  ["127.0.0.1:8104", "BAD_URL", "as in ws://host:port"],
  ["localhost:8104", "BAD_URL", "as in ws://host:port"],
  ["redis://:secret@127.0.0.1:8102", "BAD_URL", "needs no adapter"],
  ["ws://:secret%@127.0.0.1:8104", "BAD_URL", "write % as %25"],
])("refuses the target %j", async (target, code, advice) => {
  const error = await (async () => ioredisOptions(target as never))().catch((thrown) => thrown);
  expect(error).toMatchObject({ code, message: expect.stringContaining(advice) });
  expect(error.message).not.toContain("secret");
});

it("lets the process exit when the node closes, with or without quit()", async () => {
  const program = `
    import Redis from "ioredis";
    import { createNode } from "ringlet/node";
    import { ioredisOptions } from "ringlet/adapters";

    const node = await createNode({ listen: false });
    const redis = new Redis(ioredisOptions(node));
    await redis.duplicate().subscribe("news");
    console.log(await redis.ping(), await redis.quit());
    await node.close();`;
  const cwd = fileURLToPath(new URL("../../..", import.meta.url));
  const args = ["--input-type=module", "--eval", program];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { cwd });
  expect([stdout, stderr]).toEqual(["PONG OK\n", ""]);
});
