/** Tests what an offline page does with bad input and failures. No write may be lost silently. */
import { describe, expect, it } from "vitest";
import type { RejectedWrite } from "../../../src/offline/page-api.ts";
import { readPageOptions } from "../../../src/offline/page-options.ts";
import { read, Stage } from "./stage.ts";

const summary = (writes: readonly RejectedWrite[]) =>
  writes.map(
    ({ commands, error }) => `${error.code} ${commands.map((c) => c.join(" ")).join("; ")}`,
  );

const codeOf = (promise: Promise<unknown>) =>
  promise.then(
    () => "no error",
    (error) => error.code,
  );

describe("a command", () => {
  it("is refused with the reason, and nothing is queued", async () => {
    const stage = new Stage();
    stage.server("SET", "a:text", "text");
    const { page } = await stage.online(stage.browser());
    const refused = {
      NOT_REPLAYABLE: [
        "BLPOP a:list 0",
        "bzpopmin a:zset 0",
        "XREAD COUNT 1 BLOCK 0 STREAMS a:stream $",
        "XREADGROUP GROUP group me STREAMS a:stream >",
        "SPOP a:set",
        "XADD a:stream * field value",
        "XADD a:stream MAXLEN ~ 5 * field value",
        "EVAL return 0",
        "FCALL name 0",
        "FLUSHALL",
        "MOVE a:text 1",
        "COPY a:text a:copy DB 1",
        "SORT a:list BY a:* STORE a:sorted",
        "DUMP a:text",
        "PUBLISH channel message",
        "MULTI",
        "SETT a:key 1",
      ],
      OUTSIDE_PREFIXES: [
        "GET b:key",
        "MSET a:key 1 b:key 2",
        "RENAME a:text A:text",
        "ZUNIONSTORE a:out 2 a:in b:in",
        "SORT a:list GET b:*",
        "OBJECT ENCODING b:key",
        "XREAD STREAMS b:stream 0",
      ],
      ERR: ["SET a:key", "INCR a:text", "OBJECT WRONG a:key", "ZUNIONSTORE a:out 9 a:in"],
      WRONGTYPE: ["LPUSH a:text 1"],
    };
    for (const [code, commands] of Object.entries(refused)) {
      for (const command of commands) {
        expect([command, await codeOf(page.execute(command.split(" ")))]).toEqual([command, code]);
      }
    }
    const badCalls = [
      page.execute([]),
      page.execute("GET a:key" as never),
      page.set("a:key", {} as never),
      page.get("a:key", { timeoutMs: 1 } as never),
      page.transaction(["INCR", "a:key"] as never),
    ];
    for (const call of badCalls.map(codeOf)) expect(await call).toBe("BAD_ARGUMENT");
    await expect(
      page.transaction([
        ["SET", "a:key", 1],
        ["SPOP", "a:set"],
      ]),
    ).rejects.toThrow(/SPOP.*use SREM/);
    expect(() => page.read(["DEL", "a:text"])).toThrow(/use execute/);
    expect([page.pending, read(page, "KEYS", "*")]).toEqual([0, ["a:text"]]);
  });

  it("that resembles a refused one is accepted", async () => {
    const stage = new Stage();
    const { page } = await stage.online(stage.browser());
    await stage.run(page.execute(["XADD", "a:stream", "1-1", "*", "*"]));
    await stage.run(page.execute(["RPUSH", "a:list", 2, 1]));
    await stage.run(page.execute(["SORT", "a:list", "STORE", "a:sorted"]));
    await stage.run(page.synced());
    expect(read(page, "XREAD", "STREAMS", "a:stream", "0")).toEqual(
      new Map([["a:stream", [["1-1", ["*", "*"]]]]]),
    );
    expect(read(page, "SORT", "a:list")).toEqual(["1", "2"]);
    expect([page.rejected, stage.server("LRANGE", "a:sorted", 0, -1)]).toEqual([[], ["1", "2"]]);
  });
});

describe("a rejected write", () => {
  it("is rolled back, and reported across reloads until it is dismissed", async () => {
    const stage = new Stage();
    stage.server("SET", "a:locked", "original");
    const browser = stage.browser();
    const password = stage.ticket("ada", { read: ["a:*"], write: ["a:open"] });
    const first = await stage.online(browser, { password });
    await stage.goOffline(browser);
    await stage.run(first.page.set("a:locked", "changed"));
    await stage.run(
      first.page.transaction([
        ["INCR", "a:open"],
        ["DEL", "a:locked"],
      ]),
    );
    await stage.run(first.page.execute(["INCR", "a:open"]));
    expect(read(first.page, "MGET", "a:locked", "a:open")).toEqual([null, "2"]);
    stage.goOnline(browser);
    await stage.run(first.page.synced());
    expect(read(first.page, "MGET", "a:locked", "a:open")).toEqual(["original", "1"]);
    first.process.kill();
    const second = await stage.online(browser, { password });
    const reported: RejectedWrite[] = [];
    second.page.onRejected((write) => reported.push(write));
    await stage.world.advance(1);
    const expected = ["NOPERM SET a:locked changed", "NOPERM INCR a:open; DEL a:locked"];
    expect(summary(reported)).toEqual(expected);
    await stage.run(second.page.dismiss(reported[0]!));
    second.process.kill();
    const third = await stage.open(browser, { password });
    expect(summary(third.page.rejected)).toEqual(expected.slice(1));
  });

  it("counts the commands of its transaction that the server has applied", async () => {
    const stage = new Stage();
    const browser = stage.browser();
    await stage.goOffline(browser);
    const { page } = await stage.open(browser);
    await stage.run(
      page.transaction([
        ["INCR", "a:n"],
        ["LPUSH", "a:list", 1],
      ]),
    );
    stage.server("SET", "a:list", "text");
    stage.goOnline(browser);
    await stage.run(page.synced());
    expect(page.rejected).toMatchObject([{ error: { code: "WRONGTYPE" }, succeeded: 1 }]);
    expect(read(page, "MGET", "a:n", "a:list")).toEqual(["1", "text"]);
  });

  it("that is too large for the server does not block later writes", async () => {
    const stage = new Stage({ maxBulkBytes: 1024 * 1024 });
    const browser = stage.browser();
    await stage.goOffline(browser);
    const { page } = await stage.open(browser);
    const value = new Uint8Array(1024 * 1024 + 1);
    await stage.run(page.set("a:large", value));
    await stage.run(page.set("a:small", 1));
    stage.goOnline(browser);
    await stage.run(page.synced());
    expect(page.rejected.map(({ error }) => error.code)).toEqual(["TOO_LONG"]);
    expect(read(page, "KEYS", "*")).toEqual(["a:small"]);
    expect(await codeOf(page.set("a:large", value))).toBe("TOO_LONG");
  });

  it("that is too large because of many short arguments does not block later writes", async () => {
    const stage = new Stage({ maxRequestBytes: 1024 * 1024 });
    const browser = stage.browser();
    await stage.goOffline(browser);
    const { page } = await stage.open(browser);
    await stage.run(page.execute(["SADD", "a:large", ...Array(200_000).fill("x")]));
    await stage.run(page.set("a:small", 1));
    stage.goOnline(browser);
    await stage.run(page.synced());
    expect(page.rejected.map(({ error }) => error.code)).toEqual(["TOO_LONG"]);
    expect(stage.server("KEYS", "*")).toEqual(["a:small"]);
  });

  it("is not queued if it has more arguments than a request may have", async () => {
    const stage = new Stage();
    const { page } = await stage.open(stage.browser());
    const half = ["SADD", "a:set", ...Array(512 * 1024).fill("x")];
    expect(await stage.run(codeOf(page.transaction([half, half])))).toBe("TOO_LONG");
    expect([page.pending, read(page, "DBSIZE")]).toEqual([0, 0]);
  });
});

describe("the store", () => {
  it("refuses and rolls back a write while it is full, and the page recovers", async () => {
    const stage = new Stage();
    const browser = stage.browser();
    const { page } = await stage.online(browser);
    browser.isFull = true;
    expect(await stage.run(codeOf(page.set("a:page", 1)))).toBe("STORE_FULL");
    expect([read(page, "DBSIZE"), page.pending]).toEqual([0, 0]);
    stage.server("SET", "a:server", 1);
    await stage.until(() => page.error?.code === "STORE_FULL");
    browser.isFull = false;
    await stage.run(page.synced());
    expect([read(page, "KEYS", "*"), stage.server("KEYS", "*")]).toEqual([
      ["a:server"],
      ["a:server"],
    ]);
  });

  it.each([true, false])(
    "reports its pending writes if it is deleted (with notice: %s)",
    async (notifies) => {
      const stage = new Stage();
      const browser = stage.browser();
      await stage.goOffline(browser);
      const { page } = await stage.open(browser);
      await stage.run(page.set("a:key", 1));
      browser.deleteStore(notifies);
      await stage.until(() => page.state === "failed");
      expect(summary(page.rejected)).toEqual(["STORE_DELETED SET a:key 1"]);
      expect([page.pending, read(page, "DBSIZE")]).toEqual([0, 0]);
      expect(await codeOf(page.set("a:key", 2))).toBe("STORE_DELETED");
      expect(await codeOf(page.synced())).toBe("STORE_DELETED");
      await page.dismiss(page.rejected[0]!);
      expect((await stage.open(browser)).page.rejected).toEqual([]);
    },
  );

  it("reports a write whose commit ends after the notice of the deletion", async () => {
    const stage = new Stage();
    let lateCommits = 0;
    // The browser draws the order of the notice and the end of the commit.
    for (let round = 0; round < 8; round++) {
      const browser = stage.browser();
      await stage.goOffline(browser);
      const { page } = await stage.open(browser);
      const before = browser.records;
      const stored = page.set("a:key", 1).then(() => page.state);
      await stage.until(() => browser.records !== before);
      browser.deleteStore();
      if ((await stage.run(stored)) === "failed") lateCommits++;
      await stage.until(() => page.state === "failed");
      expect(summary(page.rejected)).toEqual(["STORE_DELETED SET a:key 1"]);
      expect([page.pending, read(page, "DBSIZE")]).toEqual([0, 0]);
    }
    expect(lateCommits).toBeGreaterThan(0);
  });

  it.each([0, 2])(
    "that was deleted with %d pending writes is noticed by the next page",
    async (count) => {
      const stage = new Stage();
      const browser = stage.browser();
      const first = await stage.online(browser);
      await stage.run(first.page.set("a:key", 1).then(() => first.page.synced()));
      await stage.goOffline(browser);
      for (let at = 0; at < count; at++) await stage.run(first.page.execute(["INCR", "a:key"]));
      first.process.kill();
      browser.deleteStore();
      const { page } = await stage.open(browser);
      expect(summary(page.rejected)).toEqual(count === 0 ? [] : ["STORE_DELETED "]);
    },
  );

  it("that was deleted with writes that a frozen tab has not seen is noticed by the next page", async () => {
    const stage = new Stage();
    const browser = stage.browser();
    await stage.goOffline(browser);
    const [frozen, active] = [await stage.open(browser), await stage.open(browser)];
    await stage.run(frozen.page.set("a:seen", 1));
    frozen.process.pause();
    await stage.run(active.page.set("a:unseen", 1));
    active.process.kill();
    browser.deleteStore();
    frozen.process.resume();
    await stage.until(() => frozen.page.state === "failed");
    expect(summary(frozen.page.rejected)).toEqual(["STORE_DELETED SET a:seen 1"]);
    await frozen.page.dismiss(frozen.page.rejected[0]!);
    expect(summary((await stage.open(browser)).page.rejected)).toEqual(["STORE_DELETED "]);
  });

  it("that was deleted is noticed by the next page although a stale tab tries to write", async () => {
    const stage = new Stage();
    const browser = stage.browser();
    browser.messageLoss = 1;
    await stage.goOffline(browser);
    const [stale, active] = [await stage.open(browser), await stage.open(browser)];
    await stage.run(active.page.set("a:unseen", 1));
    active.process.kill();
    browser.deleteStore(false);
    expect(await stage.run(codeOf(stale.page.set("a:late", 1)))).toBe("STORE_DELETED");
    expect(stale.page.rejected).toEqual([]);
    expect(summary((await stage.open(browser)).page.rejected)).toEqual(["STORE_DELETED "]);
  });

  it("that was restored from a copy repeats no write, and skips none", async () => {
    const stage = new Stage();
    const browser = stage.browser();
    const first = await stage.online(browser);
    await stage.goOffline(browser);
    await stage.run(first.page.execute(["INCR", "a:old"]));
    const copy = browser.records;
    await stage.run(first.page.execute(["INCR", "a:old"]));
    stage.goOnline(browser);
    await stage.run(first.page.synced());
    first.process.kill();
    browser.records = copy;
    await stage.goOffline(browser);
    const { page } = await stage.open(browser);
    await stage.run(page.execute(["INCR", "a:second"]));
    await stage.run(page.execute(["INCR", "a:third"]));
    stage.goOnline(browser);
    await stage.run(page.synced());
    expect(summary(page.rejected)).toEqual([
      "DEVICE_FORGOTTEN INCR a:old",
      "DEVICE_FORGOTTEN INCR a:second",
    ]);
    expect(read(page, "MGET", "a:old", "a:second", "a:third")).toEqual(["2", null, "1"]);
  });

  it("is not deleted by destroy() while writes are pending, unless discardPending is set", async () => {
    const stage = new Stage();
    const browser = stage.browser();
    await stage.goOffline(browser);
    const { page } = await stage.open(browser);
    await stage.run(page.set("a:key", 1));
    expect(await stage.run(codeOf(page.destroy()))).toBe("PENDING_WRITES");
    await stage.run(page.destroy({ discardPending: true }));
    expect([browser.records.size, browser.witness, page.state]).toEqual([0, undefined, "closed"]);
    expect(await codeOf(page.get("a:key"))).toBe("CLOSED");
  });

  it("belongs to one database at one path", async () => {
    const stage = new Stage();
    const browser = stage.browser();
    await stage.open(browser);
    expect(await codeOf(stage.open(browser, { database: 1 }))).toBe("STORE_MISMATCH");
    expect(await codeOf(stage.open(browser, { connect: "ws://server/room" }))).toBe(
      "STORE_MISMATCH",
    );
    expect(await codeOf(stage.open(browser, { connect: "ws://other:1/" }))).toBe("no error");
  });
});

describe("limits", () => {
  it("refuse a write beyond maxPendingWrites", async () => {
    const stage = new Stage();
    const { page } = await stage.online(stage.browser(), { maxPendingWrites: 2 });
    const codes = [1, 2, 3].map(() => codeOf(page.execute(["INCR", "a:n"])));
    expect(await stage.run(Promise.all(codes))).toEqual([
      "no error",
      "no error",
      "TOO_MANY_PENDING",
    ]);
    await stage.run(page.synced());
    expect(await stage.run(page.execute(["INCR", "a:n"]))).toBe(3);
  });

  it.each(["before it connects", "gradually"])(
    "stop a page whose keys outgrow maxBytes %s",
    async (when) => {
      const stage = new Stage();
      const { page } = await stage.open(stage.browser(), { maxBytes: "10kb" });
      for (let at = 0; at < 4; at++) {
        if (when === "gradually") await stage.world.advance(500);
        stage.server("SET", `a:${at}`, "x".repeat(4000));
      }
      await stage.until(() => page.error?.code === "PREFIX_TOO_LARGE");
      await stage.run(page.set("a:key", 1));
      expect(await stage.run(codeOf(page.synced()))).toBe("PREFIX_TOO_LARGE");
      stage.server("DEL", "a:0", "a:1", "a:2");
      await stage.run(page.synced());
      expect([stage.server("GET", "a:key"), read(page, "DBSIZE")]).toEqual(["1", 2]);
    },
  );
});

describe("the server", () => {
  it("has forgotten the device: sent writes are reported, and the others are applied", async () => {
    const stage = new Stage();
    const browser = stage.browser();
    const { page } = await stage.online(browser);
    await stage.run(page.set("a:confirmed", 1).then(() => page.synced()));
    stage.silence(browser);
    await stage.run(page.set("a:sent", 1));
    await stage.goOffline(browser);
    await stage.run(page.set("a:unsent", 1));
    const codes = new Set<unknown>();
    page.onState((_, error) => codes.add(error?.code));
    stage.startServer();
    stage.goOnline(browser);
    await stage.run(page.synced());
    expect(codes).toContain("DEVICE_FORGOTTEN");
    expect(summary(page.rejected)).toEqual(["DEVICE_FORGOTTEN SET a:sent 1"]);
    expect([read(page, "KEYS", "*"), stage.server("KEYS", "*")]).toEqual([
      ["a:unsent"],
      ["a:unsent"],
    ]);
  });

  it.each([
    ["WRONGPASS", () => "wrong"],
    ["NOAUTH", () => ""],
    ["NOPERM", (stage: Stage) => stage.ticket("ada", { read: ["b:*"] })],
  ])("refuses the page with %s in every tab, and the writes stay", async (code, passwordOf) => {
    const stage = new Stage();
    const browser = stage.browser();
    const options = { password: passwordOf(stage) };
    for (const { page } of [
      await stage.open(browser, options),
      await stage.open(browser, options),
    ]) {
      await stage.run(page.execute(["INCR", "a:n"]));
      expect([await stage.run(codeOf(page.synced())), page.error?.code]).toEqual([code, code]);
      expect(page.pending).toBeGreaterThan(0);
    }
  });
});

describe("another user's ticket", () => {
  async function adaWithPendingWrite() {
    const stage = new Stage();
    const browser = stage.browser();
    const user = { name: "ada" };
    const password = () => stage.ticket(user.name);
    const ada = await stage.online(browser, { password });
    await stage.goOffline(browser);
    await stage.run(ada.page.set("a:key", "ada's"));
    const checkDelivery = async () => {
      expect(stage.server("GET", "a:key")).toBeNull();
      stage.goOnline(browser);
      await stage.online(browser, { password: stage.ticket("ada") });
      expect(stage.server("GET", "a:key")).toBe("ada's");
    };
    return { stage, browser, ada, user, checkDelivery };
  }

  it("cannot open the store, even offline", async () => {
    const { stage, browser, checkDelivery } = await adaWithPendingWrite();
    const password = async () => stage.ticket("bob");
    expect(await codeOf(stage.open(browser, { password }))).toBe("OTHER_USER");
    await checkDelivery();
  });

  it("that arrives late makes the tab fail", async () => {
    const { stage, browser, checkDelivery } = await adaWithPendingWrite();
    const password = () =>
      new Promise<string>((resolve) =>
        stage.world.schedule(3000, "ticket", () => resolve(stage.ticket("bob"))),
      );
    const { page } = await stage.open(browser, { password });
    await stage.until(() => page.state === "failed");
    expect(await codeOf(page.get("a:key"))).toBe("OTHER_USER");
    await checkDelivery();
  });

  it("cannot open a store that has never been online, and whose ticket came late", async () => {
    const stage = new Stage();
    const browser = stage.browser();
    await stage.goOffline(browser);
    const late = new Promise<void>((resolve) => stage.world.schedule(500, "ticket", resolve));
    const { page } = await stage.open(browser, {
      password: () => late.then(() => stage.ticket("ada")),
    });
    await stage.run(page.set("a:key", 1));
    await stage.world.advance(1000);
    expect(await codeOf(stage.open(browser, { password: stage.ticket("bob") }))).toBe("OTHER_USER");
  });

  it("does not send the pending writes when a page reconnects with it", async () => {
    const { stage, browser, ada, user, checkDelivery } = await adaWithPendingWrite();
    user.name = "bob";
    stage.goOnline(browser);
    expect(await stage.run(codeOf(ada.page.synced()))).toBe("OTHER_USER");
    await checkDelivery();
  });
});

describe("options", () => {
  const valid = { connect: "wss://server", prefixes: "a:", name: "ada" };

  it.each([
    [{ connect: undefined }, /connect.*required/],
    [{ connect: "https://server" }, /use ws:/],
    [{ prefixes: [] }, /at least one key prefix/],
    [{ prefixes: "todo:*" }, /use "todo:"/],
    [{ prefix: "a:" }, /use prefixes/],
    [{ name: undefined }, /name.*required.*unsent writes under the name "ringlet"/],
    [{ name: " " }, /name.*required/],
    [{ maxBytes: "many" }, /maxBytes/],
  ])("%j are refused", (options, message) => {
    expect(() => readPageOptions({ ...valid, ...options })).toThrow(message);
  });

  it("drop prefixes that others include", () => {
    const { prefixes } = readPageOptions({ ...valid, prefixes: ["b", "a:x", "a:", "b"] });
    expect(prefixes).toEqual(["a:", "b"]);
  });
});
