/** Tests offline pages against a real node: local commands, replay, rebase, tabs and clocks. */
import { describe, expect, it } from "vitest";
import { describeFormats, FORMATS } from "../../smoke/reply-formats.mjs";
import { read, Stage } from "./stage.ts";

const DAY_MS = 86_400_000;

describe("a page", () => {
  it("follows its default for as", async () => {
    const stage = new Stage();
    const open = async (as: string) => (await stage.open(stage.browser(), { as } as object)).page;
    const pages = new Map([
      ["plain", await open("plain")],
      ["json", await open("json")],
    ]);
    const described = describeFormats((as: string) => pages.get(as) ?? open(as), "a:");
    expect(await stage.run(described)).toEqual(FORMATS);
  });

  it("holds the keys of all types under its prefixes, and follows their changes", async () => {
    const stage = new Stage();
    stage.server("SET", "a:string", "text");
    stage.server("HSET", "a:hash", "field", "value");
    stage.server("RPUSH", "a:list", 1, 2);
    stage.server("SET", "b:other", 1);
    const { page } = await stage.online(stage.browser());
    const changed = new Set<string>();
    page.onChange((keys) => {
      for (const key of keys) changed.add(key);
    });
    stage.server("SADD", "a:set", "member");
    stage.server("ZADD", "a:zset", 1.5, "member");
    stage.server("XADD", "a:stream", "1-1", "field", "value");
    stage.server("DEL", "a:string");
    await stage.world.advance(100);
    expect([...changed].sort()).toEqual(["a:set", "a:stream", "a:string", "a:zset"]);
    expect(read(page, "DBSIZE")).toBe(5);
    expect(read(page, "hgetall", "a:hash")).toEqual(new Map([["field", "value"]]));
    expect(read(page, "LRANGE", "a:list", "0", "-1")).toEqual(["1", "2"]);
    expect(read(page, "SMEMBERS", "a:set")).toEqual(["member"]);
    expect(read(page, "ZSCORE", "a:zset", "member")).toBe(1.5);
    expect(read(page, "XRANGE", "a:stream", "-", "+")).toEqual([["1-1", ["field", "value"]]]);
    expect(await page.get("a:string")).toBeUndefined();
  });

  it.each([100, 100_000])(
    "shares a Bloom filter for %i items with the server",
    async (capacity) => {
      const stage = new Stage();
      stage.server("BF.INSERT", "a:seen", "CAPACITY", capacity, "ITEMS", "old");
      const { page } = await stage.online(stage.browser());
      const found = () => read(page, "BF.MEXISTS", "a:seen", "old", "mine", "x", "y");
      void page.execute(["BF.ADD", "a:seen", "mine"]);
      stage.server("BF.MADD", "a:seen", "x", "y");
      expect(found()).toEqual([true, true, false, false]);
      await stage.world.advance(1000);
      expect(found()).toEqual([true, true, true, true]);
      expect(read(page, "BF.CARD", "a:seen")).toBe(4);
      expect(stage.server("BF.EXISTS", "a:seen", "mine")).toBe(1);
    },
  );

  it("replays its change of a JSON path on the server's newer document", async () => {
    const stage = new Stage();
    stage.server("JSON.SET", "a:doc", "$", '{"mine":0,"theirs":0}');
    const { page } = await stage.online(stage.browser());
    void page.execute(["JSON.NUMINCRBY", "a:doc", "$.mine", "1"]);
    stage.server("JSON.SET", "a:doc", "$.theirs", "2");
    expect(read(page, "JSON.GET", "a:doc")).toBe('{"mine":1,"theirs":0}');
    await stage.world.advance(1000);
    expect(read(page, "JSON.GET", "a:doc")).toBe('{"mine":1,"theirs":2}');
    expect(stage.server("JSON.GET", "a:doc")).toContain('{"mine":1,"theirs":2}');
  });

  it("sees a write at once, and resolves it only when it is durable", async () => {
    const stage = new Stage();
    const browser = stage.browser();
    await stage.goOffline(browser);
    const first = await stage.open(browser, { prefixes: "ü " });
    const bytes = Uint8Array.of(0, 255, 13, 10);
    const written = first.page.set("ü key", bytes);
    expect([first.page.read(["GET", "ü key"]), first.page.pending]).toEqual([bytes, 1]);
    await stage.run(written);
    first.process.kill();
    const { page } = await stage.open(browser, { prefixes: "ü " });
    expect([await page.get("ü key"), page.pending, page.state]).toEqual([bytes, 1, "offline"]);
    stage.goOnline(browser);
    await stage.run(page.synced());
    expect(stage.server("GET", "\xc3\xbc key")).toBe("\0\xff\r\n");
  });

  it("merges the offline writes of two browsers, and catches up with what it missed", async () => {
    const stage = new Stage();
    stage.server("MSET", "a:n", 10, "a:gone", 1, "a:changed", 1);
    const browsers = [stage.browser(), stage.browser()];
    const pages = [];
    for (const browser of browsers) {
      const { page } = await stage.online(browser);
      await stage.goOffline(browser);
      // These are more writes than the protocol allows in flight.
      await stage.run(
        Promise.all(Array.from({ length: 300 }, () => page.execute(["INCR", "a:n"]))),
      );
      expect([page.state, page.pending, read(page, "GET", "a:n")]).toEqual(["offline", 300, "310"]);
      pages.push(page);
    }
    stage.server("DEL", "a:gone");
    stage.server("SET", "a:changed", 2);
    for (const browser of browsers) stage.goOnline(browser);
    await stage.run(Promise.all(pages.map((page) => page.synced())));
    await stage.world.advance(100);
    expect(stage.server("GET", "a:n")).toBe("610");
    for (const page of pages) {
      expect(read(page, "MGET", "a:n", "a:gone", "a:changed")).toEqual(["610", null, "2"]);
    }
  });

  it("applies a write once if its reply is lost and the page reloads", async () => {
    const stage = new Stage();
    const browser = stage.browser();
    const first = await stage.online(browser);
    stage.silence(browser, "replies");
    await stage.run(first.page.execute(["INCR", "a:n"]));
    await stage.until(() => stage.server("GET", "a:n") === "1");
    first.process.kill();
    stage.goOnline(browser);
    const { page } = await stage.open(browser);
    const seen = new Set([read(page, "GET", "a:n")]);
    page.onChange(() => seen.add(read(page, "GET", "a:n")));
    expect(page.pending).toBe(1);
    await stage.run(page.synced());
    expect([stage.server("GET", "a:n"), [...seen]]).toEqual(["1", ["1"]]);
  });

  it("rebases writes with several keys while the server cannot take them", async () => {
    const stage = new Stage();
    stage.server("RPUSH", "a:from", "x");
    const { page } = await stage.online(stage.browser());
    stage.server("CONFIG", "SET", "maxmemory", 1);
    await stage.run(page.execute(["LMOVE", "a:from", "a:to", "LEFT", "RIGHT"]));
    await stage.run(
      page.transaction([
        ["COPY", "a:to", "a:copy"],
        ["RPUSH", "a:copy", "end"],
      ]),
    );
    await stage.until(() => page.error?.code === "OOM");
    stage.server("LPOP", "a:from");
    await stage.world.advance(100);
    expect([page.state, page.pending]).toEqual(["online", 2]);
    expect([read(page, "EXISTS", "a:to"), read(page, "LRANGE", "a:copy", "0", "-1")]).toEqual([
      0,
      ["end"],
    ]);
    stage.server("CONFIG", "SET", "maxmemory", 0);
    await stage.run(page.synced());
    expect([stage.server("LRANGE", "a:copy", 0, -1), page.error]).toEqual([["end"], undefined]);
  });

  it("follows a flush, and a change that takes several pushes", async () => {
    const stage = new Stage();
    stage.server("SET", "a:old", 1);
    const { page } = await stage.online(stage.browser());
    stage.server("FLUSHALL");
    for (let at = 0; at < 6; at++) stage.server("SET", `a:${at}`, "x".repeat(100_000));
    const sizes: unknown[] = [];
    page.onChange(() => sizes.push(read(page, "DBSIZE")));
    await stage.world.advance(3000);
    expect([sizes, read(page, "EXISTS", "a:old")]).toEqual([[6], 0]);
  });

  it("renews its ticket, and loses no write to the expired one", async () => {
    const stage = new Stage();
    let tickets = 0;
    const password = async () => {
      if (++tickets === 2) throw new Error("the login service is down");
      return stage.ticket("ada", undefined, 5);
    };
    const { page } = await stage.online(stage.browser(), { password });
    for (let at = 0; at < 40; at++) {
      await stage.run(page.execute(["INCR", "a:n"]));
      await stage.world.advance(300);
    }
    await stage.run(page.synced());
    expect([stage.server("GET", "a:n"), page.rejected]).toEqual(["40", []]);
    expect(tickets).toBeGreaterThan(3);
    expect(stage.dials).toBe(1);
  });

  it("backs off while the server is unreachable, and detects a silent one", async () => {
    const stage = new Stage();
    const browser = stage.browser();
    const { page } = await stage.online(browser);
    stage.silence(browser);
    await stage.until(() => page.state === "offline");
    await stage.goOffline(browser);
    stage.dials = 0;
    await stage.world.advance(100_000);
    expect(stage.dials).toBeGreaterThan(5);
    expect(stage.dials).toBeLessThan(40);
  });

  it("checks the connection soon if a write is not confirmed", async () => {
    const stage = new Stage();
    const browser = stage.browser();
    const { page } = await stage.online(browser);
    stage.silence(browser);
    await stage.run(page.set("a:key", 1));
    await stage.world.advance(12_000);
    expect(page.state).toBe("offline");
  });

  it("has the options and reply formats of the client", async () => {
    const stage = new Stage();
    const { page } = await stage.online(stage.browser(), { database: 3 });
    expect(await stage.run(page.set("a:k", '{"a":1}', { nx: true }))).toBe(true);
    expect(await stage.run(page.set("a:k", "other", { nx: true }))).toBe(false);
    expect(await stage.run(page.set("a:k", "2", { get: true, as: "json" }))).toEqual({ a: 1 });
    const replies = page.transaction(
      [
        ["INCR", "a:k"],
        ["KEYS", "*"],
      ],
      { as: "text" },
    );
    expect(await stage.run(replies)).toEqual([3, ["a:k"]]);
    await stage.run(page.synced());
    stage.server("SELECT", 3);
    expect(stage.server("GET", "a:k")).toBe("3");
    expect(await stage.run(page.del(["a:k", "a:none"]))).toBe(1);
  });
});

describe("tabs", () => {
  it.each([0, 1])("see each other's offline writes, with a message loss of %d", async (loss) => {
    const stage = new Stage();
    const browser = stage.browser();
    browser.messageLoss = loss;
    await stage.goOffline(browser);
    const tabs = [await stage.open(browser), await stage.open(browser)];
    const pushes = tabs.flatMap(({ page }, tab) =>
      [1, 2].map((at) => page.execute(["RPUSH", "a:list", `${tab}-${at}`])),
    );
    await stage.run(Promise.all(pushes));
    await stage.world.advance(loss === 0 ? 50 : 2100);
    const lists = () => tabs.map(({ page }) => read(page, "LRANGE", "a:list", "0", "-1"));
    const list = ["0-1", "0-2", "1-1", "1-2"];
    expect([lists(), tabs.map(({ page }) => page.pending)]).toEqual([
      [list, list],
      [4, 4],
    ]);
    stage.goOnline(browser);
    await stage.until(() => tabs.every(({ page }) => page.pending === 0));
    expect([...lists(), stage.server("LRANGE", "a:list", 0, -1)]).toEqual([list, list, list]);
  });

  it.each(["closes", "crashes", "freezes"])(
    "share one connection, and hand it over if its tab %s",
    async (how) => {
      const stage = new Stage();
      const browser = stage.browser();
      const leader = await stage.online(browser);
      const { page } = await stage.online(browser);
      await stage.run(page.execute(["INCR", "a:n"]).then(() => page.synced()));
      await stage.world.advance(30_000);
      expect(stage.dials).toBe(1);
      await stage.run(leader.page.execute(["INCR", "a:n"]));
      if (how === "closes") await stage.run(leader.page.close());
      else if (how === "crashes") leader.process.kill();
      else leader.process.pause();
      await stage.run(page.execute(["INCR", "a:n"]).then(() => page.synced()));
      expect([stage.server("GET", "a:n"), stage.dials]).toEqual(["3", 2]);
      if (how !== "freezes") return;
      // The frozen tab misses more changes than the journal holds.
      for (let at = 0; at < 70; at++) {
        await stage.run(page.execute(["INCR", "a:n"]).then(() => page.synced()));
      }
      leader.process.resume();
      await stage.run(leader.page.execute(["INCR", "a:n"]).then(() => leader.page.synced()));
      expect([stage.server("GET", "a:n"), read(leader.page, "GET", "a:n")]).toEqual(["74", "74"]);
    },
  );

  it("adopt the prefixes of the newest tab, and send the writes of the old ones", async () => {
    const stage = new Stage();
    stage.server("MSET", "a:k", 1, "b:k", 2);
    const browser = stage.browser();
    const old = await stage.online(browser);
    await stage.goOffline(browser);
    await stage.run(old.page.execute(["INCR", "a:k"]));
    const { page } = await stage.open(browser, { prefixes: "b:" });
    stage.goOnline(browser);
    await stage.run(page.synced());
    expect([old.page.state, old.page.error?.code]).toEqual(["failed", "STORE_MISMATCH"]);
    expect([read(page, "KEYS", "*"), stage.server("GET", "a:k")]).toEqual([["b:k"], "2"]);
  });
});

describe("clocks", () => {
  it.each([DAY_MS, -DAY_MS, -1_800_000_000_000])(
    "that are off by %d ms do not affect expiry",
    async (errorMs) => {
      const stage = new Stage();
      stage.server("SET", "a:server", 1, "EX", 100);
      const browser = stage.browser();
      await stage.goOffline(browser);
      const { page } = await stage.open(browser, {}, errorMs);
      await stage.run(page.set("a:page", 1, { expiresInMs: 100_000 }));
      stage.goOnline(browser);
      await stage.run(page.synced());
      expect(stage.server("TTL", "a:page")).toBe(100);
      expect(read(page, "TTL", "a:page")).toBe(100);
      expect(read(page, "TTL", "a:server")).toBe(stage.server("TTL", "a:server"));
    },
  );

  it("that jump forwards hide keys only until the page has asked the server", async () => {
    const stage = new Stage();
    stage.server("SET", "a:key", 1, "EX", 100);
    stage.server("HSET", "a:hash", "field", 1);
    stage.server("HEXPIRE", "a:hash", 100, "FIELDS", 1, "field");
    const { page, process } = await stage.online(stage.browser());
    process.clock.jump(stage.world.nowMs, DAY_MS);
    expect([read(page, "GET", "a:key"), read(page, "HGET", "a:hash", "field")]).toEqual([
      null,
      null,
    ]);
    await stage.world.advance(2500);
    expect([read(page, "GET", "a:key"), read(page, "HGET", "a:hash", "field")]).toEqual(["1", "1"]);
  });

  it("expire keys and fields while offline, also after a reload, and report them", async () => {
    const stage = new Stage();
    stage.server("HSET", "a:hash", "short", 1, "long", 2);
    stage.server("HEXPIRE", "a:hash", 20, "FIELDS", 1, "short");
    const browser = stage.browser();
    const first = await stage.online(browser);
    await stage.goOffline(browser);
    await stage.run(first.page.set("a:key", 1, { expiresInMs: 10_000 }));
    await stage.world.advance(5000);
    first.process.kill();
    const { page } = await stage.open(browser);
    const changed: string[] = [];
    page.onChange((keys) => changed.push(...keys));
    expect(read(page, "TTL", "a:key")).toBe(5);
    await stage.world.advance(10_000);
    expect([changed, read(page, "KEYS", "*")]).toEqual([["a:key", "a:hash"], ["a:hash"]]);
  });
});
