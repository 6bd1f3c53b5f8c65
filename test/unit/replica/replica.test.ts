// Tests the rules of a replica against real nodes in simulated time.
import { describe, expect, it } from "vitest";
import type { ClientConnections } from "../../../src/client/client-connections.ts";
import type { LiveResult } from "../../../src/client/live/live-api.ts";
import { readReplicaOptions } from "../../../src/replica/replica-options.ts";
import { breadth } from "../../breadth.ts";
import { PASSWORD } from "../../sim/replica/scene.ts";
import { stage } from "./staged.ts";

const callsOf = (info: unknown, name: string) =>
  Number(new RegExp(`cmdstat_ringlet\\|${name}:calls=(\\d+)`).exec(String(info))?.[1] ?? 0);

describe("a replica", () => {
  it("reads from the server while it loads, and locally afterwards", async () => {
    const { scene, run, read, write, world } = await stage();
    await write("MSET", "r:a", "1", "outside", "2");
    const app = scene.application("one", { replica: { prefixes: ["r:"] } });
    const { replica } = app.db;
    expect(replica.state).toBe("idle");
    expect(await read(app, "GET", "r:a")).toEqual(["remote", "1"]);
    expect(replica.state).toBe("loading");
    await run(replica.ready);
    expect(await read(app, "Get", "r:a")).toEqual(["local", "1"]);
    expect(await read(app, "GET", "r:missing")).toEqual(["local", null]);
    expect(await run(app.db.get("r:missing"))).toBeUndefined();
    expect([replica.state, replica.localReads, replica.remoteReads]).toEqual(["fresh", 3, 1]);
    await write("SET", "r:a", "3");
    await world.advance(100);
    expect(await read(app, "GET", "r:a")).toEqual(["local", "3"]);
  });

  it("leaves everything else to the server, and returns its replies", async () => {
    const { open, run, read, write } = await stage();
    await write("MSET", "r:a", "1", "outside", "2");
    const app = await open();
    const { db } = app;
    expect(await read(app, "MGET", "r:a", "outside")).toEqual(["remote", ["1", "2"]]);
    expect(await read(app, "TTL", "r:a")).toEqual(["remote", -1]);
    expect(await read(app, "HGET", "r:a", "field")).toEqual(["remote", "WRONGTYPE"]);
    expect(await read(app, "GET", "r:a", "more")).toEqual(["remote", "ERR"]);
    expect(await read(app, "XREAD", "BLOCK", 10, "STREAMS", "r:x", 0)).toEqual(["remote", null]);
    expect(await run(db.get("r:a", { database: 1 }))).toBeUndefined();
    expect(await run(db.get("r:a", { consistency: "DC_QUORUM" }))).toBe("1");
    await expect(run(db.execute(["GET", {} as never]))).rejects.toMatchObject({
      code: "BAD_ARGUMENT",
    });
    await expect(run(db.get("r:a", { signal: AbortSignal.abort() }))).rejects.toMatchObject({
      code: "NOT_SENT",
    });
    expect(db.replica.localReads).toBe(0);
  });

  it("copies the client's default database", async () => {
    const { open, run, read, other } = await stage();
    await run(other.set("r:a", "of 3", { database: 3 }));
    expect(await read(await open({ database: 3 }), "GET", "r:a")).toEqual(["local", "of 3"]);
  });

  it("runs a transaction of reads locally", async () => {
    const { open, run, write } = await stage();
    await write("SET", "r:a", '{"n":1}');
    const { db } = await open();
    const reads = [
      ["GET", "r:a"],
      ["HGETALL", "r:h"],
    ] as const;
    expect(await db.transaction(reads, { as: "json" })).toEqual([{ n: 1 }, new Map()]);
    expect(db.replica.localReads).toBe(2);
    expect(await run(db.transaction([...reads, ["INCR", "r:n"]]))).toHaveLength(3);
    expect(db.replica.localReads).toBe(2);
  });

  it("reads its own writes, also before their replies have arrived", async () => {
    const { open, run, read } = await stage();
    const app = await open();
    void app.db.set("r:é", "1");
    const unrelated = read(app, "GET", "r:b");
    expect(await read(app, "GET", "r:é")).toEqual(["remote", "1"]);
    expect(await unrelated).toEqual(["local", null]);
    await run(app.db.execute(["EVAL", "redis.call('SET', 'r:b', '2')", 0]));
    expect(await read(app, "MGET", "r:é", "r:b")).toEqual(["local", ["1", "2"]]);
    void app.db.execute(["FLUSHDB"]);
    expect(await read(app, "GET", "r:b")).toEqual(["remote", null]);
    await run(app.db.replica.ready);
    expect(await read(app, "GET", "r:b")).toEqual(["local", null]);
  });

  it("reads a key locally again after a write of it has timed out", async () => {
    const { open, run, read, world } = await stage({ latencyMs: 30 });
    const app = await open();
    await run(app.db.set("r:a", "0"));
    const write = app.db.set("r:a", "1", { timeoutMs: 5 });
    await expect(run(write)).rejects.toMatchObject({ code: "TIMEOUT" });
    await world.advance(500);
    expect(await read(app, "GET", "r:a")).toEqual(["local", "1"]);
  });

  it("includes the effects of a blocking command, and continues after WAIT", async () => {
    const { open, run, read, write, world } = await stage();
    await write("RPUSH", "r:queue", "a", "b");
    const app = await open();
    const seen = app.db
      .execute(["BLPOP", "r:queue", 0])
      .then(() => app.db.execute(["LLEN", "r:queue"]));
    expect([await run(seen), app.db.replica.localReads]).toEqual([1, 1]);
    expect(await run(app.db.execute(["WAIT", 0, 0]))).toBe(0);
    await write("DEL", "r:queue");
    await world.advance(1000);
    expect(await read(app, "LLEN", "r:queue")).toEqual(["local", 0]);
  });

  it("stops reading locally within maxStaleMs of real time, although its clocks are slow", async () => {
    const { scene, open, world, until } = await stage({ latencyMs: 0.1 });
    const app = await open();
    app.drift(0.9);
    const { replica } = app.db;
    // The last confirmation is requested just before the network fails.
    const confirmed = replica.sync().then(() => scene.setCutOff(app.host, true));
    const askedMs = world.nowMs;
    await world.advance(900);
    await confirmed;
    app.process.pause();
    expect(replica.state).toBe("fresh");
    await world.advance(askedMs + 1001 - world.nowMs);
    expect(replica.state).toBe("stale");
    app.process.resume();
    scene.setCutOff(app.host, false);
    await until(() => replica.state === "fresh");
  });

  it("does not delay replies while the round trip exceeds maxStaleMs", async () => {
    const { scene, run, read, world } = await stage({ latencyMs: 100 });
    const app = scene.application("far", { replica: { prefixes: "r:", maxStaleMs: 100 } });
    for (let reads = 0; reads < 10; reads++) {
      expect(await read(app, "GET", "r:a")).toEqual(["remote", null]);
    }
    expect(app.db.replica.state).toBe("stale");
    const before = world.nowMs;
    await run(app.db.replica.sync());
    expect(world.nowMs).toBe(before);
  });

  it("asks the server about a key or field that may have expired", async () => {
    const { open, read, write, world, cluster } = await stage();
    cluster.nodes[0]!.jumpClock(-7_200_000);
    await write("SET", "r:key", "1", "PX", 2000);
    await write("HSET", "r:hash", "stays", "1", "goes", "2");
    await write("HPEXPIRE", "r:hash", 2000, "FIELDS", 1, "goes");
    const app = await open();
    expect(await read(app, "GET", "r:key")).toEqual(["local", "1"]);
    expect(await read(app, "HLEN", "r:hash")).toEqual(["local", 2]);
    await world.advance(1700);
    // The replica misses the extension of the key, and its old time passes.
    app.process.pause();
    await write("PEXPIRE", "r:key", 60_000);
    await world.advance(300);
    const replies = [read(app, "GET", "r:key"), read(app, "HLEN", "r:hash")];
    app.process.resume();
    expect(await Promise.all(replies)).toEqual([
      ["remote", "1"],
      ["remote", 1],
    ]);
  });

  it.each(breadth<readonly ("standalone" | "strict")[]>(["standalone"], ["standalone", "strict"]))(
    "reads expired keys and fields locally once a %s server has removed them",
    async (mode) => {
      const { open, read, write, world } = await stage({ mode });
      const app = await open();
      await write("SET", "r:key", "1", "PX", 100);
      await write("HSET", "r:hash", "stays", "1", "goes", "2");
      await write("HPEXPIRE", "r:hash", 100, "FIELDS", 1, "goes");
      await world.advance(3000);
      expect(await read(app, "GET", "r:key")).toEqual(["local", null]);
      expect(await read(app, "HKEYS", "r:hash")).toEqual(["local", ["stays"]]);
    },
  );

  it("sends nothing while it is idle, and confirms the copy before the next local read", async () => {
    const { open, run, read, write, world, cluster } = await stage();
    const app = await open();
    const calls = async (name: string) => callsOf(await write("INFO", "commandstats"), name);
    await world.advance(11_000);
    expect(app.db.replica.state).toBe("idle");
    const barriers = await calls("copy-now");
    expect(barriers).toBeGreaterThan(30);
    await run(app.db.set("r:a", "1"));
    await world.advance(20_000);
    expect(await calls("copy-now")).toBe(barriers);
    expect(await read(app, "GET", "r:a")).toEqual(["remote", "1"]);
    expect(await read(app, "GET", "r:a")).toEqual(["local", "1"]);
    expect(await calls("copy")).toBe(1);

    const { changes } = cluster.nodes[0]!.served!.dispatcher.keyspaces.of(0);
    expect(changes.isListening).toBe(true);
    await world.advance(72_000);
    expect(changes.isListening).toBe(false);
    await write("SET", "r:a", "2");
    await run(app.db.replica.ready);
    expect(await read(app, "GET", "r:a")).toEqual(["local", "2"]);
  });

  it("rejects `ready` while the server is down, and loads when it is back", async () => {
    const { scene, cluster, run } = await stage();
    cluster.nodes[0]!.crash("process");
    const { replica } = scene.application("one", { replica: { prefixes: "r:" } }).db;
    await expect(run(replica.ready)).rejects.toMatchObject({ code: "DIAL_FAILED" });
    cluster.nodes[0]!.start();
    await run(replica.ready);
    expect(replica.state).toBe("fresh");
  });

  it("rejects `ready` and later calls when its client is closed", async () => {
    const { scene, world } = await stage();
    const { db } = scene.application("one", { replica: { prefixes: "r:" } });
    const ready = expect(db.replica.ready).rejects.toMatchObject({ code: "CLOSED" });
    await db.close();
    await ready;
    await expect(db.get("r:a")).rejects.toMatchObject({ code: "CLOSED" });
    await expect(db.replica.ready).rejects.toMatchObject({ code: "CLOSED" });
    await world.advance(2000);
    expect([db.replica.state, scene.cluster.network.connections.size]).toEqual(["closed", 0]);
  });
});

describe("a token", () => {
  it.each(["standalone", "strict"] as const)("carries a write in %s mode", async (mode) => {
    const { open, run, world } = await stage({ mode });
    const [writer, reader] = [await open(), await open({ first: 2 })];
    const { replica } = reader.db;
    const waited = async (token?: string | null) => {
      const before = world.nowMs;
      await run(replica.sync(token));
      return world.nowMs > before;
    };
    reader.process.pause();
    await run(writer.db.set("r:a", "1"));
    const { token } = writer.db.replica;
    const seen = replica.sync(token).then(() => reader.db.get("r:a"));
    reader.process.resume();
    expect([await run(seen), replica.localReads]).toEqual(["1", 1]);
    expect(await waited(token)).toBe(false);
    const [history, term] = token.split(".");
    for (const other of [`another.${term}.0`, `${history}.99.0`, "latest", "", null, undefined]) {
      expect(await waited(other), String(other)).toBe(true);
    }
  });
});

describe("a client has no copy", () => {
  it("on a ring, says so once, and serves from the server", async () => {
    const { scene, run, read, write, world, until } = await stage({ mode: "ring" });
    await until(() => scene.cluster.isWhole);
    await write("SET", "r:a", "1");
    const app = scene.application("one", { replica: { prefixes: "r:" } });
    await expect(run(app.db.replica.ready)).rejects.toMatchObject({ code: "NOSYNC" });
    await world.advance(1000);
    expect(await read(app, "GET", "r:a")).toEqual(["remote", "1"]);
    expect(app.db.replica.state).toBe("refused");
    expect(app.warnings).toEqual([
      expect.stringMatching(/all reads go to the server.*ring database/),
    ]);
  });

  it("while the keys exceed its limit", async () => {
    const { open, run, read, write, world, until } = await stage();
    const app = await open({ replica: { prefixes: "r:", maxBytes: "10kb" } });
    const { replica } = app.db;
    for (const key of ["r:a", "r:b", "r:c"]) await run(app.db.set(key, "x".repeat(4000)));
    expect(await read(app, "STRLEN", "r:c")).toEqual(["remote", 4000]);
    await expect(replica.ready).rejects.toMatchObject({ code: "TOOLARGE" });
    // The next attempt is refused by the server's scan.
    await world.advance(61_000);
    await read(app, "STRLEN", "r:c");
    await world.advance(1000);
    expect(callsOf(await write("INFO", "commandstats"), "copy")).toBe(2);
    expect(app.warnings).toEqual([expect.stringContaining('raise "maxBytes"')]);
    await write("DEL", "r:a");
    await world.advance(61_000);
    await read(app, "STRLEN", "r:c");
    await until(() => replica.state === "fresh");
    expect([replica.error, await read(app, "STRLEN", "r:a")]).toEqual([undefined, ["local", 0]]);
  });

  it.each([
    ["a part of the prefix", { read: ["r:a*"] }],
    ["another database", { read: ["r:*"], databases: [1] }],
  ])("with a ticket for %s", async (_, grant) => {
    const { scene, run, write, ticket } = await stage();
    await write("SET", "r:secret", "1");
    const password = () => ticket(grant);
    const { db } = scene.application("one", { replica: { prefixes: "r:" }, password });
    await expect(run(db.replica.ready)).rejects.toMatchObject({ code: "NOPERM" });
    await expect(run(db.get("r:secret"))).rejects.toMatchObject({ code: "NOPERM" });
  });
});

describe("permissions", () => {
  it("continue the feed when a ticket is renewed", async () => {
    const { open, read, write, world, ticket } = await stage();
    const app = await open({ password: () => ticket({ read: ["r:*"] }, 3000) });
    for (let seconds = 0; seconds < 8; seconds++) {
      await world.advance(1000);
      expect(await read(app, "GET", "r:a")).toEqual(["local", null]);
    }
    expect(callsOf(await write("INFO", "commandstats"), "copy")).toBe(1);
  });

  it("end local reads when a renewed ticket is for another database", async () => {
    const { open, read, ticket, until, write } = await stage();
    await write("SET", "r:a", "1");
    let databases = [0];
    const app = await open({ password: () => ticket({ read: ["r:*"], databases }, 3000) });
    databases = [1];
    await until(() => app.db.replica.state === "refused");
    expect(await read(app, "GET", "r:a")).toEqual(["remote", "NOPERM"]);
  });

  it("send the commands that a ticket does not name to the server", async () => {
    const { open, read, ticket } = await stage();
    const grant = { read: ["r:*"], commands: ["get", "ringlet"] };
    const app = await open({ password: () => ticket(grant) });
    expect(await read(app, "GET", "r:a")).toEqual(["local", null]);
    expect(await read(app, "HGETALL", "r:h")).toEqual(["remote", "NOPERM"]);
  });

  it.each([
    ["the keys", ["resetkeys", "~other:*"], "refused"],
    ["the command", ["-get"], "fresh"],
  ])("end local reads within maxStaleMs when a user loses %s", async (_, rules, state) => {
    const { open, read, write, world } = await stage();
    const app = await open({ password: () => PASSWORD });
    await write("ACL", "SETUSER", "default", ...rules);
    await world.advance(1000);
    expect(await read(app, "GET", "r:a")).toEqual(["remote", "NOPERM"]);
    expect(app.db.replica.state).toBe(state);
    await write("ACL", "SETUSER", "default", "allkeys", "+get");
    await world.advance(6000);
    expect(await read(app, "GET", "r:a")).toEqual(["local", null]);
  });
});

describe("a live query", () => {
  const collect = (results: unknown[]) => (result: LiveResult<unknown>) =>
    void results.push(result.status === "ready" ? result.data : (result.error?.code ?? "loading"));

  it("follows changes, expiry and the end of the client, and keeps the replica active", async () => {
    const { scene, write, world } = await stage({ settings: { activeExpiry: false } });
    await write("SET", "r:a", "1");
    const { db } = scene.application("one", { replica: { prefixes: "r:" } });
    const results: unknown[] = [];
    db.replica.live(["GET", "r:a"]).subscribe(collect(results));
    await world.advance(15_000);
    const { remoteReads } = db.replica;
    await write("SET", "r:a", "2");
    await world.advance(100);
    expect([results, db.replica.remoteReads]).toEqual([["loading", "1", "2"], remoteReads]);
    await write("PEXPIRE", "r:a", 500);
    await world.advance(1000);
    await db.close();
    await world.advance(1);
    expect(results.slice(3)).toEqual([null, "CLOSED"]);
  });

  it("polls the server while there is no copy", async () => {
    const { scene, write, world } = await stage();
    await write("SET", "r:large", "x".repeat(2000));
    const { db } = scene.application("one", { replica: { prefixes: "r:", maxBytes: 1024 } });
    const results: unknown[] = [];
    db.replica.live(["GET", "r:a"]).subscribe(collect(results));
    await world.advance(2000);
    await write("SET", "r:a", "1");
    await world.advance(1000);
    expect([db.replica.state, results]).toEqual(["refused", ["loading", null, "1"]]);
  });

  it("must be a local read", async () => {
    const { replica } = (await (await stage()).open()).db;
    for (const command of [["GET", "outside"], ["INCR", "r:a"], ["KEYS", "r:*"], []]) {
      expect(() => replica.live(command)).toThrow(
        expect.objectContaining({ code: "BAD_ARGUMENT" }),
      );
    }
  });
});

it("the server refuses invalid requests of a replica", async () => {
  const { other, run } = await stage();
  // execute() does not send commands that change the state of a connection.
  const connection = (Reflect.get(other, "connections") as ClientConnections).shared({});
  const ask = (...words: (string | number)[]) =>
    run(new Promise((resolve) => connection.send(["RINGLET", ...words], resolve, resolve)));
  for (const [text, ...words] of [
    ["the id must be", "COPY", -1, 1024, "", "r:"],
    ["max-bytes must be", "COPY", 1, 0, "", "r:"],
    ["each digest must have 8 bytes", "COPY", 1, 1024, "short", "r:"],
    ["at most 256 prefixes", "COPY", 1, 1024, "", ...Array.from({ length: 257 }, (_, at) => at)],
    ["syntax error", "COPY-ACK", "GO"],
    ["syntax error", "COPY-NOW", "SOON"],
    ["invalid position", "COPY-NOW", "LATEST", "a.b"],
  ] as [string, ...(string | number)[]][]) {
    expect(await ask(...words)).toEqual({ type: "error", text: expect.stringContaining(text) });
  }
  expect(await ask("COPY-ACK", "STOP")).toMatchObject({ text: "OK" });
});

it.each([
  [{}, "at least one key prefix"],
  [{ prefixes: ["r:*"] }, "omit the *"],
  [{ prefix: "r:" }, "use prefixes"],
  [{ prefixes: "\ud83d" }, "surrogate"],
  [{ prefixes: "r:", maxStaleMs: 0 }, "from 100 to 60000"],
])("replica() refuses the options %j", (options, message) => {
  expect(() => readReplicaOptions(options)).toThrow(message);
});
