/** Tests the server's side of offline pages on a standalone node and through a strict follower. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { putImage } from "../../../src/store/changes/key-image.ts";
import { issuerOf, SECRET } from "../../unit/server/tickets/issuer.ts";
import { Harness } from "../../unit/store/harness.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "../strict/targets.ts";
import { type Address, type Command, Connection, Device, errorOf } from "./device.ts";

const folder = mkdtempSync(join(tmpdir(), "ringlet-sync-"));
const ticketKeysFile = join(folder, "secret");
writeFileSync(ticketKeysFile, SECRET);
afterAll(() => rmSync(folder, { recursive: true }));

const issuer = await issuerOf("HS256");
const ticketOf = (sub: string, ringlet: object, seconds = 600) =>
  issuer.sign({ sub, ringlet, exp: Date.now() / 1000 + seconds });
const ALL = { read: ["*"], write: ["*"] };
const ADMIN = await ticketOf("admin", { admin: true });
let users = 0;
const anyUser = () => ticketOf(`user ${++users}`, ALL);

describe.each(["standalone", "strict"])("%s", (mode) => {
  let nodes: Node[];
  /** In strict databases, pages connect to a follower and other clients to the leader. */
  let page: Address;
  let other: Address;

  beforeAll(async () => {
    const options = { ticketKeys: ticketKeysFile, offlineDevices: 3 };
    nodes = await (mode === "strict"
      ? startNodes(3, { ...options, strict: "all" })
      : startNodes(1, options));
    const isLeader = ({ served }: Node) => served.dispatcher.strict?.group.leads ?? true;
    await until(() => {
      const leaders = nodes.map(isLeader);
      if (!leaders.includes(true)) return false;
      other = nodes[leaders.indexOf(true)]!.address;
      page = nodes[leaders.indexOf(false)]?.address ?? other;
      return true;
    });
  });
  afterAll(() => Promise.all(nodes.map((node) => node.close())));

  async function connected(prefix: string, ticket?: string): Promise<Device> {
    const device = new Device(prefix);
    const own = ticket ?? (await anyUser());
    let error: string | undefined;
    // A new cluster needs a moment to switch to the newest log version.
    await until(async () => !/log version/.test((error = await device.connect(page, own)) ?? ""));
    expect(error).toBeUndefined();
    return device;
  }

  it("runs each write once, in order, whichever connection sends it", async () => {
    const ticket = await anyUser();
    const device = await connected("once:", ticket);
    const second = await Connection.open(other, ticket);
    const writes = Array.from({ length: 100 }, (_, at) =>
      device.writeCommand(at + 1, ["INCR", "once:n"], ["RPUSH", "once:list", at]),
    );
    const replies = await Promise.all([device.connection, second].map((c) => c.pipeline(writes)));
    const ran = replies.flat().filter((reply) => reply !== null) as number[][];
    expect(ran.sort((a, b) => a[0]! - b[0]!)).toEqual(writes.map((_, at) => [at + 1, at + 1]));
    expect(errorOf(await device.write(102, ["INCR", "once:n"]))).toMatch(/^TRYAGAIN .* write 101/);
    await device.until(() => device.confirmed === 100);
    expect(device.text("once:n")).toBe("100");
    expect(await second.send("KEYS", `*${device.id}*`)).toEqual([]);
  });

  it("sends keys as they were when exactly the reported writes had run", async () => {
    const ticket = await anyUser();
    const device = await connected("cut:", ticket);
    const writer = await Connection.open(other, ticket);
    const writing = (async () => {
      for (let number = 1; number <= 120; number++) {
        await writer.send(...device.writeCommand(number, ["INCR", "cut:a"], ["INCR", "cut:b"]));
      }
    })();
    while (device.confirmed < 120) {
      await device.commit();
      expect([device.text("cut:a"), device.text("cut:b")]).toEqual(
        Array(2).fill(String(device.confirmed)),
      );
    }
    await writing;
  });

  it("bounds the writes that a device has not confirmed", async () => {
    const device = await connected("window:");
    const writes = Array.from({ length: 129 }, (_, at) => device.writeCommand(at + 1));
    const replies = await device.connection.pipeline(writes);
    expect(replies.slice(0, 128)).toEqual(Array(128).fill([]));
    expect(errorOf(replies[128]!)).toMatch(/^TRYAGAIN .* at most 128 unconfirmed/);
    await device.until(() => device.confirmed === 128);
    expect(await device.write(129)).toEqual([]);
  });

  it("reports rejected writes on a later connection, until the page confirms them", async () => {
    const ticket = await ticketOf("ann", { read: ["room:*"], write: ["room:ann:*"] });
    const device = await connected("room:", ticket);
    const writes: [RegExp | undefined, number, ...Command[]][] = [
      [undefined, 0, ["SET", "room:ann:a", "text"]],
      [/^NOPERM .* 'set'/, 0, ["SET", "room:ann:b", 1], ["SET", "room:bob:b", 1]],
      [/^NOPERM .* 'copy'/, 0, ["COPY", "secret", "room:ann:b"]],
      [/^WRONGTYPE/, 1, ["LPUSH", "room:ann:a", 1], ["SET", "room:ann:c", 1]],
      [/'spop' cannot be part of an offline write/, 0, ["SPOP", "room:ann:s"]],
      [/'xadd' .* another ID/, 0, ["XADD", "room:ann:x", "MAXLEN", "~", 5, "*", "f", "v"]],
      [undefined, 0, ["XADD", "room:ann:x", "MAXLEN", 5, "1-1", "*", "*"]],
      [/blocking command/, 0, ["BLPOP", "room:ann:l", 0]],
      [/cannot run scripts/, 0, ["EVAL", "return 1", 0]],
      [/whole database/, 0, ["FLUSHALL"]],
      [/one database/, 0, ["COPY", "room:ann:a", "room:ann:d", "REPLACE", "db", 1]],
      [/not a command on keys/, 0, ["SELECT", 1]],
      [/unknown command/, 0, ["NOSUCH"]],
      [/wrong number of arguments/, 0, ["SET", "room:ann:a"]],
    ];
    for (const [at, [, , ...commands]] of writes.entries()) await device.write(at + 1, ...commands);
    device.connection.close();
    await device.connect(other, ticket);
    expect(device.confirmed).toBe(writes.length);
    expect(device.rejections).toEqual(
      writes.flatMap(([error, succeeded], at) =>
        error === undefined ? [] : [[at + 1, expect.stringMatching(error), succeeded]],
      ),
    );
    expect([...device.keys.keys()].sort()).toEqual(["room:ann:a", "room:ann:c", "room:ann:x"]);
    await device.write(writes.length + 1);
    // The server has dropped the rejections that the last write confirmed.
    device.confirmed = 0;
    device.rejections.length = 0;
    await device.connect(page, ticket);
    expect(device.rejections).toEqual([]);
  });

  it("sends no key that the ticket cannot read, also after another login", async () => {
    const narrow = await ticketOf("bob", { read: ["open:*"] });
    expect(await new Device("open:", "closed:").connect(page, narrow)).toMatch(/^NOPERM/);
    expect(await new Device("open").connect(page, narrow)).toMatch(/^NOPERM/);
    const device = await connected("closed:", await ticketOf("bob", ALL));
    await device.connection.send("AUTH", narrow);
    await (await Connection.open(other, ADMIN)).send("SET", "closed:key", "secret");
    await expect(device.commit()).rejects.toThrow(/^NOPERM/);
    expect(device.received).toEqual([]);
  });

  it("does not use up a number with an expired ticket", async () => {
    const ticket = await ticketOf("late", ALL);
    const device = await connected("late:", ticket);
    // The ticket must outlast the login, also on a busy machine.
    const expiresAt = Date.now() + 3000;
    const brief = await issuer.sign({ sub: "late", ringlet: ALL, exp: expiresAt / 1000 });
    const late = await Connection.open(page, brief);
    await new Promise((resolve) => setTimeout(resolve, expiresAt + 2 - Date.now()));
    const write = device.writeCommand(1, ["SET", "late:key", 1, "PX", 60_000]);
    expect(await late.send(...write).then(errorOf, String)).toMatch(/^NOAUTH|closed/);
    expect(await device.connection.send(...write)).toEqual(["OK"]);
    // The expiry counts from the arrival of the write.
    const expiry = await device.connection.send("PEXPIRETIME", "late:key");
    expect(expiry).toBeGreaterThan(expiresAt + 59_900);
  });

  it("limits the devices of a subject, and distinguishes a forgotten device from a foreign one", async () => {
    const ticket = await anyUser();
    const bystander = await connected("few:");
    const [first, second] = [await connected("few:", ticket), await connected("few:", ticket)];
    await connected("few:", ticket);
    await first.write(1);
    await connected("few:", ticket);
    await expect(second.commit()).rejects.toThrow(/^NODEVICE/);
    expect(errorOf(await second.write(1, ["SET", "few:key", 1]))).toMatch(/^NODEVICE/);
    expect([await first.write(2), await bystander.write(1)]).toEqual([[], []]);
    expect(await first.connect(page, await anyUser())).toMatch(/^WRONGDEVICE/);
    expect(errorOf(await first.write(3))).toMatch(/^WRONGDEVICE/);
    await bystander.connection.send("SELECT", 1);
    expect(errorOf(await bystander.write(2))).toMatch(/^WRONGDEVICE/);
  });

  it("sends keys of every type, whatever changes them", async () => {
    const device = await connected("type:");
    const admin = await Connection.open(other, ADMIN);
    const many = Array.from({ length: 2000 }, (_, at) => at);
    const reads: Command[] = [
      ["GET", "type:long"],
      ["PEXPIRETIME", "type:long"],
      ["HMGET", "type:hash", "a", "b"],
      ["HPEXPIRETIME", "type:hash", "FIELDS", 2, "a", "b"],
      ["LRANGE", "type:list", 0, -1],
      ["SORT_RO", "type:set"],
      ["ZRANGE", "type:zset", 0, -1, "WITHSCORES"],
      ["XRANGE", "type:stream", "-", "+"],
      ["XINFO", "GROUPS", "type:stream"],
      ["PFCOUNT", "type:hll"],
      ["EXISTS", "type:moved", "type:old", "type:brief"],
      ["GET", "type:script"],
    ];
    let round = 0;
    const expectEqualAfter = async (...commands: Command[]) => {
      expect((await admin.pipeline(commands)).map(errorOf).filter(Boolean)).toEqual([]);
      await admin.send("SET", "type:round", ++round);
      await device.until(() => device.text("type:round") === String(round));
      const copy = new Harness({ protocol: 3 });
      copy.store.setNow(Date.now());
      for (const [key, { image }] of device.keys) {
        putImage(copy.store, copy.database, fromLatin1(key), fromLatin1(image));
      }
      expect(reads.map((read) => copy.run(...read))).toEqual(await admin.pipeline(reads));
    };
    await expectEqualAfter(
      ["SET", "type:long", "x".repeat(100_000), "EX", 600],
      ["HSET", "type:hash", "a", 1, "b", 2],
      ["HEXPIRE", "type:hash", 600, "FIELDS", 1, "a"],
      ["RPUSH", "type:list", ...many],
      ["SADD", "type:set", ...many],
      ["ZADD", "type:zset", ...many],
      ["XADD", "type:stream", "*", "f", "v"],
      ["XGROUP", "CREATE", "type:stream", "group", 0],
      ["PFADD", "type:hll", "a", "b"],
      ["SET", "type:old", 1],
    );
    await expectEqualAfter(
      ["PERSIST", "type:long"],
      ["LPOP", "type:list", 3],
      ["SPOP", "type:set", 5],
      ["ZINCRBY", "type:zset", 0.5, 1],
      ["XREADGROUP", "GROUP", "group", "reader", "STREAMS", "type:stream", ">"],
      ["RENAME", "type:old", "type:moved"],
      ["EVAL", "return redis.call('SET', KEYS[1], 'ran')", 1, "type:script"],
    );
    await expectEqualAfter(["RENAME", "type:moved", "outside"], ["SET", "type:brief", 1]);
    await admin.send("PEXPIRE", "type:brief", 50);
    await device.until(() => !device.keys.has("type:brief"));
    await expectEqualAfter(
      ["SWAPDB", 0, 5],
      ["XGROUP", "CREATE", "type:stream", "g", 0, "MKSTREAM"],
    );
    await expectEqualAfter(["SWAPDB", 0, 5]);
    await device.write(1, ["INCR", "type:n"]);
    await admin.send("FLUSHALL");
    await device.until(() => device.keys.size === 0);
    // A flush leaves the device's record alone.
    expect(await device.write(1, ["INCR", "type:n"])).toBeNull();
    expect(device.received.filter((key) => !key.startsWith("type:"))).toEqual([]);
  });

  it("sends only the keys that differ after a gap, on any member", async () => {
    const ticket = await anyUser();
    const admin = await Connection.open(other, ADMIN);
    await admin.pipeline(
      Array.from({ length: 500 }, (_, at) => ["HSET", `gap:${at}`, "a", at, "b", 2]),
    );
    const device = await connected("gap:", ticket);
    expect(device.keys.size).toBe(500);
    device.connection.close();
    await admin.pipeline([
      ["HSET", "gap:1", "b", 3],
      ["DEL", "gap:2"],
      ["EXPIRE", "gap:3", 600],
      ["HSET", "gap:4", "b", 2],
      ["RENAME", "gap:5", "gap:new"],
    ]);
    device.received.length = 0;
    await device.connect(other, ticket);
    expect(device.received.sort()).toEqual(["gap:1", "gap:3", "gap:new"]);
    expect([device.keys.size, device.keys.has("gap:2"), device.keys.has("gap:5")]).toEqual([
      499,
      false,
      false,
    ]);
  });

  it("refuses prefixes above the page's limit, also if they grow beyond it", async () => {
    const admin = await Connection.open(other, ADMIN);
    const device = await connected("big:");
    device.maxBytes = 10_000;
    expect(await device.sync()).toBeUndefined();
    await device.commit();
    await admin.send("SET", "big:key", "x".repeat(10_000));
    await expect(device.commit()).rejects.toThrow(/^TOOLARGE .* 10000 bytes/);
    expect(device.received).toEqual([]);
  });

  it("holds only names for a slow page, and makes it resync if there are too many", async () => {
    const admin = await Connection.open(other, ADMIN);
    const device = await connected("slow:");
    await admin.pipeline(Array.from({ length: 1000 }, (_, at) => ["ZADD", "slow:board", at, at]));
    await device.connection.send("ZCARD", "slow:board");
    expect(device.connection.pushes).toEqual([]);
    await device.commit();
    expect(device.received).toEqual(["slow:board"]);
    await admin.send(
      "MSET",
      ...Array.from({ length: 10_001 }, (_, at) => [`slow:${at}`, 1]).flat(),
    );
    await device.until(() => device.keys.size === 10_002);
    expect(device.kinds.slice(2, 4)).toEqual(["resync", "keys"]);
    await admin.send("FLUSHALL");
  });

  it("completes a commit in parts although its keys keep changing", async () => {
    const admin = await Connection.open(other, ADMIN);
    const device = await connected("hot:");
    const keys = ["hot:1", "hot:2", "hot:3", "hot:4"];
    let round = 0;
    const change = async () => {
      const value = String(++round).padEnd(150_000);
      await admin.send("MSET", ...keys.flatMap((key) => [key, value]));
      await device.connection.send("EXISTS", "hot:1");
    };
    await change();
    await device.commit(change);
    expect(round).toBeGreaterThan(1);
    expect(keys.map((key) => Number(device.text(key)))).toEqual(Array(4).fill(round));
    await admin.send("DEL", ...keys);
  });

  it("lets a write wait at the memory limit, and still runs deletions and rejections", async () => {
    const device = await connected("full:");
    const limit = (bytes: number) =>
      Promise.all(nodes.map((node) => node.execute(["CONFIG", "SET", "maxmemory", bytes])));
    await device.write(1, ["SET", "full:old", 1]);
    onTestFinished(async () => void (await limit(0)));
    await limit(1);
    expect(await device.write(2, ["DEL", "full:old"])).toEqual([1]);
    expect(await device.write(3, ["SPOP", "full:set"])).toBeNull();
    const write: Command[] = [
      ["DEL", "full:new"],
      ["INCR", "full:new"],
    ];
    expect(errorOf(await device.write(4, ...write))).toMatch(/^OOM/);
    await device.until(() => device.confirmed === 3);
    await limit(0);
    expect(await device.write(4, ...write)).toEqual([0, 1]);
  });

  it("explains malformed requests, and uses up no number for them", async () => {
    const device = await connected("bad:");
    const { id, connection } = device;
    const requests: [RegExp, ...Command][] = [
      [/ID of a device/, "SYNC", "short", "NEW", 1000, "", "bad:"],
      [/max-bytes must be/, "SYNC", id, 0, "many", "", "bad:"],
      [/8 bytes/, "SYNC", id, 0, 1000, "123", "bad:"],
      [/^TOOLARGE .* 256 prefixes/, "SYNC", id, 0, 1000, "", ...Array(257).fill("bad:")],
      [/^NODEVICE .* confirmed write 7/, "SYNC", id, 7, 1000, "", "bad:"],
      [/number of a write/, "SYNC-WRITE", id, 0, 0],
      [/number of a write/, "SYNC-WRITE", id, "9".repeat(18), 0],
      [/command's arguments/, "SYNC-WRITE", id, 1, 0, 0],
      [/syntax error/, "SYNC-WRITE", id, 1, 0, 3, "GET", "bad:key"],
    ];
    for (const [error, ...words] of requests) {
      expect(errorOf(await connection.send("RINGLET", ...words))).toMatch(error);
    }
    const queued = await connection.pipeline([["MULTI"], device.writeCommand(1), ["DISCARD"]]);
    expect(errorOf(queued[1]!)).toMatch(/inside a transaction/);
    await connection.send("HELLO", 2);
    expect(errorOf(await device.write(1))).toMatch(/^NOPROTO/);
    await connection.send("HELLO", 3);
    expect(await device.write(1)).toEqual([]);
  });
});

it("refuses a ring database with the reason, next to a strict database that works", async () => {
  const nodes = await startNodes(2, { strict: "1" });
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  const device = new Device("key:");
  expect(await device.connect(nodes[0]!.address)).toMatch(/^NOSYNC database 0 is a ring database/);
  expect(errorOf(await device.write(1))).toMatch(/^NOSYNC/);
  await device.connection.send("SELECT", 1);
  await until(async () => (await device.sync()) === undefined);
  expect(await device.write(1, ["INCR", "key:n"])).toEqual([1]);
});
