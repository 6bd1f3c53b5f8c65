// Tests DUMPPART, and the reader that turns its parts into a key of an RDB file.
import { createHash } from "node:crypto";
import { describe, expect, it } from "vitest";
import { KeyTally } from "../../../src/backup/rdb/key-tally.ts";
import { MemoryFile } from "../../../src/backup/rdb/memory-file.ts";
import { PartReader } from "../../../src/backup/rdb/part-reader.ts";
import { PartWriter } from "../../../src/backup/rdb/part-writer.ts";
import { RdbWriter } from "../../../src/backup/rdb/rdb-writer.ts";
import { latin1 } from "../../../src/base/latin1.ts";
import type { RespValue } from "../../../src/codec/resp-value.ts";
import { digestNow } from "../../../src/digest/stored-digest.ts";
import { Crc64 } from "../../../src/rdb/crc64.ts";
import { withBatches } from "../../../src/rdb/dump-batches.ts";
import { sealPayload } from "../../../src/rdb/payload.ts";
import { RdbOutput } from "../../../src/rdb/rdb-output.ts";
import { redisValues } from "../../../src/rdb/redis-values.ts";
import { MAX_FROZEN_VALUES } from "../../../src/rdb/value-parts.ts";
import { loadRdbModule } from "../../../src/runtime/node/wasm/rdb.ts";
import { type Argument, bytesOf, Harness, type HarnessOptions } from "../store/harness.ts";

type Part = [cursor: string, index: number, bytes: string, first: unknown[], last: unknown[]];

const LATER = 4_000_000_000_000;
const noise = (seed: number | string, outputLength: number) =>
  createHash("shake128", { outputLength }).update(String(seed)).digest();
const times = <T>(count: number, make: (at: number) => T) =>
  Array.from({ length: count }, (_, at) => make(at));
const nameOf = (at: number) => `a name that is longer than the root of its hash ${at}`;

class Node extends Harness {
  readonly timers = new Set<() => void>();
  lastMark: unknown[] = [];

  constructor(options: HarnessOptions = {}) {
    super(options);
    this.store.useRingFormat();
    let clock = 0;
    this.store.valueFormat = withBatches(redisValues, loadRdbModule, {
      // Every part ends after a few steps.
      monotonic: () => clock++,
      randomBytes: (length) => new Uint8Array(length).fill(255),
      after: (_, task) => {
        this.timers.add(task);
        return { cancel: () => this.timers.delete(task) } as never;
      },
    });
  }

  part(cursor = "0", index = 0, key = "key"): Part {
    const reply = this.run("dumppart", key, cursor, index);
    if (!Array.isArray(reply)) throw new Error(this.raw("dumppart", key, cursor, index));
    this.lastMark = (reply as Part)[4];
    return reply as Part;
  }

  /** Returns the payload of DUMP that begins with `first`. */
  finish(first: Part): Uint8Array {
    const output = new RdbOutput().raw(bytesOf(first[2]));
    for (let part = first; part[0] !== "0"; output.raw(bytesOf(part[2]))) {
      part = this.part(part[0], part[1] + 1);
    }
    return sealPayload(output, first[3][1] as number);
  }

  get usedBytes(): number {
    while (this.store.free());
    return this.store.counter("usedBytes");
  }

  pushNoise(count: number, bytes: number): this {
    for (let at = 0; at < count; at++) this.run("rpush", "key", noise(at, bytes));
    return this;
  }
}

interface Sample {
  readonly create: readonly Argument[][];
  readonly change: readonly Argument[][];
  readonly read: (key: string) => Argument[][];
}

const SAMPLES: Record<string, Sample> = {
  "hash with expiring fields": {
    create: [
      ["hset", "key", ...times(1500, (at) => [nameOf(at), at]).flat()],
      ["hpexpireat", "key", LATER, "fields", 700, ...times(700, nameOf)],
    ],
    change: [["hpersist", "key", "fields", 700, ...times(700, nameOf)]],
    read: (key) => [
      ["hmget", key, ...times(1500, nameOf)],
      ["hpexpiretime", key, "fields", 1500, ...times(1500, nameOf)],
    ],
  },
  "hash of two long values": {
    create: [["hset", "key", "a", noise(1, 400_000), "b", "x".repeat(400_000)]],
    change: [["hset", "key", "b", "short"]],
    read: (key) => [["hmget", key, "a", "b"]],
  },
  list: {
    create: [["rpush", "key", ...times(2000, String), noise(1, 300_000), ...times(300, nameOf)]],
    change: [["ltrim", "key", 1000, 1500]],
    read: (key) => [["lrange", key, 0, -1]],
  },
  set: {
    create: [["sadd", "key", ...times(3000, nameOf)]],
    change: [["del", "key"]],
    read: (key) => [["sort", key, "alpha"]],
  },
  "sorted set": {
    create: [["zadd", "key", ...times(3000, (at) => [at / 7, nameOf(at)]).flat()]],
    change: [["zunionstore", "key", 1, "key", "weights", -1]],
    read: (key) => [["zrange", key, 0, -1, "withscores"]],
  },
  "stream with a group": {
    create: [
      ...times(1500, (at) => ["xadd", "key", `${at + 1}-1`, "n", at]),
      ["xgroup", "create", "key", "group", 0],
      ["xreadgroup", "group", "group", "reader", "count", 900, "streams", "key", ">"],
      ["xtrim", "key", "maxlen", 1400],
    ],
    change: [
      ["xgroup", "destroy", "key", "group"],
      ["xadd", "key", "maxlen", 5, "9999-1", "n", 1],
    ],
    read: (key) => [
      ["xrange", key, "-", "+"],
      ["xpending", key, "group", "-", "+", 2000],
    ],
  },
  "stream of one long entry": {
    create: [
      ["xadd", "key", "1-1", "n", noise(1, 400_000)],
      ["xgroup", "create", "key", "group", 0],
    ],
    change: [["del", "key"]],
    read: (key) => [
      ["xrange", key, "-", "+"],
      ["xinfo", "groups", key],
    ],
  },
  "Bloom filter": {
    create: [["bf.insert", "key", "capacity", 1_000_000, "items", ...times(200, nameOf)]],
    change: [["bf.madd", "key", ...times(200, String)]],
    read: (key) => [
      ["bf.card", key],
      ["bf.scandump", key, 1],
    ],
  },
  "JSON document": {
    create: [["json.set", "key", "$", JSON.stringify([noise(1, 200_000).toString("hex"), 1])]],
    change: [["json.numincrby", "key", "$[1]", 1]],
    read: (key) => [["json.get", key]],
  },
  string: {
    create: [["setrange", "key", 300_000, noise(1, 300_000)]],
    change: [["setrange", "key", 599_000, "changed"]],
    read: (key) => [["get", key]],
  },
};

describe.each([
  ["a standalone node", true],
  ["a ring member", false],
])("DUMPPART on %s", (_, types) => {
  it.each(Object.entries(SAMPLES))("returns a %s as of its first part", (_, sample) => {
    const node = new Node({ types });
    expect(node.chunk(sample.create)).not.toMatch(/^-[A-Z]+ /m);
    const before = node.chunk(sample.read("key"));
    const { digest } = digestNow(node.store, 0, bytesOf("key"))!;
    const first = node.part();
    expect(first[0]).not.toBe("0");
    node.chunk(sample.change);
    expect(node.chunk(sample.read("key")) === before).toBe(false);
    expect(node.raw("restore", "copy", 0, node.finish(first))).toBe("+OK\r\n");
    expect(node.chunk(sample.read("copy")) === before).toBe(true);
    expect(node.lastMark[2]).toBe(String(digest));
  });
});

describe("a frozen value", () => {
  it("repeats its latest part, and refuses other parts and keys", () => {
    const node = new Node().pushNoise(300, 2000);
    const [cursor] = node.part();
    expect(node.part(cursor, 1)).toEqual(node.part(cursor, 1));
    expect(() => node.part(cursor, 3)).toThrow("must be read in order");
    expect(() => node.part(cursor, 2, "other")).toThrow("-LOST");
    expect(node.run("dumppart", "missing", 0, 0)).toBeNull();
  });

  it("is released if its reader is silent, or too many values are frozen", () => {
    const node = new Node().pushNoise(300, 2000);
    const cursors = times(MAX_FROZEN_VALUES + 1, () => node.part()[0]);
    expect(() => node.part(cursors[0], 1)).toThrow("-LOST");
    node.run("del", "key");
    expect(node.usedBytes).toBeGreaterThan(600_000);
    for (const timer of [...node.timers]) timer();
    expect(node.usedBytes).toBeLessThan(100_000);
    expect(() => node.part(cursors[1], 1)).toThrow("-LOST");
  });

  it("outlasts more changes than other reads do", () => {
    const node = new Node();
    const megabyte = new Uint8Array(1024 * 1024).fill(97);
    node.run("rpush", "key", ...times(1000, String));
    for (let at = 0; at < 70; at++) node.run("rpush", "key", megabyte);
    const [cursor] = node.part();
    for (let at = 1; at <= 70; at++) node.run("lset", "key", -at, "short");
    expect(node.part(cursor, 1)[1]).toBe(1);
  });

  it("gives way to writes at the memory limit, and is then serialized at once", () => {
    const node = new Node({ maxMemoryBytes: 3_000_000 }).pushNoise(1000, 2000);
    const rewrite = (seed: string) =>
      expect(
        node.chunk(times(1000, (at) => ["lset", "key", at, noise(seed + at, 2000)])),
      ).not.toContain("OOM");
    const [cursor] = node.part();
    rewrite("a");
    expect(() => node.part(cursor, 1)).toThrow("-LOST");
    const [before, first] = [node.run("dump", "key"), node.part()];
    rewrite("b");
    expect(latin1(node.finish(first)) === before).toBe(true);
  });
});

function respOf(value: unknown): RespValue {
  if (Array.isArray(value)) return { type: "array", items: value.map(respOf) };
  if (typeof value === "string") return { type: "bulk", bytes: bytesOf(value) };
  return (value === null ? { type: "null" } : { type: "integer", value }) as RespValue;
}

/** Exports "key" and returns the file. `reply` can replace the reply to the nth request. */
async function exportOf(
  node: Node,
  reply: (nth: number, ask: () => Part) => Part = (_, ask) => ask(),
) {
  let requests = 0;
  const allowing = async (_: RegExp, ...[, , cursor, index]: [string, string, string, number]) => {
    try {
      return respOf(reply(++requests, () => node.part(cursor, index)));
    } catch (error) {
      if (cursor === "0") return respOf(null);
      return { type: "error", bytes: bytesOf((error as Error).message.slice(1)) };
    }
  };
  const file = new MemoryFile("dump.rdb");
  const writer = new RdbWriter(file, loadRdbModule());
  const parts = new PartWriter(writer, undefined);
  for await (const some of new PartReader({ allowing } as never, undefined).read([
    bytesOf("key"),
  ])) {
    for (const part of some) parts.add(0, part, new KeyTally());
  }
  writer.finish();
  const bytes = file.read(0, file.size);
  const checksum = new DataView(bytes.buffer).getBigUint64(file.size - 8, true);
  expect(new Crc64().add(bytes, 0, file.size - 8).value).toBe(checksum);
  return latin1(bytes);
}

describe("an export", () => {
  const losing = (node: Node, at: number, ...change: Argument[]) =>
    exportOf(node, (nth, ask) => {
      if (nth === at) {
        for (const timer of [...node.timers]) timer();
        node.run(...change);
      }
      return ask();
    });

  it("starts a lost value again, and keeps none of its earlier parts", async () => {
    const node = new Node().pushNoise(600, 2000);
    const file = await losing(node, 4, "lpop", "key", 400);
    expect(file).toContain((node.run("dump", "key") as string).slice(1, -10));
    expect(file.length).toBeLessThan(410_000);
  });

  it("leaves out a lost value that has been deleted", async () => {
    expect(await losing(new Node().pushNoise(600, 2000), 4, "del", "key")).not.toContain("key");
  });

  it.each<[string, (part: Part) => Part]>([
    ["an earlier part is repeated", (part) => part.with(1, part[1] - 1) as Part],
    ["bytes are missing", (part) => part.with(2, part[2].slice(1)) as Part],
    ["the last mark is missing", (part) => part.with(0, "0") as Part],
  ])("fails and names the key if %s", async (_, damage) => {
    const node = new Node().pushNoise(600, 2000);
    await expect(exportOf(node, (nth, ask) => (nth === 2 ? damage(ask()) : ask()))).rejects.toThrow(
      'a part of the large key "key" is missing',
    );
  });

  it.each([
    ["list", ["rpush", "key", ...times(600, (at) => noise(at, 2000))]],
    ["filter", ["bf.insert", "key", "capacity", 500_000, "items", ...times(900, String)]],
  ])("fails if the first, a middle or the last part of a %s is missing", async (_, fill) => {
    const node = new Node();
    node.run(...fill);
    const parts = [node.part()];
    for (let last = parts[0]!; last[0] !== "0"; parts.push(last))
      last = node.part(last[0], last[1] + 1);
    expect(parts.length).toBeGreaterThan(2);
    await exportOf(node, (nth) => parts[nth - 1]!);
    const endsEarly = [...parts.slice(0, -2), parts.at(-2)!.with(0, "0") as Part];
    for (const rest of [parts.slice(1), parts.toSpliced(1, 1), endsEarly])
      await expect(exportOf(node, (nth) => rest[nth - 1]!)).rejects.toThrow("is missing");
  });
});
