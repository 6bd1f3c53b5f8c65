// Tests the budget for the buffers of all clients: who waits, who is disconnected, and how much memory
// unread pushes take.

import { describe, expect, it } from "vitest";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { webDoor } from "../../../../src/doors/http-api/listen.ts";
import type { RespConnection } from "../../../../src/doors/resp/connection.ts";
import { boundarySizes, unfriendlyBytes } from "../../../unfriendly-data.ts";
import { codec } from "../../codec/codec-under-test.ts";
import { settle, type TestClient, TestNode } from "../../server/node-under-test.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const BUDGET_TEXT = `(in-flight-budget of all clients: ${2 * MIB})`;
const GET_BY_SCRIPT = ["EVAL", "return redis.call('GET', KEYS[1])", 1, "large"];
/** Returns a value or a message, with one character for each byte. */
const data = (length: number, seed = 0) => unfriendlyBytes(seed, length).toString("latin1");
const message = (channel: string, text: string) =>
  `*3\r\n$7\r\nmessage\r\n$${channel.length}\r\n${channel}\r\n$${text.length}\r\n${text}\r\n`;

class BudgetNode extends TestNode {
  readonly other = this.connect();

  constructor(settings: Partial<SettingValues> = {}) {
    super({ inFlightBudgetBytes: 2 * MIB, ...settings });
  }

  /** Connects a client that stops reading after the replies to `commands`. */
  stalled(...commands: (string | number)[][]): TestClient {
    const client = this.connect();
    client.send(...commands);
    client.take();
    client.isReading = false;
    return client;
  }

  /** Connects a client that sends a command, and does not read its reply. */
  unread(...words: (string | number)[]): TestClient {
    const client = this.stalled();
    client.send(words);
    return client;
  }

  async publish(channel: string, text: string): Promise<void> {
    expect(this.other.raw("PUBLISH", channel, text)).toMatch(/^:\d+\r\n$/);
    await this.runtime.advance(0);
  }

  number(name: string): number {
    return Number(new RegExp(`${name}:(\\d+)`).exec(this.other.raw("INFO", "all"))![1]);
  }

  /** Exceeds the budget with unread replies. Returns their clients. */
  fillWithReplies(): TestClient[] {
    this.other.run("SET", "large", data(800 * KIB));
    return [1, 2, 3].map(() => this.unread("GET", "large"));
  }
}

const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));

function readAll(client: TestClient): string {
  while (client.bufferedBytes !== 0) client.takeAll();
  return client.take();
}

describe("stalled subscribers", () => {
  it.each([
    ["short messages", 800, 1000],
    ["long messages", 30, 50 * KIB],
    ["one very long message", 1, 3 * MIB],
  ])("share one copy of %s, and receive them in order", async (_, count, size) => {
    const node = new BudgetNode({ inFlightBudgetBytes: 64 * MIB });
    const clients = times(8, () => node.stalled(["SUBSCRIBE", "x"]));
    const texts = times(count, (index) => data(size, index));
    for (const text of texts) await node.publish("x", text);
    expect(node.number("mem_clients_normal")).toBeLessThan(
      count * size * 1.1 + 8 * Math.min(size + 70 * KIB, 330 * KIB),
    );
    const expected = `${texts.map((text) => message("x", text)).join("")}*2\r\n$4\r\npong\r\n$0\r\n\r\n`;
    for (const client of clients) {
      client.send(["PING"]);
      expect(readAll(client) === expected).toBe(true);
    }
    expect(node.number("mem_clients_normal")).toBe(node.number("mem_clients_state"));
  });

  it("get an intact message after a fast subscriber has released its block", async () => {
    const node = new BudgetNode({ inFlightBudgetBytes: 64 * MIB });
    const fast = node.connect();
    fast.run("SUBSCRIBE", "x");
    const stalled = node.stalled(["SUBSCRIBE", "x"]);
    let expected = "";
    // Above 512 KiB, a message passes through the blocks also for a subscriber without a backlog.
    for (const size of boundarySizes(512 * KIB, 768 * KIB)) {
      const text = data(size, size);
      await node.publish("x", text);
      expected += message("x", text);
    }
    expect(node.runtime.buffers.freeBytes).toBeGreaterThan(0);
    expect(fast.take() === expected).toBe(true);
    expect(readAll(stalled) === expected).toBe(true);
  });

  it("share the messages of the channels that they have in common", async () => {
    const node = new BudgetNode({ inFlightBudgetBytes: 64 * MIB });
    const clients = times(8, (index) => node.stalled(["SUBSCRIBE", "x", "y", `own${index}`]));
    node.stalled(["SUBSCRIBE", "z"]);
    const text = data(20 * KIB);
    for (let round = 0; round < 50; round++) {
      node.other.send(...["x", "z", "y"].map((channel) => ["PUBLISH", channel, text]));
      node.other.take();
      await node.runtime.advance(0);
    }
    expect(node.number("mem_clients_normal")).toBeLessThan(5 * MIB);
    expect(readAll(clients[3]!) === (message("x", text) + message("y", text)).repeat(50)).toBe(
      true,
    );
  });

  it("do not keep the messages of other clients in memory", async () => {
    const node = new BudgetNode({ inFlightBudgetBytes: 64 * MIB });
    const all = node.stalled(["SUBSCRIBE", "x", "rare"]);
    const few = node.stalled(["SUBSCRIBE", "rare"]);
    await node.publish("rare", data(70 * KIB));
    for (let round = 0; round < 200; round++) {
      await node.publish("x", data(8 * KIB));
      await node.publish("rare", String(round));
    }
    all.hangUp();
    expect(node.number("mem_clients_normal")).toBeLessThan(300 * KIB);
    expect(readAll(few).endsWith(times(200, (n) => message("rare", `${n}`)).join(""))).toBe(true);
  });

  it("share the output of MONITOR", () => {
    const node = new BudgetNode({ inFlightBudgetBytes: 64 * MIB });
    times(8, () => node.stalled(["MONITOR"]));
    // MONITOR escapes most of these bytes, which triples their size.
    for (let round = 0; round < 20; round++) node.other.run("ECHO", data(17 * KIB));
    expect(node.number("mem_clients_normal")).toBeLessThan(2.5 * MIB);
  });

  it("get their queued messages before QUIT closes the connection", async () => {
    const node = new BudgetNode();
    const client = node.stalled(["SUBSCRIBE", "x"]);
    const text = data(100 * KIB);
    for (let round = 0; round < 5; round++) await node.publish("x", text);
    client.send(["QUIT"]);
    expect(client.closed).toBe(false);
    expect(readAll(client) === `${message("x", text).repeat(5)}+OK\r\n`).toBe(true);
    expect(client.closed).toBe(true);
  });

  it("are disconnected over the budget, until it holds, and a steady subscriber is not", async () => {
    const node = new BudgetNode();
    const steady = node.stalled(["SUBSCRIBE", "steady"]);
    const exempt = node.stalled(["CLIENT", "NO-EVICT", "on"], ["SUBSCRIBE", "0"]);
    const clients = times(4, (index) => node.stalled(["SUBSCRIBE", String(index)]));
    const text = data(50 * KIB);
    for (const channel of ["0", "0", "1", "1", "2", "2", "3", "3"])
      await node.publish(channel, text);
    await node.runtime.advance(3000);
    for (let round = 0; round < 12; round++) {
      for (const channel of ["steady", "steady", "steady", "0", "1", "2", "3"])
        await node.publish(channel, text);
      await node.runtime.advance(100);
      expect(node.number("mem_clients_normal")).toBeLessThanOrEqual(2 * MIB);
      if (round % 2 === 0) steady.takeAll();
    }
    expect([steady.closed, exempt.closed]).toEqual([false, false]);
    const cut = clients.filter(({ closed }) => closed).length;
    expect(cut).toBeGreaterThan(1);
    expect(node.number("evicted_clients")).toBe(cut);
    expect(node.warnings).toEqual(times(cut, () => expect.stringContaining(BUDGET_TEXT)));
    expect(readAll(steady) === message("steady", text).repeat(36)).toBe(true);
  });

  it("do not include a client that reads in bursts, which keeps the subscriber limit", async () => {
    const node = new BudgetNode({ subscriberLimitBytes: 4 * MIB });
    const client = node.stalled(["SUBSCRIBE", "x"]);
    for (let round = 0; round < 100 && !client.closed; round++) {
      await node.publish("x", data(100 * KIB));
      await node.runtime.advance(100);
      if (round % 7 === 6) client.takeAll();
    }
    expect(node.warnings).toEqual([
      expect.stringContaining(`(client-output-buffer-limit pubsub: ${4 * MIB})`),
    ]);
  });

  it("delay neither publishers nor replies while their messages exceed the budget", async () => {
    const node = new BudgetNode();
    const value = data(300 * KIB);
    node.other.run("SET", "large", value);
    node.stalled(["CLIENT", "NO-EVICT", "on"], ["SUBSCRIBE", "x"]);
    await node.publish("x", data(3 * MIB));
    const publishers = times(60, () => node.connect()).slice(0, 2);
    for (const [index, one] of publishers.entries())
      one.sendBytes(`*3\r\n$7\r\nPUBLISH\r\n$1\r\nx\r\n$56000\r\n${data(55_000 - index)}`);
    await node.runtime.advance(300);
    expect(publishers.map(({ paused }) => paused)).toEqual([false, false]);
    expect(node.other.run("GET", "large") === value).toBe(true);
  });

  it("include tracking clients, whose queued invalidations count", async () => {
    const node = new BudgetNode();
    const clients = times(4, () =>
      node.stalled(["HELLO", 3], ["CLIENT", "TRACKING", "on", "BCAST"]),
    );
    for (let round = 0; round < 10; round++) {
      node.other.run("MSET", ...times(100, (n) => [`${round}:${n}`.padEnd(1000), 1]).flat());
      await node.runtime.advance(400);
    }
    expect(clients.filter(({ closed }) => closed).length).toBeGreaterThan(1);
    expect(node.warnings[0]).toContain(BUDGET_TEXT);
  });
});

describe("while unread replies exceed the budget,", () => {
  it("small replies are sent, also those from a large value", async () => {
    const node = new BudgetNode();
    const { other } = node;
    other.run("RPUSH", "list", ...times(30, (n) => data(20 * KIB, n)));
    other.run("HSET", "hash", "f", "v");
    node.fillWithReplies();
    await node.runtime.advance(300);
    expect(other.run("HGETALL", "hash")).toEqual(["f", "v"]);
    expect(other.run("LRANGE", "list", 0, 1)).toHaveLength(2);
    expect(other.run("GETRANGE", "large", 0, 2)).toBe(data(800 * KIB).slice(0, 3));
    expect(other.run("EVAL", "return 1", 0)).toBe(1);
    other.send(["MULTI"], ["STRLEN", "large"], ["EXEC"]);
    expect(other.take()).toBe(`+OK\r\n+QUEUED\r\n*1\r\n:${800 * KIB}\r\n`);
  });

  it.each([
    ["GET", [["GET", "large"]]],
    ["LRANGE", [["LRANGE", "list", 0, -1]]],
    ["GETRANGE", [["GETRANGE", "large", 1, -1]]],
    ["MGET", [["MGET", "missing", "large"]]],
    [
      "GET after SELECT",
      [
        ["SELECT", 0],
        ["GET", "large"],
      ],
    ],
    [
      "LRANGE after SELECT",
      [
        ["SELECT", 0],
        ["LRANGE", "list", 0, -1],
      ],
    ],
  ])("a large reply to %s waits until there is memory", async (_, commands) => {
    const node = new BudgetNode();
    node.other.run("RPUSH", "list", ...times(30, (n) => data(20 * KIB, n)));
    const readers = node.fillWithReplies();
    node.other.send(...commands);
    await node.runtime.advance(300);
    expect(node.other.take().replace("+OK\r\n", "")).toHaveLength(0);
    readers[0]!.takeAll();
    await node.runtime.advance(100);
    expect(node.other.take().length).toBeGreaterThan(600 * KIB);
  });

  it("a request waits if its last reply was large", () => {
    const node = new BudgetNode();
    node.other.run("SET", "large", data(800 * KIB));
    const clients = times(10, () => node.unread(...GET_BY_SCRIPT));
    expect(clients.filter(({ bufferedBytes }) => bufferedBytes !== 0)).toHaveLength(3);
    for (const client of clients) expect(readAll(client).length).toBeGreaterThan(799 * KIB);
  });

  it("a client that does not read many small replies is paused", async () => {
    const node = new BudgetNode();
    node.other.run("HSET", "hash", "f", data(40 * KIB));
    node.fillWithReplies();
    const client = node.stalled();
    for (let round = 0; round < 10; round++) client.send(["HGETALL", "hash"], ["DUMP", "hash"]);
    expect(client.bufferedBytes).toBeLessThan(200 * KIB);
  });

  it("a subscriber that pauses briefly is not disconnected", async () => {
    const node = new BudgetNode({ inFlightBudgetBytes: 4 * MIB });
    node.fillWithReplies();
    node.fillWithReplies();
    const client = node.stalled(["SUBSCRIBE", "x"]);
    await node.publish("x", data(200 * KIB));
    await node.runtime.advance(3000);
    expect(client.closed).toBe(false);
  });

  it("stalled readers are disconnected after --stalled-request-ms, in the name of the budget", async () => {
    const node = new BudgetNode({ stalledRequestMs: 3000 });
    const readers = node.fillWithReplies();
    await node.runtime.advance(2800);
    expect(node.warnings).toEqual([]);
    await node.runtime.advance(400);
    expect(readers[0]!.closed).toBe(true);
    expect(node.warnings[0]).toContain(BUDGET_TEXT);
  });

  it("stalled readers are disconnected early if unforeseen replies exceed it by far", async () => {
    const node = new BudgetNode();
    node.other.run("SET", "large", data(800 * KIB));
    const clients = times(10, (index) => node.unread(...GET_BY_SCRIPT, index));
    await node.runtime.advance(2500);
    expect(node.warnings).toEqual([]);
    await node.runtime.advance(800);
    expect(clients.filter(({ closed }) => !closed)).toHaveLength(2);
    expect(node.warnings[0]).toContain(BUDGET_TEXT);
  });
});

it("a burst of large replies is spread over turns, so that other clients are served", async () => {
  const node = new BudgetNode({ inFlightBudgetBytes: 64 * MIB });
  node.other.run("SETRANGE", "large", 3 * MIB, "x");
  const clients = times(6, () => node.unread("GET", "large"));
  const answered = () => clients.filter(({ bufferedBytes }) => bufferedBytes !== 0).length;
  expect(answered()).toBe(4);
  expect(node.other.run("GET", "missing")).toBe(null);
  await settle();
  expect(answered()).toBe(6);
});

it("a burst of large HTTP responses is spread over turns, and is sent without a copy", async () => {
  const node = new BudgetNode({ inFlightBudgetBytes: 64 * MIB });
  node.other.run("SETRANGE", "large", 9 * MIB, "x");
  const nextTurn: (() => void)[] = [];
  node.runtime.nextTurn = (task) => void nextTurn.push(task);
  const door = webDoor(node.served, codec, true);
  const socket = { writeProgress: () => 0, destroy: () => {} };
  const headers = { "upstash-response-format": "resp2" };
  const responses: Response[] = [];
  for (let left = 3; left > 0; left--) {
    const request = new Request("http://localhost/get/large", { headers });
    const client = { isLocal: true, remoteAddress: "127.0.0.1:1", socket };
    void door.answer(request, client).then((response) => responses.push(response));
  }
  let turns = 0;
  for (await settle(); responses.length < 3; await settle()) {
    expect(++turns).toBeLessThan(40);
    // The next reply waits while one is being encoded.
    const held = Number(/mem_clients_normal:(\d+)/.exec(node.other.raw("INFO", "memory"))![1]);
    expect(held).toBeLessThan((responses.length + 1) * 10 * MIB);
    for (const task of nextTurn.splice(0)) task();
  }
  // A turn encodes 1 MiB.
  expect(turns).toBeGreaterThan(20);
  const { value } = await responses[0]!.body!.getReader().read();
  expect(value!.length).toBeLessThan(MIB);
});

it("large replies wait while most of a reply in parts has yet to be encoded for HTTP", async () => {
  const node = new BudgetNode({ inFlightBudgetBytes: 64 * MIB });
  node.other.run("SETRANGE", "large", MIB, "x");
  const client = node.connect();
  const id = Number(client.run("CLIENT", "ID"));
  client.isReading = false;
  const encoded = node.served.dispatcher.clients.get(id) as RespConnection;
  encoded.awaitAnswer();
  encoded.answer(new Uint8Array(8 * MIB));
  await settle();
  encoded.output.countUnencoded(KIB);
  const next = node.unread("GET", "large");
  await settle();
  expect(next.bufferedBytes).toBe(0);
  encoded.output.countUnencoded(-KIB);
  await settle();
  expect(next.bufferedBytes).toBeGreaterThan(MIB);
});

it("a message that the write to a subscriber causes is delivered intact", async () => {
  const node = new BudgetNode();
  const client = node.connect();
  client.run("SUBSCRIBE", "x");
  const { write } = client;
  client.write = (bytes) => {
    client.write = write;
    client.write(bytes);
    node.served.dispatcher.channels.deliver("channel", Buffer.from("x"), Buffer.from("second"));
  };
  await node.publish("x", "first");
  expect(client.take()).toBe(message("x", "first") + message("x", "second"));
});

it.each([
  ["a blocking command", (keys: string[]) => ["BLPOP", ...keys, 0]],
  [
    "a change stream",
    (keys: string[]) => ["RINGLET", "CHANGES", ...keys.flatMap((key) => ["KEY", key])],
  ],
])("the short keys of %s count with the objects that index them", async (_, commandOf) => {
  const node = new BudgetNode();
  const clients = times(10, () => node.connect());
  const replies = clients.map((client, index) => {
    client.raw("HELLO", 3);
    client.send(commandOf(times(500, (key) => `${index}:${key}`)));
    return client.take();
  });
  // A key takes about 600 bytes in a change stream, and 900 in a blocking command.
  const admitted = replies.filter((reply) => !reply.startsWith("-OOM")).length;
  expect(admitted).toBeOneOf([3, 4, 5, 6]);
  expect(node.number("mem_clients_state")).toBeLessThanOrEqual(2 * MIB);
  node.other.run("CLIENT", "KILL", "SKIPME", "yes", "TYPE", "normal");
  await settle();
  expect(node.number("mem_clients_state")).toBe(0);
});
