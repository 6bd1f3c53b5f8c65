/** The records file on a simulated disk: crashes, power failures, failed calls, damage and cost. */
import { describe, expect, it } from "vitest";
import { RingletError } from "../../../../src/base/errors.ts";
import { SILENT } from "../../../../src/base/logger.ts";
import type { Runtime } from "../../../../src/base/runtime.ts";
import { SimDisk } from "../../../../src/sim/disk.ts";
import { Random } from "../../../../src/sim/random.ts";
import type { Disk } from "../../../../src/store/disk/disk.ts";
import { MemoryPersistence } from "../../../../src/store/memory-persistence.ts";
import { AREA, type Change, type Persistence } from "../../../../src/store/persistence.ts";
import {
  FilePersistence,
  type FilePersistenceParts,
} from "../../../../src/store/records-file/file-persistence.ts";
import { RECORDS_FILE } from "../../../../src/store/records-file/record-entries.ts";
import { breadth } from "../../../breadth.ts";
import { SEED } from "../../../seed.ts";
import { persistenceContract } from "../persistence-contract.ts";

/** Timers fire at once. */
const RUNTIME = {
  monotonic: () => 0,
  after: (_ms: number, task: () => void) => void queueMicrotask(task),
} as unknown as Runtime;

const newDisk = (seed = "disk") => new SimDisk(new Random(seed));

function open(disk: Disk | SimDisk, parts: Partial<FilePersistenceParts> = {}) {
  return FilePersistence.open({
    disk: disk instanceof SimDisk ? disk.lend(RUNTIME) : disk,
    runtime: RUNTIME,
    log: SILENT,
    least: undefined,
    acceptsLoss: false,
    ...parts,
  });
}

const keyOf = (number: number) => Uint8Array.of(1 + (number >> 16), number >> 8, number);
const put = (number: number, fill = 1, bytes = 4): Change => ({
  kind: "put",
  key: keyOf(number),
  value: new Uint8Array(bytes).fill(fill),
});

async function contentsOf(persistence: Persistence): Promise<string> {
  const entries = await persistence.scan(Uint8Array.of(0), Uint8Array.of(0xff));
  const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");
  return entries.map(({ key, value }) => `${hex(key)}=${hex(value)}`).join();
}

async function contentsAfter(...writes: Change[][]): Promise<string> {
  const model = new MemoryPersistence();
  await model.write(writes.flat());
  return contentsOf(model);
}

function randomChange(random: Random, keys: number): Change {
  const number = random.below(keys);
  if (random.chance(0.8)) return put(number, random.below(256), random.chance(0.2) ? 600 : 9);
  if (random.chance(0.7)) return { kind: "delete", key: keyOf(number) };
  return { kind: "clear", from: keyOf(number), to: keyOf(number + random.below(5)) };
}

persistenceContract("FilePersistence", () => open(newDisk()));

it("agrees with a simple model for many records, also after a restart", async () => {
  const random = new Random(`${SEED}`);
  const disk = newDisk();
  const [persistence, model] = [await open(disk), new MemoryPersistence()];
  for (let round = 0; round < 6; round++) {
    const changes = Array.from({ length: 2000 }, () => randomChange(random, 6000));
    const from = random.below(4000);
    changes.push({ kind: "clear", from: keyOf(from), to: keyOf(from + 2000) });
    await Promise.all([persistence.write(changes), model.write(changes)]);
    const range = [keyOf(random.below(6000)), keyOf(6000), { entries: 3 }] as const;
    expect(await persistence.scan(...range)).toEqual(await model.scan(...range));
    expect(await contentsOf(persistence)).toBe(await contentsOf(model));
  }
  expect(await contentsOf(await open(disk))).toBe(await contentsOf(model));
});

it("retains every acknowledged write, and no part of another, through crashes and power failures", async () => {
  for (let run = 0; run < breadth(40, 2000); run++) {
    const random = new Random(`${SEED} ${run}`);
    const disk = newDisk(`${SEED} disk ${run}`);
    const acknowledged: Change[][] = [];
    let unsure: Change[] = [];
    for (let life = 0; life < 12; life++) {
      let steps = random.below(random.chance(0.5) ? 8 : 60);
      let isAlive = true;
      const killed = new Promise<void>((resolve) => {
        disk.onChange = () => {
          if (steps-- > 0) return;
          isAlive = false;
          resolve();
        };
      });
      const work = async () => {
        const persistence = await open(
          disk.lend(RUNTIME, () => isAlive),
          { rewriteMinBytes: 200 },
        );
        const found = await contentsOf(persistence);
        // A write that was visible once must stay.
        if (found !== (await contentsAfter(...acknowledged))) acknowledged.push(unsure);
        expect(found, `run ${run}`).toBe(await contentsAfter(...acknowledged));
        for (;;) {
          unsure = Array.from({ length: 3 }, () => randomChange(random, 6));
          await persistence.write(unsure);
          acknowledged.push(unsure);
        }
      };
      const failure = work().catch((error) => {
        if (isAlive || !(error instanceof RingletError)) throw error;
      });
      await Promise.race([killed, failure]);
      await new Promise(setImmediate);
      if (random.chance(0.6)) disk.losePower();
    }
  }
});

describe("a damaged file", () => {
  const WRITES = [[put(1), put(0x10000, 2, 300)], [put(2)], [put(3)]];

  async function filled() {
    const disk = newDisk();
    const persistence = await open(disk);
    const ends: number[] = [];
    for (const changes of WRITES) {
      await persistence.write(changes);
      ends.push(await persistence.usedBytes());
    }
    return { disk, ends, files: disk.files(), least: persistence.transaction };
  }

  const CORRUPT = { code: "DATA_CORRUPT", message: expect.stringContaining(RECORDS_FILE) };

  it("is refused and left unchanged, whichever byte has changed", async () => {
    const { disk, ends, files } = await filled();
    for (let at = 0; at < ends[2]!; at++) {
      disk.damage(RECORDS_FILE, at, 1 << (at % 8));
      await expect(open(disk), `byte ${at}`).rejects.toMatchObject(CORRUPT);
      disk.damage(RECORDS_FILE, at, 1 << (at % 8));
    }
    expect(disk.files()).toEqual(files);
  });

  it("is told from a power failure by a later entry, or by the known transaction", async () => {
    const { disk, ends, files, least } = await filled();
    disk.losePower();
    disk.damage(RECORDS_FILE, ends[1]! - 1);
    await expect(open(disk)).rejects.toMatchObject(CORRUPT);
    disk.restore(files);
    disk.damage(RECORDS_FILE, ends[2]! - 1);
    await expect(open(disk, { least })).rejects.toMatchObject(CORRUPT);
    expect(await contentsOf(await open(disk))).toBe(await contentsAfter(...WRITES.slice(0, 2)));
  });

  it("is refused if it is truncated before the known transaction, or missing", async () => {
    const { disk, ends, least } = await filled();
    for (let length = ends[2]! - 1; length >= 0; length--) {
      disk.shorten(RECORDS_FILE, length);
      await expect(open(disk, { least })).rejects.toMatchObject(CORRUPT);
    }
    await expect(open(disk)).rejects.toMatchObject(CORRUPT);
    disk.lose(RECORDS_FILE);
    await expect(open(disk, { least })).rejects.toMatchObject(CORRUPT);
  });

  it("is set aside on request, and its intact entries are retained", async () => {
    const { disk, ends, least } = await filled();
    disk.damage(RECORDS_FILE, ends[0]! + 9);
    const damaged = disk.files()[RECORDS_FILE];
    await open(disk, { least: least + 5, acceptsLoss: true });
    disk.losePower();
    const reopened = await open(disk, { least: least + 5 });
    expect(await contentsOf(reopened)).toBe(await contentsAfter(WRITES[0]!, WRITES[2]!));
    expect(disk.files()[`${RECORDS_FILE}.damaged`]).toEqual(damaged);
  });

  it("returns a damaged page of hints, which has its own checksum", async () => {
    const disk = newDisk();
    const persistence = await open(disk);
    const key = Uint8Array.of(AREA.hints);
    await persistence.write([{ kind: "put", key, value: new Uint8Array(300) }]);
    disk.damage(RECORDS_FILE, (await persistence.usedBytes()) - 1, 1);
    expect((await persistence.get(key))!.at(-1)).toBe(1);
  });

  it("is noticed when a long value is read, and is not copied by a rewrite", async () => {
    const { disk, ends } = await filled();
    const persistence = await open(disk, { rewriteMinBytes: 1 });
    disk.damage(RECORDS_FILE, ends[0]! - 1);
    for (let count = 0; count < 20; count++) await persistence.write([put(2)]);
    await expect(persistence.get(keyOf(0x10000))).rejects.toMatchObject(CORRUPT);
  });
});

describe("a failing disk", () => {
  /** Returns a disk on which the changes that match `failing.steps` fail. */
  function failingDisk() {
    const disk = newDisk();
    const failing = { steps: /^$/, times: Number.POSITIVE_INFINITY, seen: [] as string[] };
    disk.onChange = (step) => {
      failing.seen.push(step);
      if (failing.steps.test(step) && failing.times-- > 0) {
        throw new RingletError("DISK_FAILED", "EIO");
      }
    };
    return { disk, failing };
  }

  it("gets a new file after a failed sync, and the write succeeds", async () => {
    const { disk, failing } = failingDisk();
    const persistence = await open(disk);
    Object.assign(failing, { steps: /^sync/, times: 1, seen: [] });
    await persistence.write([put(1)]);
    expect(failing.seen.filter((step) => step === `sync ${RECORDS_FILE}`)).toHaveLength(1);
    disk.losePower();
    expect(await contentsOf(await open(disk))).toBe(await contentsAfter([put(1)]));
  });

  it.each([/^sync/, /^append/, /^sync ringlet.records$|^rename/, /^sync (ringlet.records$|the)/])(
    "rejects a write while %s fails, and does not store it",
    async (steps) => {
      const { disk, failing } = failingDisk();
      const persistence = await open(disk);
      const stored = [put(1, 1, 500), put(3, 3, 500)];
      await persistence.write(stored);
      failing.steps = steps;
      await expect(persistence.write([put(2)])).rejects.toMatchObject({ code: "DISK_FAILED" });
      expect(await contentsOf(persistence)).toBe(await contentsAfter(stored));
      failing.steps = /^$/;
      await persistence.sync();
      expect(await contentsOf(await open(disk))).toBe(await contentsAfter(stored));
    },
  );

  it.each([/^create/, /^rename/])(
    "accepts writes while a compaction fails at %s",
    async (steps) => {
      const { disk, failing } = failingDisk();
      const persistence = await open(disk, { rewriteMinBytes: 1000 });
      Object.assign(failing, { steps, seen: [] });
      for (let count = 0; count < 100; count++) await persistence.write([put(1, count)]);
      expect(failing.seen.filter((step) => steps.test(step))).toHaveLength(4);
      expect(Object.keys(disk.files())).toEqual([RECORDS_FILE]);
      expect(await contentsOf(await open(disk))).toBe(await contentsAfter([put(1, 99)]));
    },
  );

  it("refuses only the write that does not fit", async () => {
    const disk = newDisk();
    const persistence = await open(disk);
    disk.maxBytes = 500;
    const [large, small] = [persistence.write([put(1, 1, 1000)]), persistence.write([put(2)])];
    await expect(large).rejects.toMatchObject({ code: "DISK_FULL" });
    await small;
    expect(await contentsOf(await open(disk))).toBe(await contentsAfter([put(2)]));
  });
});

it("writes bytes in proportion to the changes, and bounds its file", async () => {
  const disk = newDisk();
  const lent = disk.lend(RUNTIME);
  let copiedBytes = 0;
  const rename: Disk["rename"] = (from, to) => {
    copiedBytes += lent.size(from);
    lent.rename(from, to);
  };
  const persistence = await open({ ...lent, rename }, { rewriteMinBytes: 1000 });
  const [records, valueBytes, rounds] = [200, 1000, 5];
  for (let count = 0; count < records * rounds; count++) {
    await persistence.write([put(count % records, count, valueBytes)]);
    expect(disk.usedBytes).toBeLessThan(3.2 * records * valueBytes);
  }
  expect(copiedBytes).toBeLessThan(rounds * records * valueBytes);
});

describe("a file that needs several steps to compact", () => {
  const MEGABYTE = 2 ** 20;
  const remove = (number: number): Change => ({ kind: "delete", key: keyOf(number) });

  /** Stores the records 0 to `count - 1`, of 1 MiB each. */
  async function filled(count: number) {
    const disk = newDisk();
    const persistence = await open(disk);
    for (let at = 0; at < count; at++) await persistence.write([put(at, at, MEGABYTE)]);
    const steps: string[] = [];
    disk.onChange = (step) => void steps.push(step);
    const copies = () => steps.filter((step) => step.startsWith("rename")).length;
    return { disk, persistence, steps, copies };
  }

  const firstBytesOf = async (persistence: Persistence) =>
    (await persistence.scan(keyOf(0), keyOf(1000))).map(({ value }) => value[0]);

  it("is not copied while its records are being deleted", async () => {
    const { disk, persistence, steps } = await filled(12);
    for (let at = 0; at < 7; at++) await persistence.write([remove(at)]);
    expect(steps.filter((step) => step.includes(".new"))).toEqual([]);
    await persistence.write([{ kind: "clear", from: keyOf(0), to: keyOf(12) }]);
    await persistence.close();
    expect(disk.usedBytes).toBeLessThan(1000);
  });

  it("commits writes between the steps, and the new file has them", async () => {
    const { disk, persistence, copies } = await filled(10);
    await persistence.write([put(10, 0, 11 * MEGABYTE), remove(10)]);
    await persistence.write([put(10, 0, MEGABYTE), remove(10)]);
    // The first two records have been copied, and the last two have not.
    await persistence.write([put(0, 50), remove(1), put(8, 80), remove(9)]);
    expect(copies()).toBe(0);
    await expect.poll(copies).toBe(1);
    await persistence.close();
    disk.losePower();
    for (const each of [persistence, await open(disk)]) {
      expect(await firstBytesOf(each)).toEqual([50, 2, 3, 4, 5, 6, 7, 80]);
    }
  });
});

it("syncs concurrent writes together", async () => {
  const disk = newDisk();
  const persistence = await open(disk);
  const steps: string[] = [];
  disk.onChange = (step) => void steps.push(step);
  await Promise.all(Array.from({ length: 100 }, (_, at) => persistence.write([put(at)])));
  await persistence.close();
  expect(steps).toEqual([`append to ${RECORDS_FILE}`, `sync ${RECORDS_FILE}`]);
});
