// Tests that a member that starts with a wrong clock destroys no live data, on complete nodes in a
// simulated network.
import { describe, expect, it } from "vitest";
import { places } from "../../../../src/sim/places.ts";
import { twoInEachRack } from "../../../../src/sim/plan.ts";
import { type RuleClient, RuleRing, TWO_RACKS_OF_TWO } from "../../ring/rules/ring-under-rule.ts";

const HOUR_MS = 3_600_000;

/** Each row has the writes that create a key with a time to live, a read, and a later write. */
const KEYS = [
  ["SET string v PX ttl", "GET string", "SET string w NX"],
  ["SET text v; PEXPIRE text ttl", "GET text", "APPEND text w"],
  ["INCRBY count 5; PEXPIRE count ttl", "GET count", "INCR count"],
  ["PFADD sketch a b; PEXPIRE sketch ttl", "PFCOUNT sketch", "PFADD sketch a"],
  ["HSET hash a 1; PEXPIRE hash ttl", "HGETALL hash", "HINCRBY hash a 2"],
  ["RPUSH list a b; PEXPIRE list ttl", "LRANGE list 0 -1", "RPUSH list c"],
  ["SADD set a; PEXPIRE set ttl", "SCARD set", "SADD set a b"],
  ["SADD retyped a; PEXPIRE retyped ttl", "TYPE retyped", "INCR retyped"],
  ["SADD deleted a; PEXPIRE deleted ttl", "EXISTS deleted", "DEL deleted"],
  ["ZADD zset 1 a; PEXPIRE zset ttl", "ZSCORE zset a", "ZINCRBY zset 2 a"],
  ["XADD stream 5-1 a b; PEXPIRE stream ttl", "XLEN stream", "XADD stream 1-1 c d"],
  ["JSON.SET json $ [1]; PEXPIRE json ttl", "JSON.GET json", "JSON.SET json $ 2 NX"],
  ["HSETEX plain PX ttl FIELDS 1 a 1", "HGET plain a", "HSETNX plain a 2"],
  ["HSET field a x b y; HPEXPIRE field ttl FIELDS 1 a", "HMGET field a b", "HDEL field a"],
  ["HINCRBY tally a 5; HPEXPIRE tally ttl FIELDS 1 a", "HGET tally a", "HINCRBY tally a 1"],
] as const;

async function run(client: RuleClient, commands: readonly string[]) {
  const replies: Record<string, unknown> = {};
  for (const command of commands) replies[command] = await client.ask(...command.split(" "));
  return replies;
}

async function read(ring: RuleRing, index: number) {
  const reads = KEYS.map(([, command]) => command);
  return run(await ring.client(index), reads);
}

/** Creates all keys, and returns the replies to their reads. */
async function fill(ring: RuleRing, ttlMs: number) {
  const writes = KEYS.flatMap(([commands]) => commands.replace("ttl", `${ttlMs}`).split("; "));
  const replies = await run(await ring.client(0), writes);
  expect(Object.values(replies).filter((reply) => `${reply}`.startsWith("-"))).toEqual([]);
  await ring.world.advance(200);
  return read(ring, 0);
}

function restart(ring: RuleRing, indexes: readonly number[], aheadMs: number): void {
  for (const index of indexes) {
    ring.node(index).crash("process");
    ring.node(index).jumpClock(aheadMs);
    ring.node(index).start();
  }
}

const storeOf = (ring: RuleRing, index: number) => ring.node(index).served!.node.store;

describe("A member that starts with a fast clock", () => {
  it.each([
    ["one of three members", places({ dc1: 3 }), ["rack1"]],
    ["the two members of a machine", twoInEachRack(places({ dc1: 3 })), ["rack1"]],
    ["two of five members", places({ dc1: 5 }), ["rack1", "rack2"]],
  ])("keeps its keys and fields until their true expiry: %s", async (_, at, racks) => {
    const ring = await RuleRing.whole({ places: at, disks: true });
    const wrong = [...at.keys()].filter((index) => racks.includes(at[index]!.rack));
    const live = await fill(ring, 600_000);
    restart(ring, wrong, HOUR_MS);
    await ring.world.advance(1500);
    expect(await ring.ask(wrong[0]!, "GET", "string")).toMatch(/^-LOADING .* 3600 s ahead/);
    expect(ring.node(wrong[0]!).served!.clusterHealth!().summary).toContain("the clocks differ");
    // The second start loads what the first has stored.
    restart(ring, wrong, 0);
    await ring.world.advance(500);
    for (const index of wrong) ring.node(index).correctClock();
    await ring.isWhole();
    for (const index of at.keys()) expect(await read(ring, index)).toEqual(live);
    expect(await ring.askEach("GET", "string")).toEqual(at.map(() => "v"));
  });

  it("has the corrected time before it reads the first frame of a peer", async () => {
    const ring = await RuleRing.whole({ places: places({ dc1: 2 }) });
    restart(ring, [0], HOUR_MS);
    await ring.world.advance(500);
    ring.node(0).correctClock();
    await ring.reaches(0, 1);
    expect(storeOf(ring, 0).now - storeOf(ring, 1).now).toBeLessThan(1000);
  });

  it("does not take stamps from the future as a sign that time has passed", async () => {
    const ring = await RuleRing.whole({ places: places({ dc1: 1, dc2: 1 }), disks: true });
    const live = await fill(ring, 600_000);
    restart(ring, [1], HOUR_MS);
    await ring.world.advance(1500);
    expect(await ring.ask(1, "SET", "new", "v")).toBe("OK");
    restart(ring, [1], 0);
    await ring.world.advance(500);
    ring.node(1).correctClock();
    await ring.isWhole();
    expect(await read(ring, 1)).toEqual(live);
  });

  it("follows the earlier clock if it is seconds ahead and the third member is down", async () => {
    const ring = await RuleRing.whole({ disks: true });
    const live = await fill(ring, 7000);
    ring.node(2).crash("process");
    restart(ring, [0], 8000);
    await ring.reaches(0, 1);
    await ring.world.advance(1200);
    for (const index of [0, 1]) expect(await read(ring, index)).toEqual(live);
  });

  it("only hides expired keys while it serves its datacenter alone", async () => {
    const ring = await RuleRing.whole({ places: places({ dc1: 1, dc2: 1 }), disks: true });
    const live = await fill(ring, 600_000);
    restart(ring, [1], HOUR_MS);
    await ring.world.advance(1500);
    const hidden = await read(ring, 1);
    for (const command in live) expect(hidden[command], command).not.toEqual(live[command]);
    expect(await ring.ask(1, "RANDOMKEY")).toBe("field");
    ring.node(1).correctClock();
    await ring.isWhole();
    expect(await ring.ask(1, "GET", "string")).toBe("v");
    // The reads have removed the fields, and repair brings them back.
    for (const index of [0, 1]) await ring.ask(index, "RINGLET", "REPAIR");
    await ring.world.advance(1000);
    for (const index of [0, 1]) expect(await read(ring, index)).toEqual(live);
  });

  it("is not confirmed by a member of its own rack", async () => {
    const at = TWO_RACKS_OF_TWO.map((place) => ({ ...place, datacenter: `of-${place.rack}` }));
    const ring = await RuleRing.whole({ places: at, disks: true });
    const live = await fill(ring, 600_000);
    restart(ring, [0, 1], HOUR_MS);
    await ring.world.advance(2000);
    expect(await ring.ask(0, "GET", "string")).toBeNull();
    for (const index of [0, 1]) ring.node(index).correctClock();
    await ring.isWhole();
    expect(await read(ring, 0)).toEqual(live);
  });
});

describe("A member that starts with a right clock", () => {
  it("treats hidden keys as missing, and frees its own writes, while it is cut off", async () => {
    const ring = await RuleRing.whole({ places: places({ dc1: 1, dc2: 1 }), disks: true });
    await fill(ring, 1000);
    const rejoin = ring.isolate(1);
    restart(ring, [1], 0);
    await ring.world.advance(2500);
    await ring.ask(1, "SET", "new", "v", "PX", "10");
    await ring.world.advance(300);
    expect(storeOf(ring, 1).counter("expired")).toBe(1);
    const commands = KEYS.flatMap(([, get, write]) => [write, get, `TTL ${get.split(" ")[1]}`]);
    const expected = await run(await ring.client(0), commands);
    expect(await run(await ring.client(1), commands)).toEqual(expected);
    // A write to a hidden collection does not delete what the other side has added since the expiry.
    rejoin();
    await ring.isWhole();
    await ring.world.advance(1500);
    expect(await ring.askEach("LLEN", "list")).toEqual([2, 2]);
  });

  it("frees expired keys in a partition, once its clock has been confirmed", async () => {
    const ring = await RuleRing.whole({ disks: true });
    await fill(ring, 4000);
    restart(ring, [2], 0);
    await ring.isWhole();
    ring.isolate(2);
    expect(storeOf(ring, 2).databases[0]!.size).toBe(KEYS.length);
    await ring.until(() => storeOf(ring, 2).databases[0]!.size === 1);
  });

  it("frees expired keys without a confirmation if it is their sole replica", async () => {
    const ring = await RuleRing.whole({ places: TWO_RACKS_OF_TWO.slice(0, 2), disks: true });
    await fill(ring, 1000);
    restart(ring, [0, 1], 0);
    await ring.isWhole();
    const sizeOf = (index: number) => storeOf(ring, index).databases[0]!.size;
    await ring.until(() => sizeOf(0) + sizeOf(1) === 1);
  });

  it("does not follow a slow clock that its peer has already corrected", async () => {
    const ring = RuleRing.begin({ disks: true });
    ring.node(1).jumpClock(-5000);
    await ring.isWhole();
    await ring.world.advance(1000);
    ring.node(2).crash("process");
    restart(ring, [0], 0);
    await ring.reaches(0, 1);
    await ring.world.advance(1200);
    expect(await ring.ask(0, "SET", "k", "v", "PX", "2000")).toBe("OK");
    expect(await (await ring.client(1, "DC_ONE")).ask("GET", "k")).toBe("v");
  });

  it("needs no memory for the values that had expired before it stopped", async () => {
    const ring = await RuleRing.whole({ places: places({ dc1: 2 }), disks: true });
    const value = "x".repeat(100_000);
    const usedBytes = () => storeOf(ring, 1).counter("usedBytes");
    await ring.ask(0, "SET", "small", "v");
    const before = usedBytes();
    await run(await ring.client(0), [`SET a ${value} PX 100`, `SET b ${value}`, "PEXPIRE b 100"]);
    await ring.world.advance(500);
    for (const index of [0, 1]) ring.node(index).crash("process");
    await ring.world.advance(60_000);
    ring.node(1).start();
    await ring.world.advance(100);
    expect(storeOf(ring, 1).databases[0]!.size).toBe(1);
    expect(usedBytes() - before).toBeLessThan(value.length / 2);
  });

  it("does not announce the expiry of keys that expired while it was down", async () => {
    const settings = { keyspaceEvents: "Ex", activeExpiry: false };
    const ring = await RuleRing.whole({
      places: places({ dc1: 1, dc2: 1 }),
      disks: true,
      settings,
    });
    await ring.ask(0, "SET", "earlier", "v", "PX", "200");
    ring.node(0).crash("process");
    await ring.world.advance(500);
    ring.node(0).start();
    await ring.isWhole();
    const listener = await ring.client(0);
    await listener.ask("SUBSCRIBE", "__keyevent@0__:expired");
    await ring.ask(0, "SET", "later", "v", "PX", "100");
    ring.node(0).served!.node.settings.set("activeExpiry", true);
    expect(await listener.reply(1)).toEqual(["message", "__keyevent@0__:expired", "later"]);
    await ring.world.advance(300);
    expect(listener.answered).toBe(2);
  });
});
