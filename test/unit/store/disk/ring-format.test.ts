/** Tests that a new ring format is stored before any later change or reply. */
import { expect, test } from "vitest";
import { readManifest, storedRingFormat } from "../../../../src/store/disk/manifest.ts";
import { TestRuntime } from "../../server/node-under-test.ts";
import { newDisk, PersistedStore } from "./persisted.ts";

const formatOn = ({ disk }: Pick<PersistedStore, "disk">) =>
  storedRingFormat(disk.lend(new TestRuntime()));

async function started(disk = newDisk()): Promise<PersistedStore> {
  const node = new PersistedStore({ disk, fsync: "always" });
  await node.begin();
  return node;
}

/** Switches the format and writes a key. Returns the list that receives the outcome of the write. */
function switchAndWrite({ table, harness }: PersistedStore): boolean[] {
  const outcomes: boolean[] = [];
  table.storeRingFormat(2);
  harness.run("set", "later", "1");
  table.flush();
  table.whenSettled((_, isKept) => outcomes.push(isKept));
  return outcomes;
}

test("a crash at any step never leaves a later change without the format", async () => {
  const seen = new Set<string>();
  for (let steps = 0; steps < 12; steps++) {
    const node = await started(newDisk(`disk ${steps}`));
    let left = steps;
    node.disk.onChange = () => {
      if (left-- === 0) node.kill();
    };
    const outcomes = switchAndWrite(node);
    await node.runtime.advance(500);
    const wasAcknowledged = node.isAlive && outcomes[0] === true;
    node.kill();
    node.disk.onChange = () => {};
    if (steps % 2 === 1) node.disk.losePower();
    const hasChange = new PersistedStore({ disk: node.disk }).content().includes("later");
    if (wasAcknowledged) expect(hasChange).toBe(true);
    seen.add(`format ${formatOn(node)}, ${hasChange ? "with" : "without"} the change`);
  }
  expect([...seen].sort()).toEqual([
    "format 1, without the change",
    "format 2, with the change",
    "format 2, without the change",
  ]);
});

test("the format survives a restart and a rewrite of the table", async () => {
  const first = await started();
  switchAndWrite(first);
  await first.close();
  const second = await started(first.disk);
  void second.table.writeTable();
  await second.runtime.advance(1000);
  await second.close();
  expect(second.table.counters.tableWrittenAt).not.toBe(0);
  expect(formatOn(second)).toBe(2);
});

test("a second switch is stored although the first is still being written", async () => {
  const node = await started();
  const outcomes = switchAndWrite(node);
  node.table.storeRingFormat(3);
  await node.runtime.advance(500);
  expect([outcomes, formatOn(node)]).toEqual([[true], 3]);
});

test("a full disk refuses writes until it has stored the format", async () => {
  const node = await started();
  node.disk.maxBytes = node.disk.usedBytes;
  const outcomes = switchAndWrite(node);
  await node.runtime.advance(3000);
  expect([outcomes, formatOn(node)]).toEqual([[false], 1]);
  expect(node.harness.store.refusal).toMatch(/^MISCONF/);

  node.disk.maxBytes = Number.POSITIVE_INFINITY;
  await node.runtime.advance(3000);
  expect([node.harness.store.refusal, formatOn(node)]).toEqual([undefined, 2]);
});

test("a format of a later release is refused", async () => {
  const node = await started();
  node.table.storeRingFormat(99);
  await node.close();
  expect(() => readManifest(node.disk.lend(node.runtime))).toThrow(/ring format 99.*later release/);
});
