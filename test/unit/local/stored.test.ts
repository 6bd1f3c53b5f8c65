import { describe, expect, it } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { manifestLine } from "../../../src/store/disk/manifest.ts";
import { bytesIn, outcomeOf, SharedStage, type Tab } from "./shared-stage.ts";

const LIBRARY = "#!lua name=lib\nredis.register_function('hello', function() return 'hi' end)";

const storedBytes = ({ browser }: SharedStage) =>
  [...browser.records.values()].reduce((sum: number, value) => sum + bytesIn(value), 0);

/** Writes `count` values of 1,000 bytes, 100 at a time, to `keys` keys. */
async function fill(stage: SharedStage, { db }: Tab, count: number, keys = count): Promise<void> {
  for (let at = 0; at < count; at += 100) {
    const set = (_: unknown, i: number) => db.set(`k${(at + i) % keys}`, `${at}`.padEnd(1000));
    await stage.run(Promise.all(Array.from({ length: 100 }, set)));
  }
}

describe("a stored local database", () => {
  it.each(["the log", "a snapshot"])("restores everything from %s", async (source) => {
    const stage = new SharedStage();
    let tab = await stage.open();
    const writes = [
      ["SET", "string", "é\r\n"],
      ["SET", "brief", "1", "PX", "50"],
      ["SET", "expiring", "1", "EX", "1000"],
      ["HSET", "doc:1", "title", "hello world", "other", "1"],
      ["HEXPIRE", "doc:1", "1000", "FIELDS", "1", "other"],
      ["RPUSH", "list", "a", "b"],
      ["SADD", "set", "a"],
      ["ZADD", "zset", "1", "a"],
      ["XADD", "stream", "1-1", "f", "v"],
      ["XGROUP", "CREATE", "stream", "group", "0"],
      ["JSON.SET", "json", "$", '{"a":[1]}'],
      ["PFADD", "count", "a"],
      ["BF.INSERT", "filter", "CAPACITY", "100000", "ITEMS", "a", "b"],
      ["FUNCTION", "LOAD", LIBRARY],
      ["FT.CREATE", "index", "PREFIX", "1", "doc:", "SCHEMA", "title", "TEXT"],
    ];
    for (const write of writes) await stage.run(tab.db.execute(write));
    await stage.run(tab.db.set("third", "3", { database: 3 }));
    const digest = (await tab.run("SCRIPT", "LOAD", "return 7")) as string;
    await stage.world.advance(100);
    const reads = [
      ["GET", "string"],
      ["EXISTS", "brief"],
      ["PEXPIRETIME", "expiring"],
      ["HPEXPIRETIME", "doc:1", "FIELDS", "1", "other"],
      ["LRANGE", "list", "0", "-1"],
      ["SMEMBERS", "set"],
      ["ZSCORE", "zset", "a"],
      ["XINFO", "GROUPS", "stream"],
      ["JSON.GET", "json"],
      ["PFCOUNT", "count"],
      ["BF.MEXISTS", "filter", "a", "b", "c"],
      ["FCALL", "hello", "0"],
      ["EVALSHA", digest, "0"],
      ["FT.SEARCH", "index", "hello", "NOCONTENT"],
    ];
    const readAll = () =>
      stage.run(Promise.all(reads.map((read) => tab.db.execute(read, { as: "text" }))));
    const before = await readAll();
    if (source === "a snapshot") {
      // This node has loaded neither Lua nor search.
      tab = await stage.reload(tab);
      await tab.run("BGREWRITEAOF");
      await stage.world.advance(100);
    }
    tab = await stage.reload(tab);
    expect(await readAll()).toEqual(before);
    expect(await stage.run(tab.db.get("third", { database: 3, as: "text" }))).toBe("3");
  });

  it("stores a transaction and a script entirely or not at all, and before the reply", async () => {
    const stage = new SharedStage();
    const script = "redis.call('INCR', 'a') return redis.call('INCR', 'b')";
    let tab = await stage.open();
    let count = 0;
    const outcomes = new Set<number>();
    for (let ms = 0; ms < 12; ms++) {
      await tab.run("EVAL", "return 1", 0);
      let isAcknowledged = false;
      const write =
        ms % 2 === 0
          ? tab.db.execute(["EVAL", script, 0])
          : tab.db.transaction([
              ["INCR", "a"],
              ["INCR", "b"],
            ]);
      void write.then(() => {
        isAcknowledged = true;
      });
      await stage.world.until(() => isAcknowledged, ms);
      tab = await stage.reload(tab);
      const [a, b] = ((await tab.run("MGET", "a", "b")) as unknown[]).map(Number);
      expect(b).toBe(a);
      expect(isAcknowledged ? [1] : [0, 1]).toContain(a! - count);
      outcomes.add(a! - count);
      count = a!;
    }
    expect([...outcomes].sort()).toEqual([0, 1]);
  });

  it("compacts its log, and frees the space of deleted keys", async () => {
    const stage = new SharedStage();
    let tab = await stage.open();
    await fill(stage, tab, 5000, 1000);
    await stage.world.advance(100);
    expect(storedBytes(stage)).toBeLessThan(1_800_000);
    tab = await stage.reload(tab);
    expect(await tab.run("GETRANGE", "k999", 0, 3)).toBe("4900");
    await tab.run("FLUSHALL", "SYNC");
    await stage.world.advance(100);
    expect(storedBytes(stage)).toBeLessThan(2000);
  });

  it("writes no more bytes per command when it has ten times the data", async () => {
    const bytesPerWrite = async (keys: number) => {
      const stage = new SharedStage();
      const tab = await stage.open();
      await fill(stage, tab, keys);
      let bytes = 0;
      stage.onPut = (_, value) => {
        bytes += bytesIn(value);
      };
      await fill(stage, tab, 2 * keys, keys);
      return bytes / (2 * keys);
    };
    for (const keys of [500, 5000]) expect(await bytesPerWrite(keys)).toBeLessThan(3500);
  });
});

describe("a local database whose storage fails", () => {
  it("undoes a write that does not fit, serves reads, and recovers", async () => {
    const stage = new SharedStage();
    const tabs = [await stage.open(), await stage.open()];
    const messages: string[] = [];
    tabs[1]!.db.subscribe("news").onMessage(({ channel }) => messages.push(channel));
    await tabs[0]!.run("SET", "key", "kept");
    stage.browser.isFull = true;
    for (const tab of tabs) {
      await stage.world.advance(100);
      expect(await tab.run("SET", "key", "lost")).toBe("STORE_FULL");
      await stage.world.advance(100);
      for (const each of tabs) expect(await each.run("GET", "key")).toBe("kept");
    }
    expect(await (await stage.open()).run("GET", "key")).toBe("kept");
    stage.browser.isFull = false;
    expect(await tabs[1]!.run("APPEND", "key", "!")).toBe(5);
    await stage.world.advance(6000);
    await tabs[0]!.run("PUBLISH", "news", "");
    await stage.until(() => messages.length === 1);
  });

  it("does not open a new database in full storage", async () => {
    const stage = new SharedStage();
    stage.browser.isFull = true;
    expect(await outcomeOf(stage.open())).toBe("STORE_FULL");
    stage.browser.isFull = false;
    expect(await (await stage.open()).run("DBSIZE")).toBe(0);
  });

  it("keeps writing to its log if a snapshot does not fit", async () => {
    const stage = new SharedStage();
    let tab = await stage.open();
    let refused = 0;
    stage.onPut = (key) => {
      if (!key.startsWith("part:") || !stage.browser.records.has(key)) return;
      refused++;
      throw new RingletError("STORE_FULL", "the quota is used up");
    };
    await fill(stage, tab, 1000, 300);
    expect(refused).toBeGreaterThan(1);
    tab = await stage.reload(tab);
    expect(await tab.run("DBSIZE")).toBe(300);
    expect(await tab.run("GETRANGE", "k99", 0, 2)).toBe("900");
  });

  it("reports an unknown outcome while IndexedDB fails, and works again afterwards", async () => {
    const stage = new SharedStage();
    const tab = await stage.open();
    await tab.run("SET", "key", "kept");
    stage.onPut = () => {
      throw new RingletError("STORE_FAILED", "the connection was lost");
    };
    expect(await tab.run("SET", "key", "lost")).toBe("OUTCOME_UNKNOWN");
    expect(await tab.run("GET", "key")).toBe("STORE_FAILED");
    stage.onPut = () => {};
    expect(await tab.run("GET", "key")).toBe("kept");
  });

  it("fails in all tabs when it is deleted, and opens empty afterwards", async () => {
    const stage = new SharedStage();
    const tabs = [await stage.open(), await stage.open()];
    await tabs[0]!.run("SET", "key", "1");
    const blocked = outcomeOf(tabs[1]!.db.execute(["BLPOP", "list", 0]));
    const message = outcomeOf(tabs[0]!.db.subscribe("news").next());
    await stage.world.advance(100);
    stage.browser.deleteStore();
    expect(await stage.run(Promise.all([blocked, message]))).toEqual([
      "STORE_DELETED",
      "STORE_DELETED",
    ]);
    await stage.world.advance(100);
    for (const tab of tabs) expect(await tab.run("SET", "key", "2")).toBe("STORE_DELETED");
    expect(stage.browser.records.size).toBe(0);
    expect(await (await stage.open()).run("DBSIZE")).toBe(0);
  });

  it("reports once that it was deleted while no tab was open", async () => {
    const stage = new SharedStage();
    await stage.run((await stage.open()).db.close());
    stage.browser.deleteStore();
    expect(await outcomeOf(stage.open())).toBe("STORE_DELETED");
    expect(await (await stage.open()).run("DBSIZE")).toBe(0);
  });

  const LATER_MANIFEST = manifestLine({ version: 99 } as object);
  it.each([
    ["a later layout", "head", () => ({ version: 2 }), "STORE_TOO_NEW"],
    ["a later file format", "file:manifest", () => LATER_MANIFEST, "STORE_TOO_NEW"],
    ["a part that is not bytes", "part:1", () => "text", "STORE_CORRUPT"],
    ["a part with other bytes", "part:1", (old: Uint8Array) => old.toReversed(), "STORE_CORRUPT"],
  ])("refuses %s, and leaves the data unchanged", async (_, key, change, code) => {
    const stage = new SharedStage();
    const tab = await stage.open();
    await tab.run("SET", "key", "1");
    await stage.run(tab.db.close());
    const records = new Map(stage.browser.records);
    records.set(key, change(records.get(key) as Uint8Array));
    stage.browser.records = records;
    expect(await outcomeOf(stage.open())).toBe(code);
    // Damage inside a part is found only after the revision has been raised.
    const data = (all: ReadonlyMap<string, unknown>) =>
      code === "STORE_TOO_NEW"
        ? all
        : { ...(all.get("head") as object), revision: 0, size: all.size };
    expect(data(stage.browser.records)).toEqual(data(records));
  });
});
