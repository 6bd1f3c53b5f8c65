/**
 * Tests edge nodes against real members, over WebSockets that close, go silent, or are routed to
 * another member.
 */
import { isDeepStrictEqual } from "node:util";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { EdgeNode } from "../../../src/edge/edge-node.ts";
import type { FollowOptions } from "../../../src/edge/followed-keys.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { edgeNodeMaker } from "../../../src/runtime/web/create-node.ts";
import { webRuntime } from "../../../src/runtime/web/web-runtime.ts";
import { dialWebSocket } from "../../../src/runtime/web/web-socket.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { CuttableProxy } from "../helpers/proxy.ts";
import { until } from "../helpers/until.ts";

const host = "127.0.0.1";
const free = { host, port: 0 };
const createEdge = edgeNodeMaker(loadCodec);
const webSocketClass = WebSocket as unknown as typeof globalThis.WebSocket;
const text = (bytes: unknown) => new TextDecoder().decode(bytes as Uint8Array);

let member: Node;
beforeAll(async () => {
  member = await createNode({ listen: free, webListen: free, password: "secret" });
});
afterAll(() => member.close());

/** An edge node of what listens on the ports. */
async function edgeOf(...ports: readonly number[]) {
  const node = await createEdge({
    role: "edge",
    connect: ports.map((port) => `ws://${host}:${port}`),
    password: "secret",
    WebSocket: webSocketClass,
  });
  onTestFinished(() => node.close());
  return node;
}

describe("an edge node", () => {
  it("reads and writes through its member, in any database", async () => {
    const node = await edgeOf(member.webAddress!.port);
    await node.set("greeting", "hello");
    expect(text(await node.get("greeting"))).toBe("hello");
    expect(await node.get("greeting", { database: 1 })).toBeUndefined();
    const sums = Array.from({ length: 500 }, () => node.execute(["INCR", "sum"]));
    expect((await Promise.all(sums)).at(-1)).toBe(500);
    expect(node.state).toBe("online");
  });

  it("runs a write once if its reply was lost, and receives the reply", async () => {
    const proxy = await CuttableProxy.start(member.webAddress!.port);
    const node = await edgeOf(proxy.port);
    await node.set("once", 0);
    proxy.pass("requests");
    const written = Array.from({ length: 200 }, () => node.execute(["INCR", "once"]));
    await until(async () => text(await member.get("once")) === "128");
    proxy.cut();
    expect(await Promise.all(written)).toEqual(Array.from({ length: 200 }, (_, i) => i + 1));
    expect(text(await member.get("once"))).toBe("200");
  });

  it("misses no change of followed keys when its connection is cut", async () => {
    const proxy = await CuttableProxy.start(member.webAddress!.port);
    const node = await edgeOf(proxy.port);
    const told: string[] = [];
    const follow = async () => {
      for await (const change of node.changes({ prefix: "followed:", values: true })) {
        told.push(change.kind === "set" ? text(change.value) : change.kind);
      }
    };
    const following = follow();
    await until(() => told.length === 1);
    const values = ["1", "2", "3", "4", "5", "6"];
    for (const value of values) {
      if (Number(value) % 2 === 0) proxy.cut();
      await member.set(`followed:${value}`, value);
    }
    await until(() => told.length === 1 + values.length);
    expect(told).toEqual(["resync", ...values]);
    await node.close();
    await following;
  });

  it("reports an unknown outcome if its member has restarted", async () => {
    const options = { listen: free, password: "secret" };
    const [port] = await freePorts(1);
    const webListen = { host, port: port! };
    const first = await createNode({ ...options, webListen });
    onTestFinished(() => first.close());
    const proxy = await CuttableProxy.start(port!);
    const node = await edgeOf(proxy.port);
    await node.ready();
    proxy.pass("requests");
    const [written, read] = [node.execute(["INCR", "n"]), node.get("n")];
    written.catch(() => {});
    await until(async () => text(await first.get("n")) === "1");
    await first.close();
    const second = await createNode({ ...options, webListen });
    onTestFinished(() => second.close());
    proxy.cut();
    await expect(written).rejects.toMatchObject({ code: "OUTCOME_UNKNOWN" });
    expect(await read).toBeUndefined();
    expect(await node.execute(["INCR", "n"])).toBe(1);
  });

  it.each(["its page becomes visible again", "its clock has jumped"])(
    "notices that its connection is dead when %s",
    async (sign) => {
      const proxy = await CuttableProxy.start(member.webAddress!.port);
      let wake = () => {};
      let slept = 0;
      // Its timers are quick, so that nobody has to wait; it is the sign that makes it look.
      const quick = (ms: number) => ms / 5;
      const node = new EdgeNode({
        addresses: [`ws://${host}:${proxy.port}`],
        codec: loadCodec(),
        password: () => "secret",
        dial: (url) => dialWebSocket(url, webSocketClass),
        runtime: {
          ...webRuntime,
          application: undefined,
          now: () => webRuntime.now() + slept,
          after: (ms, task) => webRuntime.after(quick(ms), task),
          every: (ms, task) => webRuntime.every(quick(ms), task),
        },
        onWake: (woken) => {
          wake = woken;
          return () => {};
        },
      });
      onTestFinished(() => node.close());
      await node.set("before", "sleep");
      const states: string[] = [];
      node.onState((state) => states.push(state));
      proxy.pass("nothing");
      const read = node.get("before");
      if (sign.includes("clock")) slept = 3_600_000;
      else wake();
      await until(() => states.includes("offline"));
      expect(text(await read)).toBe("sleep");
      expect(node.state).toBe("online");
    },
  );

  it("connects to the next member if one is unreachable", async () => {
    const [nobody] = await freePorts(1);
    const node = await edgeOf(nobody!, member.webAddress!.port);
    const states: string[] = [];
    node.onState((state, reason) => states.push(`${state} ${reason?.code}`));
    await node.set("next", "yes");
    expect(states).toEqual(["offline DIAL_FAILED", "online undefined"]);
  });

  it("never sends a command that has timed out", async () => {
    const [port] = await freePorts(1);
    const node = await edgeOf(port!);
    await expect(node.set("late", "yes", { timeoutMs: 20 })).rejects.toMatchObject({
      code: "TIMEOUT",
    });
    const late = await createNode({
      listen: free,
      password: "secret",
      webListen: { host, port: port! },
    });
    onTestFinished(() => late.close());
    await node.ready();
    expect(await node.get("late")).toBeUndefined();
  });

  it("reports why a member refuses it", async () => {
    const url = `ws://${host}:${member.webAddress!.port}`;
    for (const [password, code] of [
      ["guess", "WRONGPASS"],
      ["", "NOAUTH"],
    ]) {
      const node = await createEdge({
        role: "edge",
        connect: url,
        password: password!,
        WebSocket: webSocketClass,
      });
      onTestFinished(() => node.close());
      await expect(node.ready()).rejects.toMatchObject({ code });
      await expect(node.get("a")).rejects.toMatchObject({ code });
    }
  });

  it("rejects calls after it is closed", async () => {
    const node = await edgeOf(member.webAddress!.port);
    await node.ready();
    await node.close();
    expect(node.state).toBe("closed");
    await expect(node.ready()).rejects.toMatchObject({ code: "CLOSED" });
    await expect(node.get("a")).rejects.toMatchObject({ code: "CLOSED" });
  });

  it.each([
    [
      { role: "edge", connect: "ws://127.0.0.1:1", listen: free },
      "EDGE_CANNOT",
      /"listen".*member/,
    ],
    [{ listen: free }, "EDGE_CANNOT", /ringlet\/node/],
    [{ role: "edge", connect: "http://127.0.0.1:1" }, "BAD_URL", /ws:\/\//],
    [{ role: "edge", connect: [] }, "BAD_URL", /ws:\/\//],
  ])("rejects member options and invalid URLs: %o", async (options, code, message) => {
    await expect(createEdge(options as never)).rejects.toMatchObject({
      code,
      message: expect.stringMatching(message),
    });
  });
});

describe("followed keys", () => {
  /** A node at the edge through a proxy, and what it follows under a prefix of its own. */
  async function following(prefix: string, options: FollowOptions = {}) {
    const proxy = await CuttableProxy.start(member.webAddress!.port);
    const node = await edgeOf(proxy.port);
    const followed = node.follow({ prefix, ...options });
    const holds = (expected: Readonly<Record<string, string>>) => {
      const held = () =>
        Object.fromEntries([...followed.entries()].map(([key, value]) => [key, text(value)]));
      const isSame = () => isDeepStrictEqual(held(), expected);
      return until(isSame, () => JSON.stringify(held()));
    };
    return { proxy, node, followed, holds };
  }

  it("are read from a local copy that tracks the member's data", async () => {
    await member.set("kept:*:1", "a");
    await member.set("kept:x", "not asked for");
    const { followed, holds } = await following("kept:*:");
    await followed.ready;
    expect([text(followed.get("kept:*:1")), followed.isFresh]).toEqual(["a", true]);
    const changes: string[] = [];
    followed.onChange(({ key, value }) => changes.push(`${key} ${value && text(value)}`));
    const long = "x".repeat(100_000);
    await member.set("kept:*:2", long);
    await member.set("kept:*:1", "b");
    await member.del("kept:*:2");
    await member.execute(["HSET", "kept:*:hash", "f", "v"]);
    await member.set("kept:*:last", "c", { expiresInMs: 600_000 });
    await holds({ "kept:*:1": "b", "kept:*:last": "c" });
    await member.execute(["PEXPIRE", "kept:*:last", 50]);
    await holds({ "kept:*:1": "b" });
    expect(changes.at(-1)).toBe("kept:*:last undefined");
    await member.execute(["FLUSHALL"]);
    await holds({});
  });

  it("are reloaded after a reconnect, and the changes are reported", async () => {
    await member.set("away:1", "a");
    await member.set("away:2", "b");
    const { proxy, followed, holds } = await following("away:");
    await followed.ready;
    const changes: string[] = [];
    followed.onChange(({ key }) => changes.push(key));
    proxy.pass("nothing");
    await member.del("away:1");
    await member.set("away:3", "c");
    proxy.cut();
    await holds({ "away:2": "b", "away:3": "c" });
    expect(changes.sort()).toEqual(["away:1", "away:3"]);
    await until(() => followed.isFresh);
  });

  it("are no longer followed if they exceed maxBytes or the signal aborts", async () => {
    await member.set("much:1", "x".repeat(1000));
    const { followed } = await following("much:", { maxBytes: 500 });
    await expect(followed.ready).rejects.toMatchObject({ code: "FOLLOWED_TOO_MUCH" });
    expect([followed.isFresh, followed.error?.code]).toEqual([false, "FOLLOWED_TOO_MUCH"]);
    const ended = await following("much:", { signal: AbortSignal.abort() });
    await expect(ended.followed.ready).rejects.toMatchObject({ code: "CLOSED" });
  });
});

describe("the members of a cluster", () => {
  it("are visible to an edge node, which is notified when one goes down or comes up", async () => {
    const ports = await freePorts(3);
    const racks = ["r1", "r2", "r3"];
    const seeds = racks.map((rack, i) => `${host}:${ports[i]}:${rack}:dc1:0`);
    const start = async (i: number) => {
      const started = await createNode({
        data: false,
        listen: free,
        webListen: free,
        password: "secret",
        cluster: {
          datacenter: "dc1",
          rack: racks[i]!,
          tokens: "0",
          seeds,
          listen: { host, port: ports[i]! },
        },
      });
      onTestFinished(() => started.close());
      return started;
    };
    const [first, , third] = await Promise.all(racks.map((_, i) => start(i)));
    const proxy = await CuttableProxy.start(first!.webAddress!.port);
    const node = await edgeOf(proxy.port);
    await node.ready();
    const states = () => node.members().map(({ member: { rack }, state }) => `${rack} ${state}`);
    const areUp = (...up: readonly string[]) =>
      until(
        () => racks.every((rack) => states().includes(`${rack} up`) === up.includes(rack)),
        () => states().join(),
      );
    await areUp(...racks);
    const events: string[] = [];
    node.onMember(({ kind, member: { rack } }) => events.push(`${rack} ${kind}`));
    await third!.close();
    await areUp("r1", "r2");
    expect(events).toContain("r3 down");
    // The node receives the changes that it missed while offline when it reconnects.
    proxy.pass("nothing");
    await start(2);
    await until(() => first!.members().every(({ state }) => state === "up"));
    events.length = 0;
    proxy.cut();
    await areUp(...racks);
    expect(events).toContain("r3 up");
  });
});
