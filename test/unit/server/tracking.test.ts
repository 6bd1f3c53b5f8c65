// Tests client-side caching on a standalone node: modes, the order of messages, and limits.
import { describe, expect, it } from "vitest";
import { readGrant } from "../../../src/engine/permissions/grant.ts";
import { LINGER_MS } from "../../../src/store/changes/streams.ts";
import { failed, TestNode } from "./node-under-test.ts";

const invalidate = (...keys: string[]) =>
  `>2\r\n$10\r\ninvalidate\r\n*${keys.length}\r\n${keys.map((key) => `$${key.length}\r\n${key}\r\n`).join("")}`;
const FLUSH = ">2\r\n$10\r\ninvalidate\r\n_\r\n";

function start(options: string[] = [], settings = {}) {
  const node = new TestNode(settings);
  const [reader, writer] = [node.connect(), node.connect()];
  reader.raw("HELLO", 3);
  expect(reader.run("CLIENT", "TRACKING", "ON", ...options)).toBe("OK");
  /** Runs a command on another connection, and returns what the tracking client receives. */
  const receivedAfter = async (...command: string[]) => {
    writer.run(...command);
    await node.runtime.advance(0);
    return reader.take();
  };
  return { node, reader, writer, receivedAfter };
}

describe("the default mode", () => {
  it("invalidates a key once for each read, in any database", async () => {
    const { reader, writer, receivedAfter } = start();
    reader.raw("MGET", "a", "b");
    expect(await receivedAfter("SET", "c", "1")).toBe("");
    expect(await receivedAfter("SET", "a", "1")).toBe(invalidate("a"));
    expect(await receivedAfter("SET", "a", "2")).toBe("");
    writer.run("SELECT", 3);
    expect(await receivedAfter("EVAL", "redis.call('HSET', 'b', 'f', 1)", "0")).toBe(
      invalidate("b"),
    );
    expect(await receivedAfter("FLUSHALL")).toBe(FLUSH);
  });

  it("logs no changes, and continues after the last change stream has ended", async () => {
    const { node, reader, receivedAfter } = start();
    const { streams } = node.served.dispatcher.changes;
    reader.raw("MGET", "a", "b", "c");
    expect(await receivedAfter("SET", "a", "1")).toBe(invalidate("a"));
    expect(streams.log.end).toBe(0);
    const leave = streams.follow({ followed: [], found() {}, more() {} });
    expect(await receivedAfter("SET", "b", "1")).toBe(invalidate("b"));
    expect(streams.log.end).toBe(1);
    leave();
    await node.runtime.advance(LINGER_MS + 1);
    expect(await receivedAfter("SET", "c", "1")).toBe(invalidate("c"));
    expect(streams.log.end).toBe(0);
  });

  it("invalidates keys that expire or are swapped", async () => {
    const { node, reader, receivedAfter } = start();
    await receivedAfter("SET", "a", "1", "PX", "50");
    await receivedAfter("SET", "b", "1");
    reader.raw("MGET", "a", "b");
    await node.runtime.advance(1000);
    expect(reader.take()).toBe(invalidate("a"));
    expect(await receivedAfter("SWAPDB", "0", "1")).toBe(FLUSH);
  });

  it("evicts before a read, and sends earlier invalidations before its reply", () => {
    const { reader, writer } = start();
    writer.run("SET", "volatile", "1", "EX", "100");
    reader.raw("GET", "volatile");
    const used = Number(/used_memory:(\d+)/.exec(String(writer.run("INFO", "memory")))![1]);
    writer.run("CONFIG", "SET", "maxmemory", used + 100_000, "maxmemory-policy", "volatile-random");
    expect(reader.raw("SETBIT", "big", 1_600_000, 0)).toBe(":0\r\n");
    expect(reader.raw("GETBIT", "big", 0)).toBe(`${invalidate("volatile")}:0\r\n`);
  });

  it("appends the invalidation of a client's own write to the reply, also of EXEC", () => {
    const { reader } = start();
    reader.raw("GET", "a");
    expect(reader.raw("SET", "a", "1")).toBe(`+OK\r\n${invalidate("a")}`);
    reader.send(["MULTI"], ["GET", "a"], ["SET", "a", "2"]);
    reader.take();
    expect(reader.raw("EXEC")).toBe(`*2\r\n$1\r\n1\r\n+OK\r\n${invalidate("a")}`);
  });

  it("tracks a queued read at EXEC", async () => {
    const { reader, receivedAfter } = start();
    reader.send(["MULTI"], ["GET", "a"]);
    await receivedAfter("SET", "a", "1");
    reader.raw("EXEC");
    expect(await receivedAfter("SET", "a", "2")).toBe(invalidate("a"));
  });

  it("tracks a key that a transaction reads after its writes, without invalidating it", async () => {
    const { reader, receivedAfter } = start();
    reader.send(["MULTI"], ["SET", "a", "1"], ["GET", "a"]);
    reader.take();
    expect(reader.raw("EXEC")).toBe("*2\r\n+OK\r\n$1\r\n1\r\n");
    expect(await receivedAfter("SET", "a", "2")).toBe(invalidate("a"));
  });

  it("tracks the keys that a script reads, whichever it declares", async () => {
    const { reader, receivedAfter } = start();
    reader.raw("EVAL", "redis.call('GET', 'a') redis.call('GET', 'b')", 1, "declared");
    expect(await receivedAfter("MSET", "declared", "1", "b", "1")).toBe(invalidate("b"));
  });

  it("is shown by CLIENT LIST", () => {
    const { writer } = start();
    expect(writer.run("CLIENT", "LIST", "FLAGS", "t")).toMatch(/^id=1 .* flags=t .* redir=0 /);
  });

  it("ends with OFF, RESET and the connection", async () => {
    for (const end of [["CLIENT", "TRACKING", "OFF"], ["RESET"], undefined]) {
      const { reader, writer, receivedAfter } = start();
      reader.raw("GET", "a");
      expect(writer.run("INFO")).toMatch(/tracking_clients:1\r.*tracking_total_keys:1\r/s);
      if (end === undefined) writer.run("CLIENT", "KILL", "ADDR", reader.remoteAddress);
      else reader.raw(...end);
      expect(await receivedAfter("SET", "a", "1")).toBe("");
      expect(writer.run("INFO")).toMatch(/tracking_clients:0\r.*tracking_total_keys:0\r/s);
    }
  });
});

it.each([
  ["OPTIN", "YES", "chosen"],
  ["OPTOUT", "NO", "next"],
])("%s applies CLIENT CACHING to one command", async (mode, word, tracked) => {
  const { reader, receivedAfter } = start([mode]);
  reader.send(["CLIENT", "CACHING", word], ["GET", "chosen"], ["GET", "next"]);
  reader.take();
  expect(await receivedAfter("MSET", "chosen", "1", "next", "1")).toBe(invalidate(tracked));
});

it("BCAST reports the keys of each prefix, and NOLOOP omits the client's own writes", async () => {
  const { node, reader, receivedAfter } = start([
    "BCAST",
    "PREFIX",
    "a:",
    "PREFIX",
    "b:",
    "NOLOOP",
  ]);
  expect(await receivedAfter("MSET", "a:1", "1", "a:2", "1", "b:1", "1", "c:1", "1")).toBe(
    invalidate("a:1", "a:2") + invalidate("b:1"),
  );
  expect(reader.raw("SET", "a:1", "2")).toBe("+OK\r\n");
  await node.runtime.advance(0);
  expect(reader.take()).toBe("");
  expect(reader.run("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "a")).toEqual(
    failed(
      "ERR Prefix 'a' overlaps with an existing prefix 'a:'. Prefixes for a single client must not overlap.",
    ),
  );
});

it("REDIRECT sends messages to a RESP2 subscriber, and reports when it is gone", async () => {
  const { node, reader, receivedAfter } = start();
  const target = node.connect();
  const id = target.run("CLIENT", "ID") as number;
  target.raw("SUBSCRIBE", "__redis__:invalidate");
  reader.run("CLIENT", "TRACKING", "ON", "REDIRECT", id);
  expect(reader.run("CLIENT", "GETREDIR")).toBe(id);
  reader.raw("MGET", "a", "b");
  expect(await receivedAfter("SET", "a", "1")).toBe("");
  expect(target.read()).toEqual(["message", "__redis__:invalidate", ["a"]]);
  target.raw("QUIT");
  expect(await receivedAfter("SET", "b", "1")).toBe(
    `>2\r\n$21\r\ntracking-redir-broken\r\n:${id}\r\n`,
  );
});

it("never names a key that the client's ticket cannot read", async () => {
  const { node, receivedAfter } = start(["BCAST"]);
  const [{ session }] = node.served.dispatcher.clients;
  const grant = readGrant({ read: ["public:*"] });
  session.admit({ subject: "", expiresAt: Infinity, grant, print: "" });
  expect(await receivedAfter("MSET", "secret", "1", "public:1", "1")).toBe(invalidate("public:1"));
});

describe("limits", () => {
  it("invalidate the oldest key of a full table", () => {
    const { reader } = start([], { trackingMaxKeys: 2 });
    reader.raw("MGET", "a", "b");
    expect(reader.raw("GET", "c")).toBe(`_\r\n${invalidate("a")}`);
  });

  it("replace the queue of a client that does not read with a flush", async () => {
    const { node, reader, receivedAfter } = start(["BCAST"]);
    reader.bufferedBytes = 1_000_000;
    for (let key = 0; key < 100; key++) {
      expect(await receivedAfter("SET", String(key).padEnd(50_000, "k"), "1")).toBe("");
    }
    reader.takeAll();
    await node.runtime.advance(100);
    expect(reader.take()).toBe(FLUSH);
  });
});
