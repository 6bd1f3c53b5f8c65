/** Tests commands that read several sets or sorted sets, or scan one, on a standalone node. */
import { describe, expect, it } from "vitest";
import { latin1 } from "../../../src/base/latin1.ts";
import { frameHead } from "../../../src/link/frame.ts";
import { isChange, readChange } from "../../../src/store/changes/change.ts";
import { newDisk, PersistedStore } from "../store/disk/persisted.ts";
import { type Argument, Harness } from "../store/harness.ts";

const MANY = 4000;
const sorted = (reply: unknown) => [...(reply as string[])].sort();

/** Numbers from `first` on, some at a time. */
function add(harness: Harness, key: string, first: number, count: number, isSorted = false): void {
  const numbers = Array.from({ length: count }, (_, i) => first + i);
  harness.chunk(
    numbers.map((i) =>
      isSorted ? ["ZADD", key, i % 7, `member:${i}`] : ["SADD", key, `member:${i}`],
    ),
  );
}

describe.each([
  ["SINTER", "SINTERSTORE", false],
  ["SUNION", "SUNIONSTORE", false],
  ["SDIFF", "SDIFFSTORE", false],
  ["ZINTER", "ZINTERSTORE", true],
  ["ZUNION", "ZUNIONSTORE", true],
  ["ZDIFF", "ZDIFFSTORE", true],
] as const)("%s of large collections", (read, write, isSorted) => {
  const keys: Argument[] = isSorted ? [2, "a", "b"] : ["a", "b"];
  const filled = () => {
    const harness = new Harness({ types: true });
    add(harness, "a", 0, MANY, isSorted);
    add(harness, "b", MANY / 2, MANY, isSorted);
    return harness;
  };

  it("returns the result as of its start, despite concurrent writes", () => {
    const harness = filled();
    const before = sorted(harness.run(read, ...keys));
    const work = harness.begin(read, ...keys);
    for (let i = 0; !work.step(); i++) {
      harness.run(isSorted ? "ZREM" : "SREM", "a", `member:${i * 3}`, `member:${MANY - i}`);
      add(harness, "b", 3 * MANY + i, 1, isSorted);
    }
    expect(sorted(work.reply())).toEqual(before);
    expect(sorted(harness.run(read, ...keys))).not.toEqual(before);
  });

  it("stores a point-in-time result with the STORE variant, despite concurrent writes", () => {
    const harness = filled();
    const stored = () =>
      sorted(isSorted ? harness.run("ZRANGE", "to", 0, -1) : harness.run("SMEMBERS", "to"));
    for (const writes of [0, 1]) {
      const work = harness.begin(write, "to", ...keys);
      for (let i = 0; !work.step(); i++)
        if (i < writes) add(harness, "a", 9 * MANY + i, 1, isSorted);
      const wanted = sorted(harness.run(read, ...keys));
      expect(work.reply()).toBe(wanted.length);
      expect(stored()).toEqual(wanted);
    }
    // Where others write on and on, it is what there was after one of the writes, and nobody waits.
    const before = sorted(harness.run(read, ...keys));
    const work = harness.begin(write, "to", ...keys);
    const added: string[] = [];
    while (!work.step()) {
      added.push(`member:${20 * MANY + added.length}`);
      add(harness, "a", 20 * MANY + added.length - 1, 1, isSorted);
    }
    const [members, last] = [stored(), new Set(added)];
    expect(work.reply()).toBe(members.length);
    expect(members.filter((member) => !last.has(member))).toEqual(before);
    const found = members.filter((member) => last.has(member));
    expect(found).toEqual(added.slice(0, found.length).sort());
    expect(added.length).toBeGreaterThan(20);
    harness.run("DEL", "a", "b", "to");
    while (harness.store.free());
    expect(harness.store.counter("usedBytes")).toBe(0);
  });
});

describe("a command that stores a collection", () => {
  const stores: Argument[][] = [
    ["SUNIONSTORE", "to", "a", "b"],
    ["ZUNIONSTORE", "to", 2, "a", "b"],
    ["ZRANGESTORE", "to", "sorted", 0, -1],
  ];

  it.each(stores)("emits a single change event: %s", async (...command) => {
    const disk = newDisk();
    const kept = new PersistedStore({ disk, types: true });
    await kept.begin();
    const told: string[] = [];
    kept.harness.store.changes.follow({
      later: (task) => kept.runtime.endOfTurn(task),
      missed: () => told.push("missed"),
      changed: (frames) => {
        for (let at = 0; at < frames.length;) {
          const frame = frames.subarray(at, at + frameHead(frames, at).length);
          at += frame.length;
          const change = isChange(frame) ? readChange(frame) : undefined;
          if (change !== undefined && "key" in change)
            told.push(`${change.kind} ${latin1(change.key)}`);
        }
      },
    });
    const { harness, table } = kept;
    for (const count of [10, 2000]) {
      add(harness, "a", 0, count);
      add(harness, "b", 5, count);
      add(harness, "sorted", 0, count, true);
      for (const old of [
        ["SET", "to", "old"],
        ["RPUSH", "to", "old"],
        ["DEL", "to"],
      ]) {
        harness.run(...old);
        table.flush();
        told.length = 0;
        harness.run(...command);
        table.flush();
        expect(told).toEqual(["set to"]);
      }
    }
    harness.run("ZREMRANGEBYRANK", "sorted", 0, -1);
    harness.run("DEL", "a", "b");
    table.flush();
    told.length = 0;
    expect(harness.run(...command)).toBe(0);
    table.flush();
    expect(told).toEqual(["deleted to"]);
    const content = kept.content();
    kept.kill();
    expect(new PersistedStore({ disk, types: true }).content()).toBe(content);
  });

  it.each(stores)("leaves the destination unchanged if it runs out of memory: %s", (...command) => {
    const harness = new Harness({ types: true });
    add(harness, "a", 0, 1000);
    add(harness, "b", 1000, 1000);
    add(harness, "sorted", 0, 2000, true);
    harness.run("SET", "to", "old");
    harness.store.setMaxMemory(harness.store.counter("usedBytes") + 20_000, "noeviction");
    expect(harness.run(...command)).toEqual({
      error: "OOM command not allowed when used memory > 'maxmemory'.",
    });
    expect(harness.run("GET", "to")).toBe("old");
  });
});

it("ZSCAN returns each member exactly once, even if scores change during the scan", () => {
  const harness = new Harness({ types: true });
  add(harness, "key", 0, 3000, true);
  for (const count of [10, 700, 5000]) {
    const told = new Map<string, number>();
    let cursor = "0";
    let calls = 0;
    do {
      const work = begin(harness, "ZSCAN", "key", cursor, "COUNT", count);
      const [next, items] = work as [string, string[]];
      for (let i = 0; i < items.length; i += 2) told.set(items[i]!, (told.get(items[i]!) ?? 0) + 1);
      cursor = next;
      calls++;
      for (let i = 0; i < 200; i++) harness.run("ZADD", "key", Math.sin(i), `member:${i * 13}`);
    } while (cursor !== "0");
    expect(told.size).toBe(3000);
    expect(new Set(told.values())).toEqual(new Set([1]));
    expect(calls).toBeLessThanOrEqual(64);
    expect(calls).toBeGreaterThanOrEqual(Math.min(64, Math.ceil(3000 / count)));
  }
});

function begin(harness: Harness, ...command: Argument[]): unknown {
  const work = harness.begin(...command);
  while (!work.step());
  return work.reply();
}

it("SRANDMEMBER and ZRANDMEMBER return distinct members unless the count is negative", () => {
  const harness = new Harness({ types: true });
  add(harness, "set", 0, 500);
  add(harness, "sorted", 0, 500, true);
  for (const [command, key] of [
    ["SRANDMEMBER", "set"],
    ["ZRANDMEMBER", "sorted"],
  ] as const) {
    const isMember = (member: unknown) => Number(/^member:(\d+)$/.exec(String(member))![1]) < 500;
    expect(isMember(harness.run(command, key))).toBe(true);
    for (const count of [1, 20, 400, 499, 900, -3, -900]) {
      const members = harness.run(command, key, count) as string[];
      expect(members.every(isMember)).toBe(true);
      expect(members.length).toBe(count < 0 ? -count : Math.min(500, count));
      if (count > 0) expect(new Set(members).size).toBe(members.length);
    }
  }
});

it("a ring refuses SINTER, ZUNION and LMPOP until it has switched to all types", () => {
  const harness = new Harness({ tombstones: true });
  for (const command of [
    ["SINTER", "a", "b"],
    ["ZUNION", 1, "a"],
    ["LMPOP", 1, "a", "LEFT"],
  ]) {
    expect(harness.run(...command)).toMatchObject({
      error: expect.stringMatching(
        /^ERR a ring has no .* until it has switched to ring format 8; nothing was changed/,
      ),
    });
  }
});

it("SWAPDB swaps the keys of two databases, also those with the same name", () => {
  const harness = new Harness({ types: true });
  const fill = (text: string) => {
    harness.run("SET", "both", text);
    harness.run("RPUSH", `only ${text}`, text);
  };
  fill("zero");
  harness.run("SELECT", 3);
  fill("three");
  harness.run("EXPIRE", "both", 1000);
  expect(harness.run("SWAPDB", 0, 3)).toBe("OK");
  expect(harness.run("GET", "both")).toBe("zero");
  expect(harness.run("TTL", "both")).toBe(-1);
  expect(harness.run("LRANGE", "only zero", 0, -1)).toEqual(["zero"]);
  harness.run("SELECT", 0);
  expect(harness.run("GET", "both")).toBe("three");
  expect(harness.run("TTL", "both")).toBe(1000);
  expect(sorted(harness.run("KEYS", "*"))).toEqual(["both", "only three"]);
  expect(harness.run("SWAPDB", 0, 16)).toEqual({ error: "ERR DB index is out of range" });
  expect(harness.run("SWAPDB", 44, "a")).toEqual({ error: "ERR invalid second DB index" });
  expect(new Harness({ tombstones: true }).run("SWAPDB", 0, 1)).toMatchObject({
    error: expect.stringContaining("nothing was changed"),
  });
});

it("SWAPDB moves all data, and the result survives later writes and a restart", async () => {
  const disk = newDisk();
  const kept = new PersistedStore({ disk, types: true });
  await kept.begin();
  const { harness, table } = kept;
  const names = (from: number) => Array.from({ length: 3000 }, (_, i) => `name:${from + i}`);
  const fill = (from: number) => {
    harness.run("MSET", ...names(from).flatMap((name) => [name, from]));
    harness.run("SADD", "set", ...names(from));
    harness.run("ZADD", "sorted", ...names(from).flatMap((name, i) => [i, name]));
    harness.run("HSET", `small ${from}`, "field", from);
    harness.run("SET", `long ${from}`, "x".repeat(100_000));
    harness.run("PSETEX", "expires", 5000 + from, from);
  };
  fill(0);
  harness.run("SELECT", 5);
  fill(2000);
  table.flush();
  for (const flushed of [true, false]) {
    harness.run("SWAPDB", 0, 5);
    if (flushed) table.flush();
    harness.run("SREM", "set", "name:2", "name:2999");
    harness.run("APPEND", "name:1000", "more");
    harness.run("SET", "new", "value");
  }
  harness.run("SWAPDB", 0, 5);
  expect(harness.run("DBSIZE")).toBe(3006);
  expect(harness.run("SISMEMBER", "set", "name:1000")).toBe(1);
  // Records move, and are found.
  for (let i = 0; i < 3000; i++) harness.run("SET", `name:${i}`, "y".repeat(i % 300));
  while (harness.store.free());
  harness.store.tick();
  expect(harness.run("STRLEN", "name:299")).toBe(299);
  table.flush();
  const before = kept.content();
  kept.kill();
  expect(new PersistedStore({ disk, types: true }).content()).toBe(before);
});

it("HSCAN NOVALUES and ZSCAN NOSCORES return only names", () => {
  const harness = new Harness({ types: true });
  harness.run("HSET", "hash", "field", "value");
  harness.run("ZADD", "sorted", 1, "member");
  expect(harness.run("HSCAN", "hash", 0, "NOVALUES", "COUNT", 5)).toEqual(["0", ["field"]]);
  expect(harness.run("ZSCAN", "sorted", 0, "MATCH", "m*", "NOSCORES")).toEqual(["0", ["member"]]);
  expect(harness.run("HSCAN", "hash", 0, "NOSCORES")).toEqual({ error: "ERR syntax error" });
});

it.each([
  ["SSCAN", "SADD", (i: number) => [String(i).padEnd(60, "x")], "listpack"],
  ["SSCAN", "SADD", (i: number) => [i], "intset"],
  ["HSCAN", "HSET", (i: number) => [String(i).padEnd(60, "x"), "v".repeat(60)], "listpack"],
])("%s returns a compact collection in one call", (scan, write, elementOf, encoding) => {
  const harness = new Harness({ types: true });
  const size = encoding === "intset" ? 500 : 120;
  const words = Array.from({ length: size }, (_, i): Argument[] => elementOf(i)).flat();
  harness.run(write, "key", ...words);
  expect(harness.run("OBJECT", "ENCODING", "key")).toBe(encoding);
  const [cursor, told] = harness.run(scan, "key", 0, "COUNT", 10) as [string, string[]];
  expect([cursor, sorted(told)]).toEqual(["0", sorted(words.map(String))]);
});
