// Tests the account of the memory for clients: what it counts, what it refuses, and which clients it
// disconnects.
import { describe, expect, it } from "vitest";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { unfriendlyBytes } from "../../unfriendly-data.ts";
import { settle, type TestClient, TestNode } from "../server/node-under-test.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const NO_BUDGET = { error: expect.stringMatching(/^OOM .*\(in-flight-budget\); nothing was run/) };
const data = (length: number, seed = 0) => unfriendlyBytes(seed, length).toString("latin1");
const name = (length: number, seed = 0) => `${seed}`.padEnd(length, "n");
const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));
const closed = (clients: readonly TestClient[]) => clients.map((client) => client.closed);
const partOfSet = (bytes: number) => `*3\r\n$3\r\nSET\r\n$1\r\na\r\n$9000000\r\n${data(bytes)}`;

class Node extends TestNode {
  readonly other = this.connect();

  constructor(settings: Partial<SettingValues> = {}) {
    super({ inFlightBudgetBytes: 2 * MIB, ...settings });
  }

  /** Connects a client that stops reading after the reply to a command. */
  stalled(...words: (string | number)[]): TestClient {
    const client = this.connect();
    client.raw(...words);
    client.isReading = false;
    return client;
  }

  async publish(channel: string, bytes: number): Promise<void> {
    for (let left = bytes; left > 0; left -= 50 * KIB) {
      this.other.raw("PUBLISH", channel, data(50 * KIB));
      await this.runtime.advance(0);
    }
  }

  get heldBytes(): number {
    return Number(/mem_clients_normal:(\d+)/.exec(this.other.raw("INFO", "memory"))![1]);
  }
}

describe("the account", () => {
  const LONG = name(100 * KIB);
  const PREFIXES = times(100, (index) => ["PREFIX", name(KIB, index)]).flat();
  it.each([
    ["a transaction", [["MULTI"], ["SET", "a", LONG]]],
    ["watched keys", [["WATCH", LONG]]],
    ["channels", [["SUBSCRIBE", LONG]]],
    ["patterns", [["PSUBSCRIBE", LONG]]],
    ["a name", [["CLIENT", "SETNAME", LONG]]],
    ["a library", [["CLIENT", "SETINFO", "LIB-NAME", LONG]]],
    ["tracked prefixes", [["CLIENT", "TRACKING", "on", "BCAST", ...PREFIXES]]],
    [
      "tracked keys",
      [
        ["CLIENT", "TRACKING", "on"],
        ["GET", LONG],
      ],
    ],
    ["a request for changes", [["RINGLET", "CHANGES", LONG]]],
    ["a blocking command", [["BLPOP", LONG, 0]]],
    [
      "the input after a blocking command",
      [
        ["BLPOP", "list", 0],
        ["ECHO", LONG],
      ],
    ],
  ])("counts %s until the client leaves", (_, commands) => {
    const node = new Node();
    const client = node.connect();
    client.send(...commands);
    expect(node.heldBytes).toBeGreaterThanOrEqual(LONG.length);
    client.hangUp();
    expect(node.heldBytes).toBe(0);
  });

  it("counts a cursor of FT.AGGREGATE until it expires", async () => {
    const node = new Node();
    const { other } = node;
    other.run("FT.CREATE", "index", "SCHEMA", "text", "TAG");
    for (const at of times(20, (at) => at)) other.run("HSET", at, "text", name(5 * KIB, at));
    const options = ["LOAD", 1, "@text", "SORTBY", 1, "@text", "MAX", 20];
    other.send([
      "FT.AGGREGATE",
      "index",
      "*",
      ...options,
      "WITHCURSOR",
      "COUNT",
      1,
      "MAXIDLE",
      900,
    ]);
    await node.runtime.advance(100);
    other.take();
    expect(node.heldBytes).toBeGreaterThan(50 * KIB);
    await node.runtime.advance(1000);
    expect(node.heldBytes).toBe(0);
  });

  it("has a budget that CONFIG SET changes", async () => {
    const node = new Node();
    node.other.run("SET", "large", data(800 * KIB));
    const clients = times(4, () => node.stalled("PING"));
    for (const client of clients) client.send(["GET", "large"]);
    expect(clients[3]!.bufferedBytes).toBe(0);
    expect(node.other.run("CONFIG", "SET", "in-flight-budget", "8mb")).toBe("OK");
    await node.runtime.advance(100);
    expect(clients[3]!.bufferedBytes).toBeGreaterThan(800 * KIB);
  });
});

describe("while state fills the budget,", () => {
  function filled() {
    const node = new Node();
    const holder = node.connect();
    // A single request may exceed the budget.
    expect(holder.run("WATCH", name(2 * MIB))).toBe("OK");
    return { node, holder };
  }

  it.each([
    ["SUBSCRIBE"],
    ["PSUBSCRIBE"],
    ["SSUBSCRIBE"],
    ["WATCH"],
    ["CLIENT SETNAME"],
    ["CLIENT SETINFO LIB-VER"],
    ["HELLO 2 SETNAME"],
    ["CLIENT TRACKING on BCAST PREFIX"],
    ["XREAD BLOCK 1 STREAMS key"],
  ])("%s is refused with a long argument, and runs with a short one", (command) => {
    const { node } = filled();
    const words = command.split(" ");
    expect(node.connect().run(...words, name(20 * KIB))).toEqual(NO_BUDGET);
    expect(node.connect().raw(...words, "0")).not.toMatch(/^-/);
  });

  it("many short subscriptions are refused too, until there is memory", () => {
    const { node, holder } = filled();
    const client = node.connect();
    const replies = times(300, (index) => client.run("SUBSCRIBE", index));
    expect(replies[50]).toEqual(["subscribe", "50", 51]);
    expect(replies.at(-1)).toEqual(NO_BUDGET);
    holder.run("UNWATCH");
    expect(client.raw("SUBSCRIBE", "more")).toContain("subscribe");
  });

  it("the transaction after a refused WATCH does not run", () => {
    const { other } = filled().node;
    other.send(["WATCH", name(20 * KIB)], ["MULTI"], ["SET", "a", 1], ["EXEC"]);
    expect(times(4, () => other.read())).toEqual([NO_BUDGET, "OK", "QUEUED", null]);
    expect(other.run("EXISTS", "a")).toBe(0);
  });

  it("its idle holder stays connected, and large values are still written and read", async () => {
    const { node, holder } = filled();
    await node.runtime.advance(11_000);
    expect(holder.closed).toBe(false);
    expect(node.other.run("SET", "large", data(MIB))).toBe("OK");
    expect(node.other.run("GET", "large") === data(MIB)).toBe(true);
  });
});

it("tracked keys take at most half of the budget", () => {
  const node = new Node();
  const client = node.connect();
  client.run("CLIENT", "TRACKING", "on");
  for (let index = 0; index < 40; index++) client.raw("GET", name(50 * KIB, index));
  expect(node.heldBytes).toBeLessThanOrEqual(MIB);
});

describe("above the budget,", () => {
  it("transactions take turns, and each runs even if it alone is larger", async () => {
    const node = new Node();
    const clients = times(3, () => node.connect());
    const value = data(200 * KIB);
    const queued = clients.map((client) => Number(client.run("MULTI") !== "OK"));
    while (queued.some((count) => count <= 15)) {
      for (const [index, client] of clients.entries()) {
        if (client.paused || queued[index]! > 15) continue;
        if (queued[index]!++ < 15) client.run("SET", index, value);
        else expect(client.run("EXEC")).toHaveLength(15);
      }
      expect(node.heldBytes).toBeLessThan(5 * MIB);
      await settle();
    }
  });

  it("an abandoned transaction is disconnected, and a small one is not", async () => {
    const node = new Node({ stalledRequestMs: 500 });
    const clients = [3 * MIB, KIB].map((bytes) => {
      const client = node.connect();
      client.send(["MULTI"], ["SET", "a", data(bytes)]);
      return client;
    });
    await node.runtime.advance(800);
    expect(closed(clients)).toEqual([true, false]);
  });

  it("a client is not disconnected for the time in which the node does not read from it", async () => {
    const node = new Node({ stalledRequestMs: 500 });
    const [paused, longest] = [node.connect(), node.connect()];
    paused.sendBytes(partOfSet(1.5 * MIB));
    longest.sendBytes(partOfSet(2 * MIB));
    for (let round = 0; round < 20; round++) {
      longest.sendBytes("x");
      await node.runtime.advance(100);
    }
    expect([paused.paused, paused.closed, longest.closed]).toEqual([true, false, false]);
  });

  it("a stalled command is disconnected even if it is short, because others wait for it", async () => {
    const node = new Node({ stalledRequestMs: 200 });
    const clients = times(30, () => node.connect());
    for (const client of clients) client.sendBytes(partOfSet(80 * KIB));
    await node.runtime.advance(3000);
    expect(node.heldBytes).toBeLessThanOrEqual(2 * MIB);
  });

  it("a long command that CLIENT PAUSE delays keeps its turn", async () => {
    const node = new Node({ stalledRequestMs: 500 });
    const [delayed, next] = [node.connect(), node.connect()];
    node.other.run("CLIENT", "PAUSE", 1000, "WRITE");
    delayed.send(["SET", "a", data(2 * MIB)]);
    next.sendBytes(partOfSet(MIB));
    await node.runtime.advance(900);
    expect(next.paused).toBe(true);
    await node.runtime.advance(200);
    expect([delayed.take(), next.paused]).toEqual(["+OK\r\n", false]);
  });

  it("a blocked client with much input neither stops a long command nor is disconnected", async () => {
    const node = new Node({ stalledRequestMs: 500 });
    const [blocked, writer] = [node.connect(), node.connect()];
    blocked.send(["BLPOP", name(20 * KIB), 0], ["ECHO", data(3 * MIB)]);
    writer.sendBytes(partOfSet(1.5 * MIB));
    expect([blocked.paused, writer.paused]).toEqual([true, false]);
    await node.runtime.advance(1000);
    expect(blocked.closed).toBe(false);
  });

  it("a first pause of two seconds is no stall, and neither is a pause of the node", async () => {
    const node = new Node();
    const client = node.stalled("SUBSCRIBE", "x");
    await node.publish("x", 3 * MIB);
    await node.runtime.advance(2000);
    await node.runtime.standStill(20_000);
    expect(client.closed).toBe(false);
    await node.runtime.advance(1000);
    expect(client.closed).toBe(true);
  });

  it("a pause may be as long as a slow client needs for the buffers of the network", async () => {
    const node = new Node();
    const client = node.connect();
    client.run("SUBSCRIBE", "x");
    await node.publish("x", 4 * MIB);
    client.isReading = false;
    await node.publish("x", 3 * MIB);
    await node.runtime.advance(4500);
    expect(client.closed).toBe(false);
    await node.runtime.advance(500);
    expect(client.closed).toBe(true);
  });

  it("the largest stalled subscriber is disconnected, and not the one that stalled first", async () => {
    const node = new Node();
    const clients = ["small", "large"].map((channel) => node.stalled("SUBSCRIBE", channel));
    await node.publish("small", 600 * KIB);
    await node.runtime.advance(1000);
    await node.publish("large", MIB);
    await node.runtime.advance(4000);
    await node.publish("large", MIB);
    await node.runtime.advance(1000);
    expect(closed(clients)).toEqual([false, true]);
  });

  it("subscribers that share their messages are judged together", async () => {
    const node = new Node({ inFlightBudgetBytes: 4 * MIB });
    const clients = [..."abababab", "c"].map((channel) => node.stalled("SUBSCRIBE", channel));
    await node.publish("a", 1.5 * MIB);
    await node.publish("b", 1.5 * MIB);
    await node.publish("c", MIB);
    await node.runtime.advance(4000);
    expect(closed(clients)).toEqual([...times(8, (index) => index % 2 === 0), false]);
  });

  it("a stalled subscriber stays if its disconnection would free almost nothing", async () => {
    const node = new Node();
    const [reader, stalled] = times(2, () => node.stalled("SUBSCRIBE", "x"));
    await node.publish("x", 3 * MIB);
    // The network takes a little of the reader's output in every tick.
    Object.defineProperty(reader, "writeProgress", { get: () => node.runtime.monotonic() });
    await node.runtime.advance(12_000);
    expect(closed([reader!, stalled!])).toEqual([false, false]);
  });

  it("stalled readers make space for all the replies that wait", async () => {
    const node = new Node({ stalledRequestMs: 1000 });
    node.other.run("SET", "large", data(800 * KIB));
    const clients = times(6, () => node.stalled("PING"));
    for (const client of clients) client.send(["GET", "large"]);
    await node.runtime.advance(1200);
    expect(closed(clients)).toEqual([true, true, true, false, false, false]);
    expect(clients[5]!.bufferedBytes).toBeGreaterThan(800 * KIB);
  });
});
