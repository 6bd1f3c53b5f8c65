// Tests hash field expiry on standalone nodes.
import { describe, expect, it, test } from "vitest";
import { frameHead } from "../../../src/link/frame.ts";
import { redisValues } from "../../../src/rdb/redis-values.ts";
import { ANY_LINK, LATEST_STAMP } from "../../../src/store/kernel/kernel-ring.ts";
import { applyFrame } from "../../../src/store/replication/apply.ts";
import { TablePages } from "../../../src/store/replication/table-pages.ts";
import { breadth } from "../../breadth.ts";
import { Harness } from "../store/harness.ts";
import { RandomSource } from "../store/random-source.ts";
import { START_MS } from "../store/store-under-test.ts";

const alone = () => new Harness({ types: true });

/** Gives another store all that one has. */
function copyTable(from: Harness, to: Harness, isForDisk: boolean): void {
  const pages = new TablePages(from.store, 1 << 20);
  const memberRequests = { since: 0n, until: LATEST_STAMP, link: ANY_LINK, pageBytes: 1 << 20 };
  for (const part of pages.read({ database: 0, cursor: 0 }, { ...memberRequests, isForDisk })
    .parts) {
    for (let at = 0; at < part.length;) {
      const { length } = frameHead(part, at);
      applyFrame(to.store, part.slice(at, at + length));
      at += length;
    }
  }
  pages.release();
}

describe.each([
  ["short", 8],
  ["long", 3000],
])("a %s hash", (_, most) => {
  test.each(breadth([1], [1, 2]))("matches a Map model with expiring entries, seed %i", (seed) => {
    const random = new RandomSource(seed);
    const harness = alone();
    const { store } = harness;
    const model = new Map<string, { value: string; expiry: number }>();
    let now = START_MS;
    const content = () => [...model].map(([field, { value }]) => [field, value]).sort();
    const told = (one: Harness) => {
      const all = one.run("hgetall", "h") as string[];
      return Array.from({ length: all.length / 2 }, (_, at) =>
        all.slice(at * 2, at * 2 + 2),
      ).sort();
    };
    const expiries = (one: Harness) =>
      [...model.keys()].map((field) => one.run("hpexpiretime", "h", "fields", 1, field));
    for (let i = 0; i < breadth(1700, 4000); i++) {
      const isLong = random.chance(0.02);
      const field = `${isLong ? "long".repeat(random.pick([30, 200])) : "f"}${random.below(most)}`;
      const held = model.get(field);
      const expiry = now + 1 + random.below(2000);
      switch (random.below(12)) {
        case 0:
          expect(harness.run("hdel", "h", field)).toBe(model.delete(field) ? 1 : 0);
          break;
        case 1:
          expect(harness.run("hpersist", "h", "fields", 1, field)).toEqual([
            held === undefined ? -2 : held.expiry === 0 ? -1 : 1,
          ]);
          if (held !== undefined) held.expiry = 0;
          break;
        case 2:
        case 3:
        case 4:
          expect(harness.run("hpexpireat", "h", expiry, "fields", 1, field)).toEqual([
            held === undefined ? -2 : 1,
          ]);
          if (held !== undefined) held.expiry = expiry;
          break;
        case 5: {
          const value = "v".repeat(random.pick([1, 3, 600]));
          const keeps = random.chance(0.5);
          const option = keeps ? ["keepttl"] : ["pxat", expiry];
          expect(harness.run("hsetex", "h", ...option, "fields", 1, field, value)).toBe(1);
          model.set(field, { value, expiry: keeps ? (held?.expiry ?? 0) : expiry });
          break;
        }
        case 6:
          if (held !== undefined && !/^\d+$/.test(held.value)) break;
          harness.run("hincrby", "h", field, 7);
          model.set(field, {
            value: String(Number(held?.value ?? 0) + 7),
            expiry: held?.expiry ?? 0,
          });
          break;
        case 7:
          expect(harness.run("hgetdel", "h", "fields", 1, field)).toEqual([held?.value ?? null]);
          model.delete(field);
          break;
        default: {
          const value = String(random.below(random.pick([10, 1e9])));
          expect(harness.run("hset", "h", field, value)).toBe(held === undefined ? 1 : 0);
          model.set(field, { value, expiry: 0 });
        }
      }
      if (random.chance(0.05)) {
        now += random.below(200);
        store.setNow(now);
        if (random.chance(0.3)) store.tick();
        for (const [name, { expiry }] of model)
          if (expiry !== 0 && expiry <= now) model.delete(name);
      }
      expect(harness.run("hlen", "h")).toBe(model.size);
      expect(harness.run("exists", "h")).toBe(model.size === 0 ? 0 : 1);
      if (i % 800 !== 0 || model.size === 0) continue;
      expect(told(harness)).toEqual(content());
      const before = expiries(harness);
      expect(before).toEqual([...model.values()].map(({ expiry }) => [expiry || -1]));
      for (const isForDisk of [true, false]) {
        const other = alone();
        other.store.setNow(now);
        copyTable(harness, other, isForDisk);
        expect(told(other)).toEqual(content());
        expect(expiries(other)).toEqual(before);
      }
      harness.run("copy", "h", "i", "replace");
      harness.run("rename", "i", "h");
      expect(told(harness)).toEqual(content());
      expect(expiries(harness)).toEqual(before);
    }
    for (const field of model.keys()) harness.run("hpexpire", "h", 5, "fields", 1, field);
    store.setNow(now + 10);
    store.tick();
    expect(harness.database.size).toBe(0);
    while (store.free());
    expect(harness.database.withFieldsSize).toBe(0);
    expect(store.counter("usedBytes")).toBe(0);
  });
});

it("an incremental COPY of a large hash preserves field expiries", () => {
  const harness = alone();
  const fields = Array.from({ length: 12_000 }, (_, at) => `f${at}`);
  harness.run("hset", "h", ...fields.flatMap((field) => [field, "v"]));
  harness.run("hpexpire", "h", 5000, "fields", 6000, ...fields.slice(0, 6000));
  harness.run("hpexpire", "h", 9000, "fields", 1, "f7000");
  const copying = harness.begin("copy", "h", "other");
  while (!copying.step());
  expect(copying.reply()).toBe(1);
  harness.store.setNow(START_MS + 6000);
  expect([harness.run("hlen", "h"), harness.run("hlen", "other")]).toEqual([6000, 6000]);
  expect(harness.run("hpttl", "other", "fields", 2, "f7000", "f7001")).toEqual([3000, -1]);
});

it("an incremental COPY omits fields that expire while it runs", () => {
  const harness = alone();
  const fields = Array.from({ length: 20_000 }, (_, at) => `f${at}`);
  harness.run("hset", "h", ...fields.flatMap((field) => [field, "v"]));
  harness.run("hpexpire", "h", 50, "fields", 5, ...fields.slice(0, 5));
  harness.run("hpexpire", "h", 9000, "fields", 1, "f7000");
  const copying = harness.begin("copy", "h", "other");
  copying.step();
  harness.store.setNow(START_MS + 60);
  while (!copying.step());
  expect(harness.run("hlen", "other")).toBe(19_995);
  expect((harness.run("hkeys", "other") as string[]).length).toBe(19_995);
});

it("DUMP and RESTORE preserve field expiries in Valkey's format", () => {
  const harness = alone();
  harness.store.valueFormat = redisValues;
  // DUMP h of Valkey 9.1, where a is 1 and goes at 1893456000000, and bb is 22.
  const payload = Buffer.from(
    "16020161c00100b4c5dab8010000026262c016ffffffffffffffff5000e87fe5bf7ac18a4c",
    "hex",
  );
  expect(harness.run("restore", "h", 0, payload)).toBe("OK");
  const back = harness.run("dump", "h") as string;
  expect(harness.run("restore", "i", 0, Buffer.from(back, "latin1"))).toBe("OK");
  for (const key of ["h", "i"]) {
    expect(harness.run("hmget", key, "a", "bb")).toEqual(["1", "22"]);
    expect(harness.run("hpexpiretime", key, "fields", 2, "a", "bb")).toEqual([1893456000000, -1]);
  }
  const ring = new Harness({ tombstones: true });
  ring.store.valueFormat = redisValues;
  expect(ring.raw("restore", "h", 0, payload)).toMatch(
    /^-ERR a ring has no hash fields that expire until/,
  );
});

it("a key whose last field has expired does not exist", () => {
  const harness = alone();
  harness.run("hset", "h", "a", 1, "b", 2);
  expect(harness.run("hexpire", "h", 10, "fields", 2, "a", "none")).toEqual([1, -2]);
  expect(harness.database.withFieldsSize).toBe(1);
  expect(harness.run("object", "encoding", "h")).toBe("hashtable");
  harness.run("expire", "h", 100);
  harness.store.setNow(START_MS + 10_000);
  expect(harness.run("hgetall", "h")).toEqual(["b", "2"]);
  expect(harness.run("ttl", "h")).toBe(90);
  expect(harness.database.withFieldsSize).toBe(0);
  expect(harness.run("hpexpire", "h", 0, "fields", 1, "b")).toEqual([2]);
  expect(harness.run("type", "h")).toBe("none");
});

it("volatile-ttl does not evict a hash that has expiring fields but no key expiry", () => {
  const harness = new Harness({
    types: true,
    maxMemoryBytes: 200_000,
    maxMemoryPolicy: "volatile-ttl",
  });
  harness.run("hset", "h", "a", 1);
  harness.run("hexpire", "h", 10, "fields", 1, "a");
  for (let i = 0; i < 100; i++) harness.run("set", `k${i}`, "v".repeat(4000), "ex", 100);
  expect(harness.run("hget", "h", "a")).toBe("1");
});

it("a ring refuses HEXPIRE with an explanation until it has switched to all types", () => {
  const ring = new Harness({ tombstones: true });
  expect(ring.raw("hexpire", "h", 10, "fields", 1, "a")).toMatch(
    /^-ERR a ring has no hash fields that expire until it has switched.*nothing was changed/,
  );
});

it("deleting the last expiring field of a hash does not remove other keys", () => {
  const harness = new Harness({ types: true });
  const names = Array.from({ length: 6000 }, (_, i) => `other:${i}`);
  harness.run("MSET", ...names.flatMap((name) => [name, name]));
  for (let i = 0; i < 500; i++) {
    harness.run("HSETEX", `hash:${i}`, "EX", 100, "FIELDS", 1, "field", "value");
    expect(harness.run("HDEL", `hash:${i}`, "field")).toBe(1);
  }
  expect(harness.run("DBSIZE")).toBe(names.length);
  expect(harness.run("MGET", ...names)).toEqual(names);
});
