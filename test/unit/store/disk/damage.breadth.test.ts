/**
 * Tests that corrupt, truncated or missing files in a data directory are detected, even if all
 * remaining entries are intact.
 */

import { describe, expect, test } from "vitest";
import { crc32 } from "../../../../src/base/crc32.ts";
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import type { SimDisk } from "../../../../src/sim/disk.ts";
import { salvageTable } from "../../../../src/store/disk/salvage.ts";
import { resultOf } from "../../../../src/store/slices/computation.ts";
import { Harness } from "../harness.ts";
import { RandomSource } from "../random-source.ts";
import { newDisk, OWNER, PersistedStore } from "./persisted.ts";

const KEYS = 40;

/** A disk with a table and changes behind it, and what the node had when it ended. */
async function written(end: "in order" | "killed"): Promise<{ disk: SimDisk; content: string }> {
  const disk = newDisk();
  const kept = new PersistedStore({ disk });
  await kept.begin();
  for (let i = 0; i < KEYS; i++) {
    kept.harness.raw("set", `key${i}`, `value${i}`);
    kept.harness.raw("hset", "hash", `field${i}`, i);
    kept.table.flush();
    if (i === KEYS / 2) {
      const table = kept.table.writeTable();
      await kept.runtime.advance(300);
      await table;
    }
  }
  // A process records the state of its files once a second.
  await kept.runtime.advance(1100);
  const content = kept.content();
  if (end === "in order") await kept.close();
  kept.kill();
  return { disk, content };
}

const namesOf = (disk: SimDisk): string[] =>
  Object.keys(disk.files()).filter((name) => name !== "reserve");

/**
 * Returns the data that a node loads from a disk, or the error code if it refuses to start. The
 * disk is not modified.
 */
function found(disk: SimDisk): string {
  const before = new Set(namesOf(disk));
  try {
    return new PersistedStore({ disk }).content();
  } catch (error) {
    return (error as { code: string }).code;
  } finally {
    for (const name of namesOf(disk)) if (!before.has(name)) disk.lose(name);
  }
}

describe.each(["in order", "killed"] as const)(
  "the data directory of a stopped node (%s)",
  (end) => {
    test("is refused and left unchanged if a file is truncated, empty or missing", async () => {
      const lengths = Object.entries((await written(end)).disk.files());
      const files = lengths.filter(([name]) => /^(table|changes)/.test(name));
      expect(files).toHaveLength(2);
      for (const [name, { length }] of files) {
        for (const left of [0, 16, length >> 1, length - 48, length - 8, length - 1, undefined]) {
          const { disk } = await written(end);
          if (left === undefined) disk.lose(name);
          else disk.shorten(name, left);
          const before = disk.files();
          expect(() => new PersistedStore({ disk }), `${name} with ${left} bytes`).toThrow(
            expect.objectContaining({
              code: "DATA_CORRUPT",
              message: expect.stringMatching(
                new RegExp(`^disk/${name} .*nothing was changed.*--accept-data-loss`),
              ),
            }),
          );
          expect(disk.files()).toEqual(before);
        }
      }
    });

    test("is refused if the manifest is missing or is the only file", async () => {
      const { disk } = await written(end);
      disk.lose("manifest");
      expect(found(disk)).toBe("DATA_CORRUPT");
      const other = (await written(end)).disk;
      for (const name of namesOf(other)) if (name !== "manifest") other.lose(name);
      expect(found(other)).toBe("DATA_CORRUPT");
    });

    test("is refused or loads the correct data after a random bit flip", async () => {
      const random = new RandomSource(end.length);
      const { disk, content } = await written(end);
      let refused = 0;
      for (const name of namesOf(disk)) {
        const { length } = disk.files()[name]!;
        for (let i = 0; i < 60; i++) {
          const [at, bit] = [random.below(length), 1 << random.below(8)];
          disk.damage(name, at, bit);
          const said = found(disk);
          disk.damage(name, at, bit);
          if (said !== content) {
            expect(said, `${name}, byte ${at}`).toMatch(/^DATA_(CORRUPT|FOREIGN)$/);
            refused++;
          }
        }
      }
      expect(refused).toBeGreaterThan(150);
    });
  },
);

test("a data directory of a later release is refused with its version and left unchanged", async () => {
  const { disk } = await written("in order");
  const text = JSON.stringify({ version: 99, anything: {} });
  const line = `${crc32(fromLatin1(text)).toString(16).padStart(8, "0")} ${text}\n`;
  disk.lose("manifest");
  disk.lend(new PersistedStore().runtime).create("manifest").append(fromLatin1(line));
  const before = disk.files();
  expect(() => new PersistedStore({ disk })).toThrow(
    expect.objectContaining({
      code: "DATA_NEWER",
      message: expect.stringMatching(
        /a later release of Ringlet \(version 99 .*nothing was changed/,
      ),
    }),
  );
  expect(disk.files()).toEqual(before);
});

test("salvaging a damaged data directory loads the readable keys and reports the lost bytes", async () => {
  const { disk } = await written("in order");
  const name = "changes-00000002";
  disk.damage(name, disk.files()[name]!.length >> 1);
  const { store } = new Harness();
  const before = disk.files();
  const { restored, losses } = resultOf(
    salvageTable(() => store, disk.lend(new PersistedStore().runtime), OWNER),
  );
  expect(disk.files()).toEqual(before);
  expect(losses).toEqual([expect.stringMatching(/^changes-00000002: bytes \d+ to \d+$/)]);
  const keys = Array.from({ length: KEYS }, (_, i) => `key${i}`);
  const there = keys.filter((key) => store.databases[0]!.find(store.place(fromLatin1(key))) !== 0);
  expect(there).toHaveLength(KEYS - 1);
  expect(restored).toMatchObject({ isWhole: false, isDamaged: true });
});

test("a crash or power loss at a random point is never reported as corruption", async () => {
  for (let seed = 0; seed < 25; seed++) {
    const random = new RandomSource(seed);
    const disk = newDisk(String(seed));
    const fsync = random.pick(["always", "everysec", "no"] as const);
    for (let life = 0; life < 8; life++) {
      const kept = new PersistedStore({ disk, fsync, minChangedBytes: 2000 });
      let changesLeft = random.below(60);
      disk.onChange = () => {
        if (changesLeft-- === 0) kept.kill();
      };
      const begun = kept.table.begin();
      for (let turn = 0; kept.isAlive && turn < 100; turn++) {
        await kept.runtime.advance(random.chance(0.2) ? 1100 : random.below(10));
        kept.harness.raw("set", `key${random.below(20)}`, "x".repeat(random.below(400)));
        kept.table.flush();
      }
      if (kept.isAlive) await begun.then(() => kept.close());
      disk.onChange = () => {};
      if (random.chance(0.5)) disk.losePower();
    }
  }
});
