// Tests the RDB encoding of Bloom filters, and the parts in which large filters are transferred.
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { scanFilter } from "../../../src/backup/rdb/scan-filter.ts";
import { latin1 } from "../../../src/base/latin1.ts";
import { DISK_ENTRY_AT } from "../../../src/base/layouts/disk.ts";
import { u32At } from "../../../src/base/little-endian.ts";
import { LOG_VERSION } from "../../../src/base/log-version.ts";
import { concat } from "../../../src/codec/concat.ts";
import { RecordTranslator } from "../../../src/native-snapshot/commands/record-commands.ts";
import { checkRecord } from "../../../src/native-snapshot/snapshot-body.ts";
import { FILTER_FORMAT } from "../../../src/rdb/bloom/format.ts";
import { LzfPacker, unpackInPieces } from "../../../src/rdb/lzf.ts";
import { beginModuleValue } from "../../../src/rdb/module-values.ts";
import { sealPayload } from "../../../src/rdb/payload.ts";
import { RdbInput } from "../../../src/rdb/rdb-input.ts";
import { RdbOutput } from "../../../src/rdb/rdb-output.ts";
import { redisValues } from "../../../src/rdb/redis-values.ts";
import { TYPE } from "../../../src/rdb/value-types.ts";
import { Random } from "../../../src/sim/random.ts";
import { HEAD } from "../../../src/store/disk/files.ts";
import { tablePages } from "../../../src/store/disk/table-writer.ts";
import { applyFrame } from "../../../src/store/replication/apply.ts";
import { filterFrames } from "../../../src/store/replication/filter-frames.ts";
import { elementFrame } from "../../../src/store/replication/record-frames.ts";
import { newDisk, PersistedStore } from "../store/disk/persisted.ts";
import { bytesOf, Harness, type HarnessOptions } from "../store/harness.ts";
import { Replica } from "../store/replica.ts";
import { Cluster } from "../strict/cluster-under-test.ts";

const KEY = bytesOf("f");
const items = (prefix: string, count = 200) =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);
/** Creates a filter of about 900 blocks. */
const createLarge = (prefix = "a") => [
  "bf.insert",
  "f",
  "capacity",
  "1000000",
  "items",
  ...items(prefix),
];

/** Creates a filter that has too many blocks for a FilterReader to hold. */
const createHuge = (prefix: string) => [
  "bf.insert",
  "f",
  "capacity",
  "10000000",
  "items",
  ...items(prefix, 2000),
];

function newStore(options: HarnessOptions = {}): Harness {
  const db = new Harness(options);
  db.store.valueFormat = redisValues;
  return db;
}

function withLargeFilter(): Harness {
  const db = newStore();
  db.run(...createLarge());
  return db;
}

const dumpOf = (db: Harness, key = "f") => db.run("dump", key) as string;

/** Encodes a filter with one layer of 12 bytes, unless a field is overridden. */
function payloadOf({
  version = 4,
  total = 1n,
  layers = 1n,
  flags = 5,
  errorRate = 0.01,
  hashes = 7,
  bits = 96,
  exponent = 0,
  string = [12, ...Array(12).fill(255)],
}) {
  const output = new RdbOutput().u8(TYPE.module);
  const value = beginModuleValue(output, { ...FILTER_FORMAT, writeVersion: version });
  value.integer(total);
  value.integer(layers);
  if (version >= 2) value.integer(flags);
  if (version >= 4) value.integer(2);
  value.integer(10);
  value.double(errorRate);
  value.integer(hashes);
  value.double(9.6);
  if (version >= 1) for (const number of [bits, exponent]) value.integer(number);
  output.u8(5).raw(Uint8Array.from(string));
  value.integer(1);
  value.end();
  return sealPayload(output, 9);
}

describe("RESTORE", () => {
  it.each([0, 1, 2, 3, 4])("reads encoding version %i", (version) => {
    const db = newStore();
    expect(db.raw("restore", "f", 0, payloadOf({ version }))).toBe("+OK\r\n");
    expect(dumpOf(db)).toBe(latin1(payloadOf({ flags: version < 2 ? 0 : 5 })));
    checkRecord(elementFrame(db.store, db.find("f")));
  });

  it("refuses inconsistent filters, and keeps the old value", () => {
    const db = newStore();
    db.run("set", "f", "old");
    const changes = [
      ...[{ layers: 0n }, { layers: 2n }, { layers: 2n ** 64n - 1n }, { total: 2n }, { flags: 16 }],
      ...[
        { errorRate: 1 },
        { hashes: 8 },
        { bits: 8192 },
        { exponent: 7 },
        { bits: 0, string: [0] },
      ],
      // LZF data that is too short, is too long, and refers to bytes before its start.
      ...[
        [2, 12, 0, 1],
        [5, 12, 0, 1, 224, 9, 0],
        [5, 12, 0, 1, 224, 2, 1],
      ].map((rest) => ({ string: [0xc3, ...rest] })),
    ];
    for (const [at, change] of changes.entries()) {
      expect(db.raw("restore", "f", 0, payloadOf(change), "replace"), `${at}`).toBe(
        "-ERR Bad data format\r\n",
      );
    }
    expect(db.run("get", "f")).toBe("old");
  });

  it("replies as before in an older version of the log, also to a malformed filter", () => {
    const db = newStore();
    db.store.logVersion = LOG_VERSION.bloomFilters - 1;
    expect(db.raw("restore", "f", 0, payloadOf({ hashes: 8 }))).toContain("belongs to a module");
  });

  it("takes no memory for zeros, but refuses a filter above the memory limit", () => {
    const db = newStore();
    db.run("bf.insert", "f", "capacity", 2e7, "items", "a");
    const payload = bytesOf(dumpOf(db));
    expect(payload.length).toBeLessThan(400_000);
    db.run("restore", "copy", 0, payload);
    expect(db.run("bf.mexists", "copy", "a", "b")).toEqual([1, 0]);
    expect(db.run("memory", "usage", "copy")).toBeLessThan(12_000);
    expect(newStore({ maxMemoryBytes: 1e7 }).raw("restore", "f", 0, payload)).toContain(
      "Insufficient memory",
    );
  });
});

describe("DUMP", () => {
  it("writes the bytes that Redis 8.8 has written for the same items", () => {
    const db = newStore();
    db.run("bf.madd", "f", ...items("a", 1000));
    const file = readFileSync(
      new URL("../../fixtures/redis-8.8-bloom.rdb", import.meta.url),
      "latin1",
    );
    expect(file).toContain(dumpOf(db).slice(1, -10));
  });

  it("joins pieces that can be compressed with pieces that cannot", () => {
    const db = withLargeFilter();
    const random = new Random("bits");
    db.run(
      "bf.loadchunk",
      "f",
      200_001,
      Uint8Array.from({ length: 150_000 }, () => random.below(256)),
    );
    db.run("restore", "copy", 0, bytesOf(dumpOf(db)));
    expect(db.raw("bf.scandump", "copy", 1) === db.raw("bf.scandump", "f", 1)).toBe(true);
  });

  it("returns a held filter as of its start", () => {
    const db = withLargeFilter();
    const before = dumpOf(db);
    const dump = db.begin("dump", "f");
    dump.step();
    db.run("bf.madd", "f", ...items("b"));
    while (!dump.step());
    expect(dump.reply() === before).toBe(true);
  });

  it("returns a huge filter as of its start, although it is replaced", () => {
    const db = newStore();
    db.run(...createHuge("a"));
    const before = dumpOf(db);
    const dump = db.begin("dump", "f");
    dump.step();
    db.chunk([["del", "f"], createHuge("b")]);
    while (!dump.step());
    expect(dump.reply() === before).toBe(true);
  });

  it("ignores the blocks of a filter that has lost against other parameters", () => {
    const [one, other] = [new Replica(1), new Replica(2)];
    other.store.valueFormat = redisValues;
    other.store.setNow(other.store.now + 10);
    other.run(["bf.insert", "f", "capacity", 200, "items", "a"]);
    const before = dumpOf(other.harness);
    const bytes = other.harness.run("memory", "usage", "f") as number;
    for (const frame of one.run(["bf.madd", "f", ...items("b", 2000)])) other.apply(frame);
    expect(other.harness.run("memory", "usage", "f")).toBeGreaterThan(bytes);
    expect(dumpOf(other.harness)).toBe(before);
    const db = newStore();
    for (const { commands } of new RecordTranslator(() => 0).translate(
      elementFrame(other.store, other.harness.find("f")),
    )) {
      for (const command of commands) db.run(...command);
    }
    expect(dumpOf(db)).toBe(before);
  });
});

it("LZF references reach across pieces, and overlap their own output", () => {
  const random = new Random("references");
  const bytes = new Uint8Array(400_000);
  for (let at = 0; at < bytes.length;) {
    bytes[at++] = random.below(256);
    const distance = 1 + random.below(Math.min(at, random.pick([1, 40, 8192])));
    for (let left = random.below(300); left > 0; left--, at++) bytes[at] = bytes[at - distance]!;
  }
  const packed = new LzfPacker().pack(bytes)!;
  const pieces = Array.from(
    unpackInPieces(RdbInput.of(packed), packed.length, bytes.length),
    (piece) => piece.slice(),
  );
  expect(Buffer.compare(concat(pieces), bytes)).toBe(0);
});

it("an export starts again if a filter is replaced between two chunks", async () => {
  const db = withLargeFilter();
  let requests = 0;
  const allowing = async (_: RegExp, ...command: string[]) => {
    if (++requests === 3) db.chunk([["del", "f"], createLarge("b")]);
    return chunkReply(db.run(...command));
  };
  const value = await scanFilter({ allowing } as never, KEY);
  expect(latin1(value!.body) === dumpOf(db).slice(0, -10)).toBe(true);
});

it.each([1, 2, 3])(
  "an export starts again if reply %i of BF.SCANDUMP is cut short",
  async (cut) => {
    const db = newStore();
    db.run("bf.insert", "f", "capacity", 100, "items", ...items("a", 500));
    let requests = 0;
    const allowing = async (_: RegExp, ...command: string[]) => {
      const [next, chunk] = db.run(...command) as [number, string];
      return chunkReply([next, requests++ === cut ? chunk.slice(8) : chunk]);
    };
    const value = await scanFilter({ allowing } as never, KEY);
    expect(latin1(value!.body) === dumpOf(db).slice(0, -10)).toBe(true);
  },
);

function chunkReply(reply: unknown) {
  const [value, chunk] = reply as [number, string];
  return {
    type: "array",
    items: [
      { type: "integer", value },
      { type: "bulk", bytes: bytesOf(chunk) },
    ],
  };
}

describe("the frames of a large filter", () => {
  it("are short, and give no answers or exports before the last", () => {
    const [source, target] = [withLargeFilter(), newStore()];
    const frames = [...tablePages(source.store, "whole")].flat().filter(({ length }) => length > 0);
    const translator = new RecordTranslator(() => 0);
    expect(Math.max(...frames.map(({ length }) => length))).toBeLessThan(500_000);
    for (const frame of frames.slice(0, -1)) {
      applyFrame(target.store, frame);
      expect([...translator.translate(frame)]).toEqual([]);
    }
    expect(target.raw("bf.exists", "f", "a0")).toMatch(/^-TRYAGAIN/);
    expect(target.raw("dump", "f")).toMatch(/^-TRYAGAIN/);
    expect(target.run("mdump", "f")).toEqual([1]);
    expect(() => translator.end()).toThrow("not been copied completely");
    applyFrame(target.store, frames.at(-1)!);
    expect(dumpOf(target) === dumpOf(source)).toBe(true);
  });

  it("do not create a partial filter if the key is deleted between them", () => {
    const target = newStore();
    for (const [at, frame] of [...filterFrames(withLargeFilter().store, 0, KEY)].entries()) {
      if (at === 1) target.run("del", "f");
      applyFrame(target.store, frame);
    }
    expect(target.run("exists", "f")).toBe(0);
  });

  it.each([
    ["grows", [createHuge("b")], "a"],
    ["is replaced", [["del", "f"], createHuge("b")], "b"],
    ["is deleted", [["del", "f"]], undefined],
  ])("have a whole filter or none if it %s while it is read in place", (_, commands, prefix) => {
    const [source, target] = [newStore(), newStore()];
    source.run(...createHuge("a"));
    const frames = filterFrames(source.store, 0, KEY);
    applyFrame(target.store, frames.next().value!);
    source.chunk(commands);
    for (const frame of frames) applyFrame(target.store, frame);
    expect(target.run("bf.card", "f")).toBe(prefix ? 2000 : 0);
    expect(target.run("bf.mexists", "f", ...items(prefix ?? "a", 2000))).toEqual(
      Array(2000).fill(prefix ? 1 : 0),
    );
  });

  it("are refused in a snapshot if the header is invalid", () => {
    const last = [...filterFrames(withLargeFilter().store, 0, KEY)].at(-1)!;
    checkRecord(last);
    // The layer of the last share.
    last[last.length - 12] = 1;
    expect(() => checkRecord(last)).toThrow("malformed");
  });

  it("are loaded from a table file that was written under changes", async () => {
    const node = new PersistedStore({ disk: newDisk(), fsync: "always" });
    await node.begin();
    node.harness.run(...createLarge());
    const written = node.table.writeTable();
    for (const item of items("b", 30)) {
      node.harness.run("bf.add", "f", item);
      node.table.flush();
      await node.runtime.advance(1);
    }
    await node.until(written);
    await node.runtime.advance(2000);
    node.kill();
    const { harness } = new PersistedStore({ disk: node.disk });
    expect(harness.run("bf.mexists", "f", ...items("a"), ...items("b", 30))).toEqual(
      Array(230).fill(1),
    );
  });

  it("make a table file damaged if the first, a middle or the last one is missing", async () => {
    const node = new PersistedStore({ disk: newDisk() });
    await node.begin();
    node.harness.run(...createHuge("a"));
    await node.until(node.table.writeTable());
    await node.close();
    const files = node.disk.files();
    const [name, file] = Object.entries(files).find(([name]) => name.startsWith("table-"))!;
    const starts: number[] = [];
    for (let at = HEAD.length; at < file.length; at += u32At(file, at + DISK_ENTRY_AT.length))
      starts.push(at);
    // The first and the last entry have no records.
    for (const at of [1, 2, starts.length - 2]) {
      const disk = newDisk();
      const rest = concat([file.subarray(0, starts[at]), file.subarray(starts[at + 1])]);
      disk.restore({ ...files, [name]: rest });
      expect(() => new PersistedStore({ disk })).toThrow(name);
    }
  });

  it("reach a member of strict databases with a copy of the state", async () => {
    const cluster = await Cluster.start({ maxLogBytes: 1024 });
    await cluster.run(cluster.leader, ...createLarge());
    for (const item of items("b", 40)) await cluster.run(cluster.leader, "bf.add", "f", item);
    await cluster.advance(1000);
    const seat = cluster.followers[0]!;
    seat.node.crash();
    seat.node.start();
    await cluster.ready();
    expect(seat.member.takenStates).toBe(1);
    expect(await cluster.run(seat, "bf.mexists", "f", ...items("a"), ...items("b", 40))).toBe(
      `*240${" :1".repeat(240)}`,
    );
  });
});
