/**
 * Tests that the interfaces other than Redis commands behave the same on a standalone node and on
 * strict clusters of one and three members.
 */
import { createConnection } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import type { Reply } from "../../../src/client/plain-reply.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { edgeNodeMaker } from "../../../src/runtime/web/create-node.ts";
import { breadth } from "../../breadth.ts";
import { RawClient } from "../differential/raw-client.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "./targets.ts";

const FREE = { host: "127.0.0.1", port: 0 };
const DOORS = {
  memcachedListen: FREE,
  webListen: FREE,
  entropyListen: FREE,
  statsListen: FREE,
  entropyAllowPlain: true,
  maxmemoryPolicy: "allkeys-lru",
} as const;
const text = (reply: Reply | undefined): string => new TextDecoder().decode(reply as Uint8Array);
const infoOf = async (node: Node) => String(await node.execute(["INFO", "stats"]));

describe.each([
  ["a standalone node", 1, {}],
  ...breadth([], [["a strict cluster of one", 1, { strict: "all" }]] as const),
  ["a strict cluster of three", 3, { strict: "all" }],
] as const)("%s", (_, members, options) => {
  let nodes: readonly Node[];
  let first: Node;
  let last: Node;
  beforeAll(async () => {
    nodes = await startNodes(members, { ...DOORS, ...options });
    [first, last] = [nodes[0]!, nodes.at(-1)!];
    await Promise.all(nodes.map((node) => node.ready()));
  });
  afterAll(() => Promise.all(nodes.map((node) => node.close())));

  it("serves memcached clients", async () => {
    await first.execute(["FLUSHALL"]);
    const ask = (node: Node, request: string) =>
      new Promise<string>((resolve, reject) => {
        const socket = createConnection(node.memcachedAddress!);
        let answer = "";
        socket.setEncoding("latin1").on("error", reject);
        socket.on("data", (more) => {
          answer += more;
        });
        socket.on("close", () => resolve(answer));
        socket.end(request);
      });
    expect(
      await ask(first, "set a 7 0 2\r\n41\r\nincr a 1\r\nget a b\r\nadd a 0 0 1\r\n1\r\nquit\r\n"),
    ).toBe("STORED\r\n42\r\nVALUE a 7 2\r\n42\r\nEND\r\nNOT_STORED\r\n");
    expect(await ask(last, "get a\r\ndelete a\r\nget a\r\nquit\r\n")).toBe(
      "VALUE a 7 2\r\n42\r\nEND\r\nDELETED\r\nEND\r\n",
    );
    expect(await ask(last, "set a 0 0 1\r\n1\r\nflush_all\r\nget a\r\nquit\r\n")).toBe(
      "STORED\r\nOK\r\nEND\r\n",
    );
  });

  it("serves clients over HTTP", async () => {
    const ask = async (node: Node, path: string, body: unknown) => {
      const url = `http://127.0.0.1:${node.webAddress!.port}${path}`;
      return (await fetch(url, { method: "POST", body: JSON.stringify(body) })).json();
    };
    expect(await ask(first, "/", ["SET", "web", "1"])).toEqual({ result: "OK" });
    const commands = [
      ["INCR", "web"],
      ["RPUSH", "jobs", "a", "b"],
      ["LRANGE", "jobs", 0, -1],
    ];
    expect(await ask(last, "/multi-exec", commands)).toEqual([
      ...[{ result: 2 }, { result: 2 }, { result: ["a", "b"] }],
    ]);
    expect(await ask(first, "/pipeline", [["GET", "web"], ["NOSUCH"]])).toEqual([
      { result: "2" },
      { error: expect.stringContaining("unknown command") },
    ]);
    await first.execute(["DEL", "jobs"]);
  });

  it("serves edge nodes that follow keys", async () => {
    const edge = await edgeNodeMaker(loadCodec)({
      role: "edge",
      connect: [`ws://127.0.0.1:${last.webAddress!.port}`],
      WebSocket: WebSocket as unknown as typeof globalThis.WebSocket,
    });
    onTestFinished(() => edge.close());
    const told: string[] = [];
    const following = (async () => {
      for await (const change of edge.changes({ prefix: "page:", values: true })) {
        told.push(change.kind === "set" ? text(change.value) : change.kind);
      }
    })();
    await until(() => told.length === 1);
    await first.set("page:1", "one");
    await edge.set("page:2", "two");
    await first.del("page:1");
    await until(() => told.length === 4);
    expect(told).toEqual(["resync", "one", "two", "deleted"]);
    await edge.close();
    await following.catch(() => undefined);
  });

  it("imports and exports snapshots with all types", async () => {
    const other = await createNode({ listen: FREE, entropyListen: FREE, entropyAllowPlain: true });
    onTestFinished(() => other.close());
    for (const command of [
      ...["SET s 1", "HSET h f v g w", "RPUSH l a b", "SADD t q", "ZADD z 1.5 m", "SET e x EX 500"],
      ...["XADD x 5-1 f v", "XADD x 5-2 f w", "XGROUP CREATE x readers 0"],
      "XREADGROUP GROUP readers me COUNT 1 STREAMS x >",
    ]) {
      await other.execute(command.split(" "));
    }
    await first.execute(["FLUSHALL"]);
    const at = (node: Node) => `127.0.0.1:${node.entropyAddress!.port}`;
    await other.execute(["RINGLET", "SNAPSHOT", "SEND", at(last)]);
    const questions = [
      ...["GET s", "HGETALL h", "LRANGE l 0 -1", "SMEMBERS t", "ZRANGE z 0 -1 WITHSCORES"],
      ...["XRANGE x - +", "XPENDING x readers", "DBSIZE"],
    ].map((command) => command.split(" "));
    const ask = (node: Node) => Promise.all(questions.map((command) => node.execute(command)));
    const expected = await ask(other);
    for (const node of nodes) expect(await ask(node)).toEqual(expected);
    expect(Number(await first.execute(["TTL", "e"]))).toBeGreaterThan(400);
    await other.execute(["FLUSHALL"]);
    await other.execute(["SET", "new", 1]);
    await first.execute(["SET", "sent", "back"]);
    await last.execute(["RINGLET", "SNAPSHOT", "SEND", at(other)]);
    expect(text(await other.get("sent"))).toBe("back");
  });

  it("evicts without a write when the limit is lowered, and reports and counts the evictions", async () => {
    await first.execute(["FLUSHALL"]);
    const everywhere = (...words: (string | number)[]) =>
      Promise.all(nodes.map((node) => node.execute(words)));
    await everywhere("CONFIG", "RESETSTAT");
    await first.execute(["RPUSH", "list", "a"]);
    await first.set("string", "b");
    await everywhere("CONFIG", "SET", "notify-keyspace-events", "Ege");
    const events = last.subscribe({ patterns: ["__keyevent@0__:*"] });
    await events.ready;
    await everywhere("CONFIG", "SET", "maxmemory", 1);
    const heard: string[] = [];
    for await (const { channel, message } of events) {
      if (heard.push(`${channel} ${text(message)}`) === 2) break;
    }
    await everywhere("CONFIG", "SET", "maxmemory", 0, "notify-keyspace-events", "");
    expect(heard.sort()).toEqual(["__keyevent@0__:evicted list", "__keyevent@0__:evicted string"]);
    expect(String(await last.execute(["DBSIZE"]))).toBe("0");
    expect(await infoOf(last)).toContain("evicted_keys:2\r\n");
  });

  it("reports keys, commands, lookups and memory in INFO and the metrics", async () => {
    await first.execute(["FLUSHALL"]);
    await last.execute(["CONFIG", "RESETSTAT"]);
    await last.set("there", "x".repeat(100_000));
    await last.get("there");
    await last.get("missing");
    expect(await infoOf(last)).toMatch(/keyspace_hits:1\r\nkeyspace_misses:1\r\n/);
    expect(await infoOf(last)).toContain("total_commands_processed:5\r\n");
    expect(await last.execute(["INFO", "commandstats"])).toMatch(/cmdstat_get:calls=2,/);
    const page = await (await fetch(`http://127.0.0.1:${last.statsAddress!.port}/metrics`)).text();
    const counter = (name: string) => Number(new RegExp(`^${name} (\\S+)$`, "m").exec(page)?.[1]);
    expect(counter('ringlet_keys\\{.*database="0".*\\}')).toBe(1);
    expect(counter("ringlet_memory_used_bytes(?:\\{.*\\})?")).toBeGreaterThan(100_000);
  });

  it("counts each error once, at the member whose client receives it", async () => {
    await first.execute(["FLUSHALL"]);
    await first.set("text", "x");
    await Promise.all(nodes.map((node) => node.execute(["CONFIG", "RESETSTAT"])));
    const socket = createConnection(last.address);
    const lines = [
      ...["INCR text", "LPUSH text a", "LLEN text", "SETBIT text -1 1"],
      ...["MULTI", "LPUSH text a", "EXEC", "BLPOP text 1", "QUIT"],
    ];
    socket.write(lines.map((line) => `${line}\r\n`).join(""));
    expect(String(Buffer.concat(await socket.toArray())).match(/^-\w+/gm)).toHaveLength(6);
    const errorsOf = async (node: Node) => {
      // It has run all of it when it answers a read.
      await node.get("text");
      return String(await node.execute(["INFO", "errorstats"])).match(/errorstat_.*\d/g) ?? [];
    };
    expect((await errorsOf(last)).toSorted()).toEqual([
      "errorstat_ERR:count=2",
      "errorstat_WRONGTYPE:count=4",
    ]);
    for (const other of nodes.slice(0, -1)) expect(await errorsOf(other)).toEqual([]);
    const failures = async () => {
      const lines = String(await last.execute(["INFO", "commandstats"]));
      const found = lines.matchAll(/cmdstat_(\w+):.*failed_calls=([1-9]\d*)/g);
      return [...found].map(([, name, count]) => `${name} ${count}`).toSorted();
    };
    expect(await failures()).toEqual(["blpop 1", "incr 1", "llen 1", "lpush 2", "setbit 1"]);
    await last.execute(["CONFIG", "RESETSTAT"]);
    await expect(last.execute(["INCR", "text"])).rejects.toThrow("not an integer");
    await expect(last.execute(["LCS", "text", "text", "NONE"])).rejects.toThrow("syntax");
    expect(await failures()).toEqual(["incr 1", "lcs 1"]);
  });

  it("counts changes, and the keys on which its own clients are blocked", async () => {
    const counterOf = async (node: Node, name: string) =>
      Number(new RegExp(`\\n${name}:(\\d+)`).exec(String(await node.execute(["INFO"])))![1]);
    await last.execute(["FLUSHALL"]);
    await last.execute(["CONFIG", "RESETSTAT"]);
    const before = await counterOf(last, "rdb_changes_since_last_save");
    await last.execute(["MSET", "a", "1", "b", "2"]);
    expect(await counterOf(last, "rdb_changes_since_last_save")).toBe(before + 2);
    await last.execute(["XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM"]);
    const waits = [
      "BLPOP x y 0",
      "BZPOPMIN y 0",
      "XREADGROUP GROUP group c BLOCK 0 STREAMS stream >",
    ];
    const sockets = waits.map((line) => {
      const socket = createConnection(last.address);
      onTestFinished(() => void socket.destroy());
      socket.write(`CLIENT SETNAME waits\r\n${line}\r\n`);
      return socket;
    });
    const blocked = (count: number) =>
      until(
        async () => (await counterOf(last, "blocked_clients")) === count,
        () => `not ${count} clients wait`,
      );
    await blocked(3);
    expect(await counterOf(last, "total_blocking_keys")).toBe(3);
    expect(await counterOf(last, "total_blocking_keys_on_nokey")).toBe(1);
    for (const other of nodes.slice(0, -1)) {
      await other.get("a");
      expect(await counterOf(other, "total_blocking_keys")).toBe(0);
    }
    const ask = async (lines: string) =>
      String(Buffer.concat(await createConnection(last.address).end(lines).toArray()));
    for (const [, id] of (await ask("CLIENT LIST\r\n")).matchAll(/^id=(\d+) .*name=waits /gm)) {
      expect(await ask(`CLIENT UNBLOCK ${id} ERROR\r\n`)).toBe(":1\r\n");
    }
    for (const socket of sockets) socket.write("QUIT\r\n");
    for (const socket of sockets) expect(String(await socket.toArray())).toContain("-UNBLOCKED");
    expect(await counterOf(last, "total_blocking_keys")).toBe(0);
    const info = String(await last.execute(["INFO", "errorstats", "commandstats"]));
    expect(info).toContain("errorstat_UNBLOCKED:count=3\r\n");
    expect(info).toMatch(/cmdstat_blpop:.*failed_calls=1\r/);
  });

  const entries = async () =>
    Number(/master_repl_offset:(\d+)/.exec(String(await last.execute(["INFO"])))![1]);

  it("reads a key with a distant expiry without log entries", async () => {
    await last.execute(["SET", "session", "v", "EX", 1000]);
    for (const node of nodes) {
      const before = await entries();
      for (let i = 0; i < 20; i++) {
        // Any read is local while the last entry is recent.
        await sleep(10);
        const socket = createConnection(node.address);
        socket.write("*2\r\n$3\r\nGET\r\n$7\r\nsession\r\nQUIT\r\n");
        expect(String(Buffer.concat(await socket.toArray()))).toBe("$1\r\nv\r\n+OK\r\n");
      }
      expect((await entries()) - before).toBeLessThan(10);
    }
  });

  it("batches many inline commands into few log entries", async () => {
    const before = await entries();
    const socket = createConnection(last.address);
    const lines = Array.from({ length: 5000 }, (_, n) => `SET line${n} "value ${n}"\r\n`);
    socket.write(`${lines.join("")}QUIT\r\n`);
    expect(String(Buffer.concat(await socket.toArray()))).toBe("+OK\r\n".repeat(5001));
    expect((await entries()) - before).toBeLessThan(100);
    for (const node of nodes) expect(text(await node.get("line4999"))).toBe("value 4999");
  });

  it("advances the time for reads while nothing is written", async () => {
    await first.execute(["FLUSHALL"]);
    await first.execute(["XADD", "s", "*", "f", "v"]);
    await first.execute(["XGROUP", "CREATE", "s", "g", "0"]);
    await first.execute(["XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"]);
    /** A number in the reply to a read grows, though no other read comes in between. */
    const grows = async (words: readonly (string | number)[], of: (reply: never) => unknown) => {
      const read = async () => Number(of((await last.execute(words)) as never));
      const before = await read();
      await until(async () => (await read()) > before);
    };
    await grows(["XPENDING", "s", "g", "-", "+", 1], (pending) => pending[0][2]);
    await grows(["XINFO", "CONSUMERS", "s", "g"], (all: Map<string, Reply>[]) =>
      all[0]!.get("idle"),
    );
    const now = "local time = redis.call('TIME') return time[1] * 1000 + time[2] / 1000";
    await grows(["EVAL_RO", now, 0], (ms) => ms);
    await grows(["OBJECT", "IDLETIME", "s"], (seconds) => seconds);
  });

  it("lets scripts select a database", async () => {
    const code = "redis.call('SELECT', ARGV[1]) return redis.call('INCR', 'selected')";
    const digest = text(await first.execute(["SCRIPT", "LOAD", code]));
    for (const node of nodes) await node.execute(["EVALSHA", digest, 0, 3]);
    await expect(last.execute(["EVALSHA", digest, 0, 16])).rejects.toThrow(/out of range/);
    for (const node of nodes) {
      expect(text(await node.get("selected", { database: 3 }))).toBe(String(members));
      expect(String(await node.execute(["EXISTS", "selected"]))).toBe("0");
    }
  });

  it("enforces the memory limit in scripts and transactions", async () => {
    const limit = (bytes: number, policy: string) =>
      last.execute(["CONFIG", "SET", "maxmemory", bytes, "maxmemory-policy", policy]);
    await first.execute(["MSET", "lock", "mine", "other", "mine"]);
    const client = await RawClient.connect({ ...last.address, noDelay: true });
    onTestFinished(() => client.close());
    await client.send([["MULTI"], ["SET", "more", 1]]);
    await limit(1, "noeviction");
    onTestFinished(async () => void (await limit(0, DOORS.maxmemoryPolicy)));
    expect((await client.send([["EXEC"]]))[0]).toMatch(/^-EXECABORT .*OOM/);

    const run = async (code: string) => {
      const digest = text(await first.execute(["SCRIPT", "LOAD", code]));
      return (await client.send([["EVALSHA", digest, 0]]))[0];
    };
    expect(await run("return redis.call('SET', 'more', 1)")).toMatch(/^-OOM /);
    expect(await run("#!lua\nreturn 1")).toMatch(/^-OOM /);
    expect(await run("return redis.call('DEL', 'lock')")).toBe(":1\r\n");
    expect(await run("redis.call('DEL', 'other') return redis.call('INCR', 'begun')")).toBe(
      ":1\r\n",
    );
    expect(await run("#!lua flags=allow-oom\nreturn redis.call('INCR', 'allowed')")).toBe(":1\r\n");
    for (const node of nodes) {
      expect(String(await node.execute(["EXISTS", "more", "lock", "other"]))).toBe("0");
      expect(String(await node.execute(["EXISTS", "begun", "allowed"]))).toBe("2");
    }
  });

  it("accepts writes at the memory limit immediately after FLUSHALL", async () => {
    const limit = (bytes: number, policy: string) => {
      const words = ["CONFIG", "SET", "maxmemory", bytes, "maxmemory-policy", policy];
      return Promise.all(nodes.map((node) => node.execute(words)));
    };
    await limit(0, "noeviction");
    onTestFinished(async () => void (await limit(0, DOORS.maxmemoryPolicy)));
    for (let from = 0; from < 100_000; from += 10_000) {
      const pairs = Array.from({ length: 10_000 }, (_, i) => [`k${from + i}`, "v"]);
      await last.execute(["MSET", ...pairs.flat()]);
    }
    await limit(1_000_000, "noeviction");
    await expect(last.set("k", "v")).rejects.toMatchObject({ code: "OOM" });
    await last.execute(["FLUSHALL"]);
    await last.set("k", "v");
    expect(text(await first.get("k"))).toBe("v");
  });

  it("evicts the same keys on all members at the memory limit", async () => {
    await first.execute(["FLUSHALL"]);
    const limit = (bytes: number) =>
      Promise.all(nodes.map((node) => node.execute(["CONFIG", "SET", "maxmemory", bytes])));
    await limit(4_000_000);
    const value = "x".repeat(1000);
    for (let from = 0; from < breadth(8000, 20_000); from += 2000) {
      const keys = Array.from({ length: 2000 }, (_, i) => `k${from + i}`);
      await Promise.all(keys.map((key) => last.set(key, value)));
    }
    let sizes: Reply[] = [];
    await until(async () => {
      sizes = await Promise.all(nodes.map((node) => node.execute(["DBSIZE"])));
      return new Set(sizes).size === 1 && Number(sizes[0]) < 4000;
    });
    expect(Number(sizes[0])).toBeGreaterThan(1000);
    const digest = async (node: Node) => [
      ...((await node.execute(["RINGLET", "DIGEST"])) as ReadonlyMap<Reply, Reply>),
    ];
    await until(async () => {
      const digests = await Promise.all(nodes.map(digest));
      return digests.every((one) => String(one) === String(digests[0]));
    });
    await limit(0);
  });
});
