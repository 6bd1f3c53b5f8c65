/** Compares the encoder in rdb.wasm with the host's encoder and reader, on generated values. */
import { describe, expect, it } from "vitest";
import { MemoryFile } from "../../../src/backup/rdb/memory-file.ts";
import { RdbWriter } from "../../../src/backup/rdb/rdb-writer.ts";
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { Crc64 } from "../../../src/rdb/crc64.ts";
import { withBatches } from "../../../src/rdb/dump-batches.ts";
import { sealPayload } from "../../../src/rdb/payload.ts";
import { RdbInput } from "../../../src/rdb/rdb-input.ts";
import { RdbOutput } from "../../../src/rdb/rdb-output.ts";
import { readFile } from "../../../src/rdb/read-file.ts";
import { readElements } from "../../../src/rdb/read-value.ts";
import { redisValues } from "../../../src/rdb/redis-values.ts";
import { ValueBatch } from "../../../src/rdb/value-batch.ts";
import { TYPE } from "../../../src/rdb/value-types.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { loadRdbModule } from "../../../src/runtime/node/wasm/rdb.ts";
import { Elements } from "../../../src/store/elements.ts";
import { breadth } from "../../breadth.ts";
import { Harness } from "../store/harness.ts";

const LATER = 4_000_000_000_000;
const NUMBERS = [0, 127, 128, 32767, 32768, 2 ** 31 - 1, 2 ** 31, 2 ** 31 + 1, 2 ** 32, 10 ** 11];
const EDGES = [
  ...NUMBERS.flatMap((number) => [`${number}`, `-${number}`, `0${number}`, `${number}:`]),
  ...["", "-", "+1", "-129", "-32769", "1/"],
];
const LENGTHS = [20, 21, 32, 33, 63, 64, 255, 256, 264, 300, 4095, 4096, 8200, 16383, 16384, 40000];

const below = (limit: number) => Math.floor(Math.random() * limit);
const oneOf = <Item>(items: readonly Item[]): Item => items[below(items.length)]!;

/** Returns bytes from an alphabet of random size, with repetitions at random distances. */
function textOfLength(length: number): string {
  const bytes = new Uint8Array(length);
  const [letters, repeats] = [oneOf([1, 4, 36, 256]), oneOf([0, 0.01, 0.3])];
  for (let at = 0; at < length;) {
    const distance = Math.min(at, oneOf([1, 7, 100, 8191, 8192, 8193]));
    if (at === 0 || Math.random() >= repeats) bytes[at++] = below(letters);
    else {
      const end = Math.min(length, at + oneOf([2, 3, 8, 9, 10, 263, 264, 265]));
      for (; at < end; at++) bytes[at] = bytes[at - distance]!;
    }
  }
  return Buffer.from(bytes).toString("latin1");
}

const short = () => (below(3) === 0 ? oneOf(EDGES) : textOfLength(below(150)));

interface Stored {
  readonly type: number;
  readonly expiry: number;
  /** The strings and scores of the value. Only those of a list are in their stored order. */
  readonly items: readonly string[];
}

/** Stores values of all types that the module encodes, and returns them by key. */
function fill(harness: Harness): Map<string, Stored> {
  const stored = new Map<string, Stored>();
  const put = (type: number, command: string, items: string[]) => {
    const key = stored.size === 0 ? "" : `${short()}#${stored.size}`;
    const expiry = below(2) * (LATER + below(1000));
    expect(harness.raw(command, key, ...items)).toMatch(/^[+:]/);
    if (expiry !== 0) harness.run("PEXPIREAT", key, expiry);
    stored.set(key, { type, expiry, items: type === TYPE.list ? items : items.toSorted() });
  };
  for (const text of EDGES) put(TYPE.string, "SET", [text]);
  for (let round = 0; round < breadth(3, 40); round++) {
    for (const length of LENGTHS) put(TYPE.string, "SET", [textOfLength(length)]);
    for (const size of [1, 5, 64, 200]) {
      const names = [...new Set(Array.from({ length: size }, short))];
      const pairs = names.flatMap((name) => [name, short()]);
      const scored = names.flatMap((name) => [String(below(1000) / 8 - 50), name]);
      const integers = new Set(names.map(() => String(below(100_000) - 500)));
      put(TYPE.list, "RPUSH", pairs);
      put(TYPE.set, "SADD", names);
      put(TYPE.set, "SADD", [...integers]);
      put(TYPE.hash, "HSET", pairs);
      put(TYPE.zset, "ZADD", scored);
    }
  }
  return stored;
}

/** Reads a file with the host's reader, and checks its checksum. */
function keysIn(file: MemoryFile): Map<string, Stored> {
  const found = new Map<string, Stored>();
  const input = file.input();
  for (const part of readFile(input)) {
    if (!("key" in part && "type" in part)) continue;
    const { type } = part;
    const items =
      type === TYPE.string
        ? [latin1(input.string())]
        : [...readElements(input, type)].flatMap(({ items, scores = [] }) => [
            ...items.map((item) => latin1(item)),
            ...scores.map(String),
          ]);
    const expiry = Number(part.expiry ?? 0);
    found.set(latin1(part.key), { type, expiry, items: type === TYPE.list ? items : items.sort() });
  }
  // The checksum of data that is followed by its checksum is 0.
  expect(new Crc64().add(file.read(0, file.size)).value).toBe(0n);
  return found;
}

function fileOf(write: (writer: RdbWriter) => void): MemoryFile {
  const file = new MemoryFile("test.rdb");
  const writer = new RdbWriter(file, loadRdbModule());
  write(writer);
  writer.finish();
  return file;
}

describe("a batch", () => {
  it("encodes keys that the host reads back", () => {
    const harness = new Harness();
    const stored = fill(harness);
    const batch = new ValueBatch(loadRdbModule());
    const file = fileOf((writer) => {
      writer.select(0);
      for (const key of stored.keys()) {
        if (batch.bytes === 0) batch.open(harness.store);
        expect(batch.add(harness.database, harness.find(key))).not.toBe(-1);
        if (!batch.isFull) continue;
        writer.parts(batch.takeKeys(0).bytes, 9);
        batch.close();
      }
      if (batch.bytes > 0) writer.parts(batch.takeKeys(0).bytes, 9);
    });
    expect(keysIn(file)).toEqual(stored);
  });

  it("encodes a range of elements, unless the range does not fit", () => {
    const harness = new Harness();
    const items = Array.from({ length: 1500 }, short);
    harness.run("RPUSH", "list", ...items, "x".repeat(200_000));
    const batch = new ValueBatch(loadRdbModule());
    const { size } = new Elements(harness.store, 0, harness.store.place(fromLatin1("list")));
    batch.open(harness.store);
    const input = RdbInput.of(batch.encodeElements(TYPE.list, 1200, 250)!);
    const read = Array.from({ length: 250 }, () => latin1(input.string()));
    expect([read, input.left]).toEqual([items.slice(1200, 1450), 0]);
    expect(batch.encodeElements(TYPE.list, size - 2, 2)).toBeUndefined();
  });
});

describe.each([
  ["a standalone node", true],
  ["a ring member", false],
])("MDUMP on %s", (_, types) => {
  const newHarness = () => {
    const harness = new Harness({ types });
    harness.store.useRingFormat();
    return harness;
  };
  const expectSameReply = (harness: Harness, keys: readonly string[]) => {
    const [fromHost, fromModule] = [
      redisValues,
      withBatches(redisValues, loadRdbModule, nodeRuntime),
    ].map((format) => {
      harness.store.valueFormat = format;
      return harness.raw("MDUMP", ...keys);
    });
    expect(fromHost).toMatch(/^\*/);
    expect(fromModule === fromHost).toBe(true);
    return fromHost!;
  };

  it("has the same reply with both encoders", () => {
    const harness = newHarness();
    const keys = [...fill(harness).keys()];
    harness.run("XADD", "stream", "1-1", "field", "value");
    harness.run("SET", "long", textOfLength(140_000));
    harness.run("SET", "far", "value", "PXAT", 2 ** 51);
    harness.run("INCRBY", "counter", 300);
    harness.run("RPUSH", "wide", "a", textOfLength(140_000));
    harness.run("RPUSH", "large", ...Array.from({ length: 1001 }, String));
    harness.run("HSET", "expiring", "a", 1, "b", 2);
    harness.run("HPEXPIREAT", "expiring", LATER, "FIELDS", 1, "a");
    for (const key of ["stream", "long", "far", "counter", "wide", "large", "expiring", "none"]) {
      keys.splice(below(keys.length), 0, key);
    }
    for (let at = 0; at < keys.length; at += 50) expectSameReply(harness, keys.slice(at, at + 50));
  });

  it("is full after the same key with both encoders", () => {
    const harness = newHarness();
    harness.run("SET", "string", "x".repeat(500) + Math.random().toString().repeat(2));
    harness.run("SET", "random", latin1(Uint8Array.from({ length: 3000 }, () => below(256))));
    harness.run("RPUSH", "list", ...Array.from({ length: 99 }, () => "x"));
    for (const keys of [["string", "random"], ["list"]]) {
      const repeated = Array.from({ length: 400 }, () => keys).flat();
      expect(expectSameReply(harness, repeated).endsWith(":0\r\n")).toBe(true);
    }
  });
});

describe("RdbWriter.dumped()", () => {
  const itemOf = (type: number, version: number, text = "value") =>
    sealPayload(new RdbOutput().u64(0n).u8(type).string(fromLatin1(text)), version, 8);

  it("writes the items of MDUMP, in order with other keys", () => {
    const harness = new Harness();
    harness.store.valueFormat = redisValues;
    const stored = fill(harness);
    const file = fileOf((writer) => {
      for (const [key, { expiry }] of stored) {
        const item = Buffer.from((harness.run("MDUMP", key) as string[])[0]!, "latin1");
        const value = { body: item.subarray(8, -10), version: 9 };
        if (below(20) === 0) writer.key(0, fromLatin1(key), BigInt(expiry), value);
        else expect(writer.dumped(0, fromLatin1(key), item, true)).toBe(true);
      }
    });
    expect([...keysIn(file)]).toEqual([...stored]);
  });

  it("leaves damaged, new and long items to the host", () => {
    const key = fromLatin1("key");
    const item = itemOf(TYPE.string, 9);
    const damaged = Array.from(item.subarray(8), (byte, at) => item.with(8 + at, byte ^ 1));
    const truncated = Array.from(item, (_, length) => item.subarray(0, length));
    const long = itemOf(TYPE.string, 9, "x".repeat(5 * 2 ** 20));
    const others = [itemOf(TYPE.hashExpiring, 80), itemOf(TYPE.string, 81), long];
    const file = fileOf((writer) => {
      for (const bad of [...damaged, ...truncated, ...others]) {
        expect(writer.dumped(0, key, bad, true)).toBe(false);
      }
      expect(writer.dumped(0, new Uint8Array(5000), item, true)).toBe(false);
    });
    expect(keysIn(file).size).toBe(0);
  });

  it("raises the version of the file only as far as asked", () => {
    fileOf((writer) => {
      writer.dumped(0, fromLatin1("a"), itemOf(TYPE.string, 12), false);
      expect(writer.version).toBe(9);
      writer.dumped(0, fromLatin1("b"), itemOf(TYPE.string, 12), true);
      expect(writer.version).toBe(12);
    });
  });
});
