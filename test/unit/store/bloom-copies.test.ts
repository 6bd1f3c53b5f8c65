// Tests the copy of a large Bloom filter on a standalone node, with other clients and crashes.
import { expect, it } from "vitest";
import { newDisk, PersistedStore } from "./disk/persisted.ts";
import { Harness } from "./harness.ts";
import { fillFilter, ITEMS, itemsOf, UNHELD } from "./large-filter.ts";

const countIn = (harness: Harness, key: string, items: readonly string[]) =>
  (harness.run("BF.MEXISTS", key, ...items) as number[]).filter(Boolean).length;

it.for([false, true])(
  "stores the copy in small entries, and all or none of it survives a crash (rewrites: %s)",
  async (rewrites) => {
    const node = new PersistedStore({ minChangedBytes: 1e9 });
    await node.begin();
    const { harness, table, disk } = node;
    const old = itemsOf("old", 400);
    harness.run(...fillFilter("from"));
    harness.run(...fillFilter("to", old));
    harness.run("EXPIRE", "from", 1000);
    await node.until(table.writeTable());
    const copy = harness.begin("COPY", "from", "to", "REPLACE");
    for (let isDone = false, step = 0; !isDone; step++) {
      const before = table.counters.writtenBytes;
      isDone = copy.step();
      for (const key of ["from", "to"]) harness.run("BF.ADD", key, `later${step}`);
      table.flush();
      expect(table.counters.writtenBytes - before).toBeLessThan(400_000);
      if (rewrites && step === 1) await node.until(table.writeTable());
      const image = newDisk();
      image.restore(disk.files());
      expect(new PersistedStore({ disk: image }).content() === node.content()).toBe(true);
      expect(countIn(harness, "to", ITEMS)).toBe(isDone ? ITEMS.length : 0);
      expect(countIn(harness, "to", old)).toBe(isDone ? 0 : old.length);
    }
    expect([copy.reply(), harness.run("TTL", "to")]).toEqual([1, 1000]);
  },
);

it("loads the copy with the stamp that it had", async () => {
  const node = new PersistedStore();
  await node.begin();
  node.harness.run(...fillFilter("from"));
  const copy = node.harness.begin("COPY", "from", "to");
  while (!copy.step());
  await node.close();
  const stampIn = ({ harness }: PersistedStore) => harness.database.stamp(harness.find("to"));
  expect(stampIn(new PersistedStore({ disk: node.disk }))).toBe(stampIn(node));
});

function copyDuring(change: (harness: Harness) => unknown, fill = fillFilter("from")) {
  const harness = new Harness();
  harness.run(...fill);
  harness.run("EXPIRE", "from", 1);
  const copy = harness.begin("COPY", "from", "to");
  expect(copy.step()).toBe(false);
  change(harness);
  while (!copy.step());
  expect(harness.store.staging.size).toBe(0);
  return { harness, reply: copy.reply() };
}

it("does not overwrite a target that was created during the copy", () => {
  const { harness, reply } = copyDuring((other) => other.run("SET", "to", "mine"));
  expect([reply, harness.run("GET", "to")]).toEqual([0, "mine"]);
});

it("leaves no key after a concurrent flush", () => {
  const { harness, reply } = copyDuring((other) => other.run("FLUSHALL"));
  expect([reply, harness.run("DBSIZE")]).toEqual([0, 0]);
});

it("copies a filter whose expiry was removed during the copy", () => {
  const { harness, reply } = copyDuring((other) => {
    other.run("PERSIST", "from");
    other.store.setNow(other.store.now + 2000);
  });
  expect([reply, harness.run("TTL", "to")]).toEqual([1, -1]);
});

it("copies the new filter if the source is replaced", () => {
  const items = itemsOf("new", 400);
  const { harness, reply } = copyDuring(
    (other) => other.chunk([["DEL", "from"], fillFilter("from", items)]),
    fillFilter("from", ...UNHELD),
  );
  expect([reply, countIn(harness, "to", items)]).toEqual([1, items.length]);
});

it("keeps the old target if the copy exceeds maxmemory", () => {
  const harness = new Harness({ maxMemoryBytes: 2e6 });
  harness.chunk([fillFilter("from"), ["SET", "to", "old"]]);
  const copy = harness.begin("COPY", "from", "to", "REPLACE");
  expect(() => {
    while (!copy.step());
  }).toThrow("maxmemory");
  expect([harness.run("GET", "to"), harness.store.staging.size]).toEqual(["old", 0]);
});
