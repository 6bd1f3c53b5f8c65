// Tests the command logs and the latency statistics of a node with a manual clock.

import { describe, expect, it, vi } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { ChunkMeasurement } from "../../../src/doors/resp/chunk-measurement.ts";
import { ChunkRequests } from "../../../src/doors/resp/chunk-requests.ts";
import { type Grant, readGrant } from "../../../src/engine/permissions/grant.ts";
import { TICK_MS } from "../../../src/node-lifecycle/tick-timer.ts";
import type { ClientHandle } from "../../../src/server/clients.ts";
import { CommandLog } from "../../../src/server/latency/command-log.ts";
import { encodeRequest } from "../store/harness.ts";
import { failed, settle, TestNode } from "./node-under-test.ts";

type Entry = [id: number, time: number, value: number, words: string[], from: string, name: string];

function start(settings: Partial<SettingValues> = {}) {
  const node = new TestNode(settings);
  const [client, admin] = [node.connect(), node.connect()];
  /** Returns the entries of `client`, oldest first. */
  const entries = (type = "slow") =>
    (admin.run("COMMANDLOG", "GET", -1, type) as Entry[])
      .filter((entry) => entry[4] === client.remoteAddress)
      .reverse();
  /** Makes the clock advance by `ms` at each reading during `work`. */
  function slowly(ms: number, work: () => unknown): void {
    const { monotonic } = node.runtime;
    let now = node.runtime.monotonic();
    node.runtime.monotonic = () => {
      now += ms;
      return now;
    };
    work();
    node.runtime.monotonic = monotonic;
  }
  const logged = (type?: string) => entries(type).map((entry) => entry[3].join(" "));
  const hostCommands = () => node.served.dispatcher.statistics.hostCommands.total;
  return { node, client, admin, entries, logged, slowly, hostCommands };
}

describe("the slow log", () => {
  it("logs a slow command of the kernel without leaving the fast path", () => {
    const { client, entries, slowly, hostCommands } = start();
    slowly(9, () => client.run("SET", "quick", "v"));
    slowly(12, () => client.run("LREM", "list", 0, "\xff\r\n"));
    expect(hostCommands()).toBe(0);
    expect(entries()).toEqual([
      [0, 1_700_000_000, 12_000, ["LREM", "list", "0", "\xff\r\n"], client.remoteAddress, ""],
    ]);
  });

  it("shows a slow pipeline as its rarest command, without the commands of the host", () => {
    const { client, logged, slowly } = start();
    const get = ["GET", "a"];
    slowly(4, () => client.send(get, ["TIME"], ["LREM", "l", 0, "x"], get));
    expect(logged()).toEqual([]);
    slowly(6, () => client.send(get, ["TIME"], ["LREM", "l", 0, "x"], get));
    expect(logged()).toEqual(["LREM l 0 x ... (pipeline of 1 lrem, 2 get)"]);
  });

  it("logs the commands of a transaction instead of EXEC", () => {
    const { client, logged, slowly } = start();
    client.send(["MULTI"], ["INCR", "n"], ["TIME"]);
    slowly(10, () => client.send(["EXEC"]));
    expect(logged()).toEqual(["INCR n", "TIME"]);
  });

  it("logs a transaction that arrives whole like a pipeline, without MULTI and EXEC", () => {
    const { client, logged, slowly } = start();
    client.run("SET", "k", "v");
    slowly(10, () => client.send(["MULTI"], ["LREM", "l", 0, "x"], ["GET", "k"], ["EXEC"]));
    expect(logged()).toEqual(["LREM l 0 x ... (pipeline of 1 lrem, 1 get)"]);
  });

  it("logs each command of a transaction that arrives whole if the threshold is lowered", () => {
    const { client, logged, slowly } = start({ slowlogMicroseconds: 1000 });
    slowly(1, () => client.send(["MULTI"], ["LREM", "l", 0, "x"], ["GET", "k"], ["EXEC"]));
    expect(logged()).toEqual(["MULTI", "LREM l 0 x", "GET k"]);
  });

  it("logs a blocking command when it ends, without the time that it was blocked", async () => {
    const { node, client, admin, entries } = start({ slowlogMicroseconds: 0 });
    client.send(["BLPOP", "l", 0]);
    await node.runtime.advance(5000);
    expect(entries()).toEqual([]);
    admin.run("LPUSH", "l", "x");
    await settle();
    expect(entries().map((entry) => entry.slice(2, 4))).toEqual([[0, ["BLPOP", "l", "0"]]]);
  });

  it("does not count CLIENT PAUSE", async () => {
    const { node, client, admin, logged } = start();
    admin.run("CLIENT", "PAUSE", 1000, "WRITE");
    client.send(["SET", "a", 1]);
    await node.runtime.advance(1100);
    expect([client.read(), logged()]).toEqual(["OK", []]);
  });

  it("logs the command of a client that disconnects before the reply", async () => {
    const { node, client, entries } = start();
    client.send(["DEBUG", "SLEEP", 5]);
    await node.runtime.advance(2000);
    client.hangUp();
    expect(entries().map((entry) => entry[2])).toEqual([2_000_000]);
  });

  it("leaves the fast paths only while a threshold is 0, also in scripts", async () => {
    const { node, client, admin, logged, hostCommands } = start();
    admin.run("CONFIG", "SET", "commandlog-execution-slower-than", 0);
    client.send(["EVAL", "return redis.call('get', 'a')", 0]);
    await expect.poll(logged).toEqual(["get a", "EVAL return redis.call('get', 'a') 0"]);
    node.connect().run("PING");
    expect((admin.run("SLOWLOG", "GET", 1) as Entry[])[0]![3]).toEqual(["PING"]);
    admin.run("CONFIG", "SET", "slowlog-log-slower-than", -1);
    const before = hostCommands();
    client.run("GET", "a");
    expect(hostCommands()).toBe(before);
  });

  it("shortens long commands, and drops the oldest entries", () => {
    const { client, admin, entries } = start({ slowlogMicroseconds: 0, slowlogEntries: 3 });
    for (let i = 0; i < 5; i++) client.run("SADD", "s", "m".repeat(129), ...Array(31).fill(i));
    const found = entries();
    expect(found.map(([id]) => id)).toEqual([2, 3, 4]);
    expect(found[2]![3]).toEqual([
      ...["SADD", "s", `${"m".repeat(128)}... (1 more bytes)`],
      ...[...Array(28).fill("4"), "... (3 more arguments)"],
    ]);
    admin.run("CONFIG", "SET", "slowlog-max-len", 1);
    expect(admin.run("SLOWLOG", "LEN")).toBe(1);
  });

  it("bounds its memory whatever its maximum length", () => {
    const { client, admin } = start({ slowlogMicroseconds: 0, slowlogEntries: 1e9 });
    const command = ["EXISTS", ...Array(31).fill("k".repeat(128))];
    for (let i = 0; i < 3600; i++) client.run(...command);
    expect(admin.run("SLOWLOG", "LEN")).toBeGreaterThan(3000);
    expect(admin.run("SLOWLOG", "LEN")).toBeLessThan(3600);
  });

  it.each([
    ["AUTH secret", "AUTH (redacted)"],
    ["hello 2 auth default secret", "hello 2 (redacted) (redacted) (redacted)"],
    ["MIGRATE h 1 auth 0 5 AUTH secret COPY", "MIGRATE h 1 auth 0 5 AUTH (redacted) COPY"],
    ["MIGRATE h 1 k 0 5 auth2 user secret", "MIGRATE h 1 k 0 5 auth2 (redacted) (redacted)"],
    ["CONFIG SET hz 9 RequirePass secret", "CONFIG SET hz 9 RequirePass (redacted)"],
    ["CONFIG SET stats-token secret", "CONFIG SET stats-token (redacted)"],
    ["CONFIG SET masterauth secret", "CONFIG SET masterauth (redacted)"],
    ["ACL DRYRUN ada AUTH secret", "ACL DRYRUN ada AUTH (redacted)"],
    ["COMMAND GETKEYS AUTH secret", "COMMAND GETKEYS AUTH (redacted)"],
    ["RINGLET ONCE 1 AUTH secret", "RINGLET ONCE 1 AUTH (redacted)"],
  ])("redacts %s, as MONITOR does", async (command, shown) => {
    const { node, client, logged } = start({ slowlogMicroseconds: 0 });
    const monitor = node.connect();
    monitor.run("MONITOR");
    client.send(command.split(" "));
    await settle();
    expect(logged()).toContain(shown);
    expect(monitor.take()).not.toContain("secret");
  });
});

it("commands that have only waited displace older entries from at most half of the log", () => {
  const log = new CommandLog();
  log.configure(1, 4);
  const offer = (names: string, isWait: boolean) => {
    for (const name of names)
      log.offer(1, { timeMs: 0, words: [name], address: "", clientName: "" }, isWait);
    return log
      .newest(9)
      .map(({ words }) => words[0])
      .join("");
  };
  expect(offer("ABCDE", false)).toBe("EDCB");
  expect(offer("uvwxyz", true)).toBe("zyED");
  expect(offer("FGHI", false)).toBe("IHGF");
});

it("logs the large requests of a pipeline one by one, and a large reply", () => {
  const { client, admin, entries, logged } = start({ largeRequestBytes: 60, largeReplyBytes: 60 });
  const [set, hostCommand] = [
    ["SET", "k", "v".repeat(60)],
    ["KEYS", "p".repeat(60)],
  ];
  const input = [["SET", "a", 1], set, ["SET", "b", 2], hostCommand].map(encodeRequest).join("");
  client.sendBytes(input.slice(0, 50));
  client.sendBytes(input.slice(50));
  expect(entries("large-request").map((entry) => entry.slice(2, 4))).toEqual(
    [hostCommand, set].map((command) => [encodeRequest(command).length, command]),
  );
  client.sendBytes("GET k\r\n");
  expect(logged("LARGE-REPLY")).toEqual(["GET k"]);
  expect(admin.run("COMMANDLOG", "LEN", "constructor")).toEqual(
    failed("ERR type should be one of the following: slow, large-request, large-reply"),
  );
});

it("shows no entry to a ticket without admin rights", () => {
  const { node, client } = start();
  const grant = readGrant({ read: ["*"], write: ["*"] }) as Grant;
  const [{ session }] = [...node.served.dispatcher.clients] as [ClientHandle];
  session.admit({ subject: "", expiresAt: Infinity, grant, print: "" });
  for (const command of [
    "SLOWLOG GET",
    "COMMANDLOG GET 1 slow",
    "SLOWLOG RESET",
    "LATENCY LATEST",
  ]) {
    expect(client.run(...command.split(" "))).toEqual(failed(expect.stringMatching(/^NOPERM/)));
  }
  const script = "return redis.call('slowlog', 'get')";
  expect(client.run("EVAL", script, 1, "k")).toEqual(failed(expect.stringContaining("NOPERM")));
});

it("reads requests that are split or cut at any byte", () => {
  const text = `${encodeRequest(["SET", "k", "a\r\n*b"])}*0\r\n\r\n get  k\r\n*-1\r\nPING\n`;
  const bytes = fromLatin1(text);
  const read = (parts: Uint8Array[], length: number) => {
    const input = new ChunkRequests(parts, length);
    return input.list().map((request) => input.wordsOf(request));
  };
  for (let at = 0; at <= bytes.length; at++) {
    const parts = [bytes.subarray(0, at), bytes.subarray(at)];
    expect(read(parts, bytes.length)).toEqual([["SET", "k", "a\r\n*b"], ["get", "k"], ["PING"]]);
    expect(read([parts[0]!], at).length).toBeLessThanOrEqual(3);
  }
  expect(read([bytes], 20)).toEqual([["SET", "k", "... (1 more arguments)"]]);
});

it("shows the requests of a long chunk from a bounded copy, however the chunk is split", () => {
  const [big, short] = ["b".repeat(30_000), "s".repeat(1000)];
  const commands = [
    ["MSET", "a", big, "b", big],
    ["RPUSH", "l", ...Array(100).fill(short)],
    ["GET", "a"],
  ];
  const bytes = fromLatin1(`get k\r\n${commands.map(encodeRequest).join("")}`);
  const read = (input: ChunkRequests) => input.list().map((request) => input.wordsOf(request));
  const expected = read(new ChunkRequests([bytes], bytes.length)).slice(0, 3);
  const chunk = new ChunkMeasurement({ monotonic: () => 0 }, () => {});
  for (const size of [7, 4096, bytes.length]) {
    const input = bytes.slice();
    const parts = Array.from({ length: Math.ceil(input.length / size) }, (_, at) =>
      input.subarray(at * size, (at + 1) * size),
    );
    chunk.begin(undefined as never, parts, input.length);
    chunk.keepInput();
    input.fill(0);
    expect(read(new ChunkRequests(chunk.parts, chunk.readableBytes))).toEqual(expected);
    const copied = chunk.parts.filter((part) => part instanceof Uint8Array);
    expect(copied.reduce((sum, { length }) => sum + length, 0)).toBeLessThan(32 * 1024);
  }
});

describe("the latency statistics", () => {
  it("estimate a frequent command from samples, and still measure a rare one", () => {
    const { client, admin, slowly } = start();
    slowly(0.125, () => {
      for (let i = 0; i < 5000; i++) client.run("GET", "a");
      client.run("INCR", "n");
    });
    const info = String(admin.run("INFO", "commandstats", "latencystats"));
    expect(info).toMatch(/cmdstat_get:calls=5000,usec=\d+,usec_per_call=1(19|2[0-5])\./);
    expect(info).toContain("cmdstat_incr:calls=1,usec=125,");
    expect(info).toContain("latency_percentiles_usec_get:p50=128.000,p99=128.000,p99.9=128.000");
  });

  /** Sends 100 GET commands of 125 µs in each of 20 ticks, and counts the samples of the last ten. */
  async function afterSteadyLoad() {
    const started = start();
    const { node, client, admin, slowly } = started;
    const count = vi.spyOn(node.served.dispatcher.timings, "count");
    for (let tick = 0; tick < 20; tick++) {
      if (tick === 10) count.mockClear();
      slowly(0.125, () => {
        for (let i = 0; i < 100; i++) client.run("GET", "a");
      });
      await node.runtime.advance(TICK_MS);
    }
    const samples = count.mock.calls.length;
    const usec = () =>
      Number(/get:calls=\d+,usec=(\d+)/.exec(admin.raw("INFO", "commandstats"))![1]);
    return { ...started, samples, usec };
  }

  it("examine few chunks of a steady load, and still estimate its time", async () => {
    const { samples, usec } = await afterSteadyLoad();
    expect(samples).toBeLessThan(60);
    expect(usec() / 125).toBeGreaterThan(1950);
    expect(usec() / 125).toBeLessThanOrEqual(2000);
  });

  it("measure each command again after the load has ended", async () => {
    const { node, client, slowly, usec } = await afterSteadyLoad();
    await node.runtime.advance(10 * TICK_MS);
    const before = usec();
    slowly(0.125, () => client.run("GET", "a"));
    expect(usec() - before).toBe(125);
  });

  it("measure each command again after CONFIG RESETSTAT", async () => {
    const { client, admin, slowly, usec } = await afterSteadyLoad();
    admin.run("CONFIG", "RESETSTAT");
    slowly(0.125, () => client.run("GET", "a"));
    expect(usec()).toBe(125);
  });

  it("have percentiles and histograms until CONFIG RESETSTAT", () => {
    const { client, admin, slowly } = start();
    for (const ms of [1, 1, 1, 30]) slowly(ms, () => client.run("CLIENT", "ID"));
    admin.run("CONFIG", "SET", "latency-tracking-info-percentiles", " 0 75.0  100");
    expect(admin.run("INFO", "latencystats")).toContain(
      "_client|id:p0=1024.000,p75=1024.000,p100=30048.",
    );
    expect(admin.run("LATENCY", "HISTOGRAM", "client", "nothing")).toEqual([
      "client|id",
      ["calls", 4, "histogram_usec", [1024, 3, 32_768, 4]],
    ]);
    admin.run("CONFIG", "SET", "latency-tracking", "no");
    admin.run("CONFIG", "RESETSTAT");
    client.run("CLIENT", "ID");
    expect(admin.run("LATENCY", "HISTOGRAM")).toEqual([]);
    expect(admin.run("CONFIG", "SET", "latency-tracking-info-percentiles", "101")).toEqual(
      failed(expect.stringContaining("should sit between [0.0,100.0]")),
    );
  });

  it("record the highest spike of each second", async () => {
    const { node, client, admin, slowly } = start({ latencyMonitorMs: 5 });
    for (const ms of [4, 9, 6]) slowly(ms, () => client.run("LREM", "l", 0, "x"));
    await node.runtime.advance(1000);
    slowly(5, () => client.run("LREM", "l", 0, "x"));
    slowly(7, () => client.run("GET", "a"));
    expect(admin.run("LATENCY", "HISTORY", "command")).toEqual([
      [1_700_000_000, 9],
      [1_700_000_001, 5],
    ]);
    expect(admin.run("LATENCY", "LATEST")).toEqual([
      ["command", 1_700_000_001, 5, 9],
      ["fast-command", 1_700_000_001, 7, 7],
    ]);
    expect(admin.run("LATENCY", "DOCTOR")).toContain("command: 2 latency spikes (average 7 ms)");
    expect(admin.run("LATENCY", "GRAPH", "command")).toMatch(/high 9 ms, low 5 ms.*\n-+\n# \n##\n/);
    expect(admin.run("LATENCY", "RESET", "command", "fork")).toBe(1);
    expect(admin.run("LATENCY", "RESET")).toBe(1);
  });
});
