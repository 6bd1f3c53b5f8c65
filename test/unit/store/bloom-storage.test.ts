// Tests that Bloom filters keep their items while the kernel moves, holds and persists their blocks.
import { describe, expect, it } from "vitest";
import { FILTER_TYPE } from "../../../src/store/bloom/type.ts";
import { Elements, OpenElements } from "../../../src/store/elements.ts";
import { HeldElements } from "../../../src/store/slices/held-elements.ts";
import { ModuleValue } from "../../../src/store/types/module-value.ts";
import { PersistedStore } from "./disk/persisted.ts";
import { bytesOf, Harness } from "./harness.ts";

const items = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);

function expectAll(harness: Harness, key: string, added: readonly string[]): void {
  expect(new Set(harness.run("BF.MEXISTS", key, ...added) as unknown[])).toEqual(new Set([1]));
}

describe.for([false, true])("with the kernel of a ring: %s", (tombstones) => {
  function open(options = {}) {
    const harness = new Harness({ tombstones, ...options });
    harness.store.useRingFormat();
    return harness;
  }

  it("finds the blocks that compaction has moved", () => {
    const harness = open();
    const { store } = harness;
    const added = items("a", 800);
    for (const key of ["f", "gone"]) harness.run("BF.RESERVE", key, "0.01", 4e6);
    for (const item of added) for (const key of ["f", "gone"]) harness.run("BF.ADD", key, item);
    harness.run("DEL", "gone");
    while (store.free());
    expect(store.types.hasSparseBlocks()).toBe(1);
    expectAll(harness, "f", added);
    for (let i = 0; i < 100; i++) store.tick();
    expect(store.types.hasSparseBlocks()).toBe(0);
    for (const field of items("field", 4000)) harness.run("HSET", "h", field, "\0".repeat(2000));
    expectAll(harness, "f", added);
  });

  it("shows an incremental reader the filter as it was", () => {
    const harness = open();
    const { store } = harness;
    harness.run("BF.INSERT", "f", "CAPACITY", 2000, "ITEMS", ...items("a", 100));
    const elements = new Elements(store, 0, store.place(bytesOf("f")));
    const before = elements.read(0, elements.size);
    const held = HeldElements.hold(store)!;
    harness.run("BF.MADD", "f", ...items("b", 100));
    expect(held.open()).toBe(true);
    expect(new OpenElements(store, elements.kind, held.size).read(0, held.size)).toEqual(before);
    held.release();
    expectAll(harness, "f", [...items("a", 100), ...items("b", 100)]);
  });

  it.for([{ maxMemoryBytes: 2e6 }, { ceilingBytes: 16e6 }])(
    "refuses items at the limit %o, and keeps the others",
    (limit) => {
      const harness = open(limit);
      expect(harness.raw("BF.RESERVE", "f", "0.01", 2e7)).toContain("Insufficient memory");
      harness.run("BF.RESERVE", "f", "0.01", 1000, "EXPANSION", 30_000);
      const added = items("a", 5000).filter((item) => harness.raw("BF.ADD", "f", item)[0] === ":");
      expect(harness.raw("BF.ADD", "f", "more")).toMatch(/^-OOM/);
      expect(harness.store.counter("usedBytes")).toBeLessThan(Object.values(limit)[0]!);
      expectAll(harness, "f", added);
    },
  );

  it("neither answers from blocks without a header, nor gives them a new one", () => {
    const harness = open();
    const value = new ModuleValue(harness.database, harness.store.place(bytesOf("f")), FILTER_TYPE);
    value.set(new Uint8Array(8), new Uint8Array(8).fill(1));
    for (const line of ["BF.ADD f a", "BF.EXISTS f a", "BF.INSERT f ITEMS a"]) {
      expect(harness.raw(...line.split(" "))).toMatch(/^-TRYAGAIN/);
    }
  });
});

it("persists a few hundred bytes for an item, and restores the same bits", async () => {
  const node = new PersistedStore();
  await node.begin();
  const { harness, table } = node;
  for (const [key, capacity] of Object.entries({ grown: 10, medium: 30_000, large: 75e6 })) {
    harness.run("BF.RESERVE", key, "0.01", capacity);
    // The first filter is written only after the manifest has its directory version.
    await node.until(table.sync());
    for (const item of items("a", key === "grown" ? 1000 : 20)) {
      harness.run("BF.ADD", key, item);
      table.flush();
    }
    const before = table.persistedBytes;
    harness.run("BF.ADD", key, "last");
    table.flush();
    expect(table.persistedBytes - before).toBeGreaterThan(0);
    expect(table.persistedBytes - before).toBeLessThan(1000);
  }
  node.kill();
  expect(new PersistedStore({ disk: node.disk }).content()).toBe(node.content());
});
