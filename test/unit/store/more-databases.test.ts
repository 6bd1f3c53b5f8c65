/** The records and frames of databases above 15. */
import { expect, it } from "vitest";
import { decodeWrite, encodeWrite } from "../../../src/link/frame.ts";
import { countDatabases } from "../../../src/store/count-databases.ts";
import { stampOfRecord } from "../../../src/store/records.ts";
import { applyFrame } from "../../../src/store/replication/apply.ts";
import { nodeOf } from "../../../src/store/replication/stamp.ts";
import { Harness } from "./harness.ts";

it("SWAPDB changes nothing if the records cannot grow", () => {
  const harness = new Harness({ databases: 256, ceilingBytes: 20 * 2 ** 20 });
  const { databases } = harness.store;
  const batch = (from: number) => Array.from({ length: 5000 }, (_, at) => ["SET", from + at, "v"]);
  for (let from = 0; !harness.chunk(batch(from)).includes("OOM");) from += 5000;
  const { size } = databases[0]!;
  expect(harness.raw("SWAPDB", 201, 0)).toMatch(/^-OOM/);
  expect([databases[0]!.size, databases[201]!.size]).toEqual([size, 0]);
  expect(harness.raw("GET", 0)).toBe("$1\r\nv\r\n");
  expect(harness.raw("SWAPDB", 1, 0)).toBe("+OK\r\n");
});

it("compaction finds the index of every record that it moves", () => {
  const harness = new Harness({ databases: 256 });
  const keys = Array.from({ length: 6000 }, (_, at) => at);
  const value = (key: number, database: number) => `${database} ${key}`.padEnd(300, ".");
  for (const database of [9, 201]) {
    harness.run("SELECT", database);
    harness.chunk(keys.map((key) => ["SET", key, value(key, database)]));
    harness.chunk(keys.filter((key) => key % 10 !== 0).map((key) => ["DEL", key]));
  }
  harness.run("SWAPDB", 9, 25);
  harness.store.kernel.shrinkTo(0);
  expect(harness.store.counter("moved")).toBeGreaterThan(500);
  harness.chunk(keys.map((key) => ["SET", `later ${key}`, value(0, 0)]));
  for (const [database, origin] of [
    [25, 9],
    [201, 201],
  ] as const) {
    harness.run("SELECT", database);
    for (const key of [0, 3000, 5990])
      expect(harness.raw("GET", key)).toContain(value(key, origin));
  }
});

it("a record stores the node of a ring's stamp beside its database", () => {
  const harness = new Harness({ databases: 256 });
  const [key, value] = [Uint8Array.of(107), Uint8Array.of(118)];
  const write = { database: 201, flags: 0, stamp: 5n, expiry: 0n, node: 1022, key, value };
  expect(decodeWrite(encodeWrite(write))).toEqual(write);
  expect(applyFrame(harness.store, encodeWrite(write))).toBe("applied");
  expect(applyFrame(harness.store, encodeWrite(write))).toBe("equal");
  const database = harness.store.databases[201]!;
  expect(nodeOf(stampOfRecord(harness.store, database.peek(harness.store.place(key))))).toBe(1022);
});

it.each([1, 2, 15, 16, 17, 100, 256, 16_384])("counts %i databases of a server", async (count) => {
  expect(await countDatabases(async (database) => database < count)).toBe(count);
});
