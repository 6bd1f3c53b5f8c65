// Tests Bloom filters together with node-redis, scripts, ACL rules, notifications and tracking.
import { createClient } from "redis";
import { describe, expect, it, onTestFinished } from "vitest";
import { fillFilter, ITEMS } from "../../unit/store/large-filter.ts";
import { useMode } from "../helpers/modes.ts";

describe.each(["standalone", "strict", "ring"] as const)("%s", (mode) => {
  const connect = useMode(mode, {
    readConsistency: "dc_quorum",
    writeConsistency: "dc_quorum",
    aclUsers: "user reader on >pw ~acl:* +@bloom -@write\nuser other on >pw ~* +@all -@bloom",
  });

  async function nodeRedis(options: Parameters<typeof createClient>[0] = {}) {
    const { host, port } = connect(1).options;
    const client = createClient({ socket: { host, port }, ...options });
    onTestFinished(() => client.destroy());
    return await client.connect();
  }

  it.each([2, 3] as const)("serves the bf client of node-redis in RESP%i", async (RESP) => {
    const { bf } = await nodeRedis({ RESP });
    const key = `client:${RESP}`;
    expect(await bf.reserve(key, 0.001, 2, { EXPANSION: 4 })).toBe("OK");
    expect(await bf.add(key, "a")).toBe(true);
    expect(await bf.mAdd(key, ["a", "b"])).toEqual([false, true]);
    expect(await bf.insert(key, ["b", "c"], { NOCREATE: true })).toEqual([false, true]);
    expect(await bf.exists(key, "c")).toBe(true);
    expect(await bf.mExists(key, ["a", "d"])).toEqual([true, false]);
    expect(await bf.card(key)).toBe(3);
    expect(await bf.info(key)).toMatchObject({ Capacity: 10, "Number of filters": 2 });
  });

  it("gives scripts integers in RESP2 and booleans in RESP3", async () => {
    const code = `local old = redis.call('BF.ADD', KEYS[1], 'a')
      redis.setresp(3)
      local new = redis.call('BF.INSERT', KEYS[1], 'ITEMS', 'a', 'b')
      return cjson.encode({ old, new, redis.call('BF.EXISTS', KEYS[1], 'b') })`;
    expect(await connect().eval(code, 1, "script")).toBe("[1,[false,true],true]");
    expect(await connect(2).call("BF.MEXISTS", "script", "a", "b")).toEqual([1, 1]);
  });

  it("applies the ACL category and key patterns", async () => {
    const { bf } = await nodeRedis({ username: "reader", password: "pw" });
    expect(await bf.exists("acl:a", "x")).toBe(false);
    await expect(bf.exists("secret", "x")).rejects.toThrow("NOPERM");
    await expect(bf.add("acl:a", "x")).rejects.toThrow("NOPERM");
    const other = await nodeRedis({ username: "other", password: "pw" });
    await expect(other.bf.exists("acl:a", "x")).rejects.toThrow("NOPERM");
    await expect(other.eval("redis.call('BF.ADD', KEYS[1], 1)", { keys: ["a"] })).rejects.toThrow(
      "no permissions",
    );
  });

  it("invalidates cached replies, and aborts a transaction that watches the filter", async () => {
    const [writer, watcher] = [connect(), connect(2)];
    await writer.call("BF.INSERT", "cached", "CAPACITY", 100_000, "ITEMS", "a");
    const reader = await nodeRedis({ RESP: 3, emitInvalidate: true });
    expect(await reader.bf.exists("cached", "b")).toBe(false);
    const invalidated = new Promise((resolve) => reader.once("invalidate", resolve));
    await watcher.watch("cached");
    await writer.call("BF.ADD", "cached", "b");
    expect(String(await invalidated)).toBe("cached");
    expect(await watcher.multi().del("cached").exec()).toBeNull();
  });

  it("copies a large filter alone, in a transaction and in a script, with one event each", async () => {
    for (const at of [0, 1, 2]) await connect(at).config("SET", "notify-keyspace-events", "Eg");
    const [client, listener, watcher] = [connect(), connect(1), connect(2)];
    const copied: string[] = [];
    listener.on("message", (_, key) => copied.push(key));
    await listener.subscribe("__keyevent@0__:copy_to");
    await client.call("BF.INSERT", fillFilter("large").slice(1));
    await client.set("alone", "string", "EX", 100);
    await watcher.watch("alone");
    expect(await client.copy("large", "alone", "REPLACE")).toBe(1);
    expect(await watcher.multi().del("alone").exec()).toBeNull();
    expect(await client.multi().copy("large", "queued").exec()).toEqual([[null, 1]]);
    expect(await client.eval("return redis.call('COPY', unpack(KEYS))", 2, "large", "lua")).toBe(1);
    await expect.poll(() => copied).toEqual(["alone", "queued", "lua"]);
    for (const key of copied) {
      expect(await watcher.call("BF.MEXISTS", key, ...ITEMS)).toEqual(ITEMS.map(() => 1));
      expect(await watcher.ttl(key)).toBe(-1);
    }
  });

  it("sends a keyspace notification for each change", async () => {
    for (const at of [0, 1, 2]) await connect(at).config("SET", "notify-keyspace-events", "Kd");
    const [client, listener] = [connect(), connect(1)];
    const events: string[] = [];
    listener.on("message", (_, event) => events.push(event));
    await listener.subscribe("__keyspace@0__:events");
    await client.call("BF.RESERVE", "events", 0.01, 100_000);
    await client.call("BF.ADD", "events", "a");
    await client.call("BF.ADD", "events", "a");
    await client.call("BF.MADD", "events", "a", "b");
    await client.call("BF.INSERT", "events", "ITEMS", "c");
    await client.call("BF.LOADCHUNK", "events", 2, "x");
    await expect.poll(() => events).toContain("bf.loadchunk");
    expect(events).toEqual(["bf.reserve", "bf.add", "bf.madd", "bf.insert", "bf.loadchunk"]);
  });
});
