/**
 * A node at its memory ceiling stores what it acknowledges, and starts again with the same
 * settings.
 */
import fc from "fast-check";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { EntryRoom } from "../../../../src/store/disk/entries.ts";
import { TablePages } from "../../../../src/store/replication/table-pages.ts";
import { breadth } from "../../../breadth.ts";
import { type Command, countMissing, fill, type Load, SHAPES } from "../../../fill.ts";
import { newDisk } from "./persisted.ts";
import { type ProcessOptions, SimulatedProcess } from "./simulated-process.ts";

const MIB = 1024 * 1024;
const settings = { ceilingBytes: 16 * MIB };

/** Fills a node, cuts its power, and returns how many acknowledged writes the next start lacks. */
async function missingAfterFill(load: Load, rewrites: boolean, patch?: ProcessOptions["patch"]) {
  const disk = newDisk();
  const first = await SimulatedProcess.start({ disk, settings, patch });
  const proofs = await fill(first.send, load);
  expect(proofs.length).toBeGreaterThan(0);
  if (rewrites) await first.finish(first.node.persisted!.writeTable());
  first.isAlive = false;
  disk.losePower();
  const second = await SimulatedProcess.start({ disk, settings });
  const missing = await countMissing(second.send, proofs);
  expect(await second.send([["FLUSHALL"], ["SET", "again", "1"]])).toEqual(["OK", "OK"]);
  return missing;
}

const loads = (shape: Load["shape"]) =>
  fc
    .record({
      valueBytes: fc.constantFrom(1000, 20_000, 70_000, 300_000, 1_500_000),
      keys: fc.constantFrom(1, 3, 1000),
      pipelineBytes: fc.constantFrom(100_000, 1_000_000, 3_000_000),
    })
    .map(({ valueBytes, keys, pipelineBytes }) => ({
      shape,
      valueBytes,
      keys,
      pipeline: Math.ceil(pipelineBytes / valueBytes),
    }));

describe("a node that is filled to its ceiling", () => {
  it.each(SHAPES)("has every acknowledged write after a loss of power: %s", async (shape) => {
    await fc.assert(
      fc.asyncProperty(loads(shape), fc.boolean(), async (load, rewrites) => {
        expect(await missingAfterFill(load, rewrites)).toBe(0);
      }),
      { numRuns: breadth(1, 6), endOnFailure: true },
    );
  });

  const SPARSE: Load = { shape: "sparse", valueBytes: 60_000, keys: 1, pipeline: 300 };

  it("has every acknowledged write after a power loss if a single pipeline fills the memory", async () => {
    expect(await missingAfterFill(SPARSE, false)).toBe(0);
  });

  it("negative control: loses writes if it overlooks that a change was not recorded", async () => {
    expect(await missingAfterFill(SPARSE, false, () => ({ changesLost: () => 0 }))).toBeGreaterThan(
      0,
    );
  });

  it("stays below the ceiling under an ordinary load, also after a restart", async () => {
    const disk = newDisk();
    const first = await SimulatedProcess.start({ disk, settings });
    await fill(first.send, { shape: "string", valueBytes: 1000, keys: 1, pipeline: 100 });
    await first.finish(first.node.persisted!.writeTable());
    first.isAlive = false;
    const second = await SimulatedProcess.start({ disk, settings });
    for (const { node } of [first, second]) {
      // The kernel has one page more than it hands out.
      expect(node.store.memory.bytes.length).toBeLessThanOrEqual(settings.ceilingBytes + 65536);
    }
  });

  it("refuses to load data that is several times its ceiling, and names the setting", async () => {
    const disk = newDisk();
    const large = await SimulatedProcess.start({ disk, settings: { ceilingBytes: 80 * MIB } });
    await fill(large.send, { shape: "sparse", valueBytes: MIB, keys: 1, pipeline: 1 });
    large.isAlive = false;
    await expect(SimulatedProcess.start({ disk, settings })).rejects.toMatchObject({
      code: "OOM",
      message: expect.stringContaining("--memory-ceiling"),
    });
  });
});

describe("a transaction that changes more than there is memory to record", () => {
  const KEYS = ["a", "b", "c"];
  /** Records 18 MB of changes, although the data stays small. */
  const transaction = (mark: string): Command[] => [
    ["MULTI"],
    ...Array.from({ length: 300 }, (_, i) => ["SETRANGE", KEYS[i % 3]!, 60_000, `${mark}${i}`]),
    ["EXEC"],
  ];
  const marks = ({ send }: SimulatedProcess) =>
    send(KEYS.map((key) => ["GETRANGE", key, 60_000, -1]));
  const NEW = ["new297", "new298", "new299"];
  const OLD = ["old297", "old298", "old299"];

  it("is stored whole or not at all wherever the power fails, and whole once it is acknowledged", async () => {
    const outcomes = new Set<string>();
    for (let step = 1, isAcknowledged = false; !isAcknowledged; step++) {
      const disk = newDisk(`step ${step}`);
      const first = await SimulatedProcess.start({ disk, settings });
      await first.send(transaction("old"));
      let left = step;
      disk.onChange = () => {
        if (--left === 0) first.isAlive = false;
      };
      isAcknowledged = (await first.send(transaction("new"))).length === 302;
      first.isAlive = false;
      disk.losePower();
      disk.onChange = () => {};
      const found = await marks(await SimulatedProcess.start({ disk, settings }));
      expect(isAcknowledged ? [NEW] : [OLD, NEW]).toContainEqual(found);
      outcomes.add(found[0]!);
    }
    expect(outcomes.size).toBe(2);
  });

  it("is stored although the table is being rewritten in the background", async () => {
    const disk = newDisk();
    const first = await SimulatedProcess.start({ disk, settings });
    const filler = Array.from({ length: 40 }, (_, i) => ["SETRANGE", `filler${i}`, 100_000, "x"]);
    for (const command of filler) await first.send([command]);
    await first.send([["BGREWRITEAOF"]]);
    while (!Object.keys(disk.files()).some((name) => name.startsWith("table-"))) {
      await first.runtime.advance(1);
    }
    await first.send(transaction("new"));
    first.isAlive = false;
    disk.losePower();
    expect(await marks(await SimulatedProcess.start({ disk, settings }))).toEqual(NEW);
  });

  it("is not acknowledged on a full disk, and SAVE fails until the data is stored", async () => {
    const disk = newDisk();
    const first = await SimulatedProcess.start({ disk, settings });
    disk.maxBytes = disk.usedBytes + 50_000;
    expect((await first.send(transaction("new"))).length).toBeLessThan(302);
    expect(first.client.closed).toBe(true);
    first.connect();
    expect(await first.send([["SAVE"], ["SET", "k", "v"]])).toEqual([
      expect.stringMatching(/^-ERR/),
      expect.stringMatching(/^-MISCONF/),
    ]);
    disk.maxBytes = Number.POSITIVE_INFINITY;
    expect(await first.send([["SAVE"]])).toEqual(["OK"]);
    await first.runtime.advance(2000);
    expect(await first.send([["SET", "k", "v"]])).toEqual(["OK"]);
    first.isAlive = false;
    disk.losePower();
    expect(await marks(await SimulatedProcess.start({ disk, settings }))).toEqual(NEW);
  });
});

it.each(["list", "set", "zset", "stream"] as const)(
  "a rewrite needs little memory for a large %s, and stores all of it",
  async (shape) => {
    const disk = newDisk();
    const small = { disk, settings: { maxMemoryBytes: 8 * MIB } };
    const first = await SimulatedProcess.start(small);
    const proofs = await fill(first.send, { shape, valueBytes: 2000, keys: 1, pipeline: 100 });
    const read = vi.spyOn(TablePages.prototype, "read");
    const seal = vi.spyOn(EntryRoom.prototype, "seal");
    onTestFinished(() => void vi.restoreAllMocks());
    await first.finish(first.node.persisted!.writeTable());
    const pages = read.mock.results.map(({ value }) => value.parts as Uint8Array[]);
    for (const parts of [...pages, ...seal.mock.calls.map(([frames]) => frames)]) {
      expect(parts.reduce((sum, { length }) => sum + length, 0)).toBeLessThan(MIB);
    }
    first.isAlive = false;
    disk.losePower();
    expect(await countMissing((await SimulatedProcess.start(small)).send, proofs)).toBe(0);
  },
);
