/** What a prefix feed sends, when it sends it, and what it costs the node. */
import { describe, expect, it, vi } from "vitest";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { leadersFirst, RawClient, startCluster } from "../../doors/watch/watched-cluster.ts";
import { type Argument, Harness } from "../../store/harness.ts";
import { TestNode } from "../node-under-test.ts";
import { TestReceiver } from "./test-receiver.ts";

function setUp(settings: Partial<SettingValues> = {}) {
  const node = new TestNode(settings);
  const { runtime } = node;
  const host = node.served.dispatcher;
  const client = node.connect();
  // As in a real event loop, each slice has a turn of its own.
  runtime.nextTurn = (task) => void runtime.after(1, task);
  const newSession = () => host.clients.get(node.connect().run("CLIENT", "ID") as number)!.session;
  return {
    host,
    client,
    runtime,
    newSession,
    store: host.keyspaces.storeOf(0),
    /** Connects a receiver, and waits for its first commit. */
    async load(receiver = new TestReceiver("a:"), session = newSession()) {
      const { commits } = receiver;
      const compared = receiver.connect(host, session);
      while (receiver.commits === commits && receiver.feed.isActive) await runtime.advance(10);
      await compared;
      return receiver;
    },
    /** Runs a command with the arguments of `count` elements, a thousand at a time. */
    fill(head: string[], count: number, element: (at: number) => Argument[]) {
      for (let from = 0; from < count; from += 1000) {
        client.run(...head, ...Array.from({ length: 1000 }, (_, at) => element(from + at)).flat());
      }
    },
  };
}

describe("a change to a large collection", () => {
  it.each([
    ["HSET", (at: number) => [`field-${at}`, at], ["HSET a:k field-7 new", "HDEL a:k field-8"]],
    ["SADD", (at: number) => [`member-${at}`], ["SADD a:k new", "SPOP a:k", "EXPIRE a:k 99"]],
    ["ZADD", (at: number) => [at, `member-${at}`], ["ZINCRBY a:k 5 member-7", "ZPOPMIN a:k"]],
    [
      "RPUSH",
      (at: number) => [`item-${at}`],
      ["RPUSH a:k new", "LPUSH a:k new", "LTRIM a:k 900 -1"],
    ],
  ])("of %s sends only its elements, also after a reconnect", async (name, element, changes) => {
    const { client, runtime, store, load, fill } = setUp();
    fill([name, "a:k"], 100_000, element);
    const receiver = await load();
    for (const change of changes) {
      receiver.bytes = 0;
      await load(receiver);
      client.run(...change.split(" "));
      await runtime.advance(1);
      expect(receiver.differences(store, ["a:k"])).toEqual([]);
      expect(receiver.bytes, change).toBeLessThan(100);
    }
  });

  it("of XADD sends only the new entry", async () => {
    const { client, runtime, store, load } = setUp();
    const add = ["XADD", "a:k", "MAXLEN", 5000, "*", "field", "value"];
    client.send(...Array.from({ length: 5000 }, () => add));
    const receiver = await load();
    receiver.bytes = 0;
    client.send(add);
    await runtime.advance(1);
    expect(receiver.differences(store, ["a:k"])).toEqual([]);
    expect(receiver.bytes).toBeLessThan(200);
  });

  it("is applied to an equal list that had other element numbers on the previous node", async () => {
    const [first, second] = [setUp(), setUp()];
    first.fill(["RPUSH", "a:k"], 3000, (at) => [`item-${at}`]);
    second.fill(["LPUSH", "a:k"], 3000, (at) => [`item-${2999 - at}`]);
    const receiver = await second.load(await first.load());
    second.client.run("LSET", "a:k", 5, "item-x");
    await second.runtime.advance(1);
    expect(receiver.harness.run("LRANGE", "a:k", 0, -1)).toEqual(
      second.client.run("LRANGE", "a:k", 0, -1),
    );
  });

  it("is sent whole if it happens before the first commit", async () => {
    const { host, client, runtime, store, newSession, fill } = setUp();
    fill(["SADD", "a:k"], 3000, (at) => [`member-${at}`]);
    const receiver = new TestReceiver("a:");
    void receiver.connect(host, newSession());
    client.run("SADD", "a:k", "new");
    await runtime.advance(100);
    expect(receiver.differences(store, ["a:k"])).toEqual([]);
  });

  it("takes bounded memory while the receiver does not acknowledge", async () => {
    const { client, runtime, store, load, fill, newSession } = setUp();
    fill(["HSET", "a:k"], 3000, (at) => [`field-${at}`, at]);
    const session = newSession();
    const receiver = await load(
      Object.assign(new TestReceiver("a:"), { acknowledges: false }),
      session,
    );
    let most = 0;
    for (let round = 0; round < 100; round++) {
      client.run("HSET", "a:k", "long", `${round}`.repeat(50_000));
      await runtime.advance(0);
      most = Math.max(most, session.feedBytes);
    }
    expect(most).toBeGreaterThan(1e6);
    expect(most).toBeLessThan(5e6);
    await receiver.feed.flush();
    expect(receiver.differences(store, ["a:k"])).toEqual([]);
  });

  it("is sent whole to a receiver that cannot apply patches", async () => {
    const { client, runtime, load, fill } = setUp();
    fill(["SADD", "a:k"], 3000, (at) => [`member-${at}`]);
    const receiver = await load(Object.assign(new TestReceiver("a:"), { needsWholeKeys: true }));
    client.run("SADD", "a:k", "new");
    await runtime.advance(1);
    expect([receiver.whole, receiver.patched]).toEqual([["a:k", "a:k"], []]);
  });

  it("fails in a copy that lacks the collection", async () => {
    const { client, runtime, load, fill } = setUp();
    fill(["SADD", "a:k"], 3000, (at) => [`member-${at}`]);
    const receiver = await load(Object.assign(new TestReceiver("a:"), { acknowledges: false }));
    receiver.copy.clear();
    client.run("SADD", "a:k", "new");
    await runtime.advance(0);
    await expect(receiver.feed.flush()).rejects.toMatchObject({ code: "BAD_FRAME" });
  });
});

describe("receivers that connect together", () => {
  it("share one scan in slices, which a late receiver joins for one round", async () => {
    const { host, runtime, store, newSession, fill, load } = setUp();
    fill(["MSET"], 60_000, (at) => [`${"abc"[at % 30] ?? "other"}:${at}`, at]);
    const walk = vi.spyOn(store.databases[0]!, "walk");
    await load(new TestReceiver("none:"));
    const oneRound = walk.mock.calls.length;
    walk.mockClear();
    const receivers = ["a:", "a:", "b:", "c:"].map(
      (prefix) => new TestReceiver(prefix, `${prefix}1`),
    );
    for (const receiver of receivers.slice(1)) void receiver.connect(host, newSession());
    await runtime.advance(1);
    const firstSlice = walk.mock.calls.length;
    expect(firstSlice).toBeGreaterThan(0);
    expect(firstSlice).toBeLessThan(oneRound / 3);
    await load(receivers[0]);
    await runtime.advance(100);
    expect(walk.mock.calls.length).toBe(oneRound + firstSlice);
    expect(receivers.map(({ whole, copy }) => [whole.length, copy.size])).toEqual(
      receivers.map(() => [2000, 2000]),
    );
  });

  it("encode a key once, and again after each change", async () => {
    const { client, runtime, store, load } = setUp();
    const receivers = [await load(), await load(), await load()];
    const reads = vi.spyOn(store.databases[0]!, "value");
    const values = () => receivers.map(({ harness }) => harness.run("GET", "a:k"));
    for (const value of ["first", "second"]) {
      client.run("SET", "a:k", value);
      await runtime.advance(1);
      expect(values()).toEqual([value, value, value]);
    }
    expect(reads).toHaveBeenCalledTimes(2);
  });

  it("fail or leave one by one, and take turns to load", async () => {
    const { host, runtime, newSession, fill } = setUp();
    fill(["MSET"], 2000, (at) => [`a:${at}`, at]);
    const [small, gone, ...others] = Array.from({ length: 5 }, () => new TestReceiver("a:"));
    const refused = expect(small!.connect(host, newSession(), 1000)).rejects.toThrow(/^TOOLARGE/);
    const loadedAt = new Set<number>();
    for (const receiver of [gone!, ...others]) {
      receiver.onCommit = () => loadedAt.add(runtime.monotonic());
      void receiver.connect(host, newSession());
    }
    gone!.feed.stop();
    await runtime.advance(100);
    await refused;
    expect([gone!, ...others].map(({ copy }) => copy.size)).toEqual([0, 2000, 2000, 2000]);
    expect(loadedAt.size).toBe(3);
  });
});

describe("a feed", () => {
  it("has no timer while it is idle, and ignores other keys", async () => {
    const wakeUps = async (receivers: number) => {
      const { host, client, runtime, load } = setUp();
      const all: TestReceiver[] = [];
      while (all.length < receivers) all.push(await load());
      const calls = all.map((receiver) => vi.spyOn(receiver, "isAllowed"));
      await runtime.advance(1000 - runtime.monotonic());
      runtime.wakeUps = 0;
      client.run("SET", "b:k", 1);
      await runtime.advance(10_000);
      for (const isAllowed of calls) expect(isAllowed).not.toHaveBeenCalled();
      expect(host.keyspaces.of(0).changes.bytes).toBe(0);
      return runtime.wakeUps;
    };
    // One task reports the write, whatever the number of receivers.
    expect(await wakeUps(5)).toBe(await wakeUps(1));
  });

  it("sends commits at its pace, but at once for a barrier", async () => {
    const { client, runtime, load } = setUp();
    const receiver = await load(Object.assign(new TestReceiver("a:"), { paceMs: 50 }));
    client.run("SET", "a:k", 1);
    await runtime.advance(20);
    expect(receiver.commits).toBe(1);
    await runtime.advance(30);
    expect(receiver.commits).toBe(2);
    client.run("SET", "a:k", 2);
    expect(await receiver.feed.flush()).toMatchObject({ commit: 3, time: runtime.now() });
    expect(receiver.harness.run("GET", "a:k")).toBe("2");
  });

  it("does not wait for its pace if the receiver has news", async () => {
    const { client, runtime, load } = setUp();
    const hasNews = vi.fn(() => false);
    const receiver = await load(Object.assign(new TestReceiver("a:"), { paceMs: 50, hasNews }));
    client.run("SET", "a:k", 1);
    await runtime.advance(1);
    hasNews.mockReturnValue(true);
    receiver.acknowledges = false;
    receiver.feed.wake();
    await runtime.advance(1);
    expect(receiver.commits).toBe(2);
  });

  it("has an index that rises with any write, also one that no feed has followed", async () => {
    const { client, load } = setUp();
    const receiver = await load();
    const index = async () => (await receiver.feed.flush())!.index;
    const first = await index();
    expect(await index()).toBe(first);
    client.run("SET", "b:k", 1);
    const second = await index();
    expect(second).toBeGreaterThan(first);
    receiver.feed.stop();
    client.run("SET", "b:k", 2);
    await load(receiver);
    expect(await index()).toBeGreaterThan(second);
  });

  it("neither scans nor sends while a script holds its changes", async () => {
    const { host, client, runtime, store, load, newSession } = setUp();
    const [loaded, late] = [await load(), new TestReceiver("a:")];
    const compared = vi.fn();
    void late.connect(host, newSession()).then(compared);
    client.run("SET", "a:k", 1);
    store.changes.hold(true);
    const position = loaded.feed.flush();
    await runtime.advance(100);
    expect([loaded.commits, compared.mock.calls.length]).toEqual([1, 0]);
    store.changes.hold(false);
    await runtime.advance(100);
    expect([(await position)?.commit, late.copy.size]).toEqual([2, 1]);
  });

  it("reports a flush, and sends nothing without permission", async () => {
    const { client, runtime, load } = setUp();
    const [forbidden, flushed] = [await load(), await load()];
    forbidden.isPermitted = false;
    client.run("SET", "a:k", 1);
    await runtime.advance(1);
    client.run("FLUSHDB");
    await runtime.advance(1);
    expect([forbidden.endedBy, forbidden.copy.size]).toEqual(["forbidden", 0]);
    expect(flushed.endedBy).toBe("flushed");
    expect(await flushed.feed.flush()).toBeUndefined();
  });

  it("counts in the account of the clients until it stops", async () => {
    const { host, runtime, load, fill } = setUp();
    const receiver = await load(Object.assign(new TestReceiver("a:"), { acknowledges: false }));
    const state = () => host.clients.budget!.measure().state;
    const idle = state();
    fill(["MSET"], 5000, (at) => [`a:${at}`, at]);
    await runtime.advance(1);
    expect(state()).toBeGreaterThan(idle + 300_000);
    receiver.feed.stop();
    expect(state()).toBeLessThan(idle);
  });

  it("is refused, or ends, if the budget of the clients is used up", async () => {
    const { host, runtime, load, fill, newSession } = setUp();
    const slow = await load(Object.assign(new TestReceiver("a:"), { acknowledges: false }));
    vi.spyOn(host.clients.budget!, "admitsState").mockReturnValue(false);
    fill(["MSET"], 5000, (at) => [`a:${at}`, at]);
    await runtime.advance(1);
    const session = newSession();
    const refused = expect(new TestReceiver("a:").connect(host, session)).rejects.toThrow(/^OOM/);
    await runtime.advance(100);
    await refused;
    expect([slow.endedBy, session.feedBytes]).toEqual(["gap", 0]);
  });
});

it("a feed of a strict follower commits between entries, with the database's time", async () => {
  const ring = await startCluster("strict");
  const follower = leadersFirst(ring)[2]!;
  const client = await RawClient.connect(ring, follower);
  await ring.world.advance(100);
  const host = follower.served!.dispatcher;
  const { machine, group, changes } = host.strict!;
  const receiver = new TestReceiver("a:");
  void receiver.connect(host, [...host.clients].at(-1)!.session);
  await ring.until(() => receiver.commits === 1);
  receiver.acknowledges = false;
  receiver.paceMs = 10_000;
  client.send("SET a:k 1");
  await ring.until(() => receiver.commits === 2);
  client.send("SET a:k 2");
  await ring.until(() => client.text === "+OK\r\n+OK\r\n");

  const isSettled = vi.spyOn(machine, "isSettled", "get").mockReturnValue(false);
  const now = vi.spyOn(host.runtime, "now").mockReturnValue(host.runtime.now() + 3_600_000);
  const flushed = receiver.feed.flush();
  expect(receiver.commits).toBe(2);
  isSettled.mockRestore();
  machine.wake();
  const position = await flushed;
  now.mockRestore();
  expect(position).toEqual({ commit: 3, index: machine.index, time: Math.floor(group.time!) });

  const other = new Harness().store;
  vi.spyOn(host.strict!, "store", "get").mockReturnValue(other);
  changes.moveTo(other);
  await ring.until(() => receiver.endedBy !== undefined);
  expect(receiver.endedBy).toBe("replaced");
});

it("a strict member without a majority ends the feed of an idle page", async () => {
  const ring = await startCluster("strict");
  const follower = leadersFirst(ring)[2]!;
  const page = await RawClient.connect(ring, follower);
  const sync = ["RINGLET", "SYNC", "device-0123456789", "NEW", "1000", "", "a:"];
  page.send("HELLO 3", sync, "RINGLET SYNC-ACK");
  await ring.until(() => page.text.includes("commit"));
  page.send("RINGLET SYNC-ACK");
  await ring.world.advance(1000);
  expect(page.text).not.toContain("resync");
  ring.partition("block", follower);
  await ring.until(() => page.text.includes("resync"));
  expect(follower.served!.dispatcher.strict!.group.outageListeners.size).toBe(0);
});
