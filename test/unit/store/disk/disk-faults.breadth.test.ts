/**
 * Tests a persisted table when its disk is full, fails, is corrupt or belongs to another node, and
 * when power is lost.
 */
import { describe, expect, test } from "vitest";
import type { Owner } from "../../../../src/store/disk/files.ts";
import type { FsyncMode } from "../../../../src/store/disk/persisted-table.ts";
import { RandomSource } from "../random-source.ts";
import { newDisk, PersistedStore } from "./persisted.ts";

/** Writes as a client does that waits for its reply; whether it has come. */
async function write(kept: PersistedStore, ...words: string[]): Promise<boolean> {
  kept.harness.raw(...words);
  let outcome: boolean | undefined;
  if (kept.table.isSettled) return kept.isAlive;
  const asked = kept.table.whenSettled((round, isKept) => {
    if (round >= asked) outcome = isKept;
  });
  while (outcome === undefined && kept.isAlive) await kept.runtime.advance(1);
  return outcome === true && kept.isAlive;
}

/**
 * The writes that were answered before the power went, at any change of the disk, and that are gone
 * afterwards.
 */
async function answeredAndLost(seed: number, fsync: FsyncMode): Promise<string[]> {
  const random = new RandomSource(seed);
  const disk = newDisk(String(seed));
  const kept = new PersistedStore({ disk, fsync, minChangedBytes: 3000 });
  await kept.begin();
  let untilLoss = random.below(120);
  disk.onChange = () => {
    if (untilLoss-- === 0) kept.kill();
  };
  let answered = 0;
  for (let i = 1; kept.isAlive && i < 400; i++) {
    if (await write(kept, "set", `key${i % KEYS}`, String(i))) answered = i;
    if (random.chance(0.1)) await kept.runtime.advance(1100);
  }
  kept.kill();
  disk.onChange = () => {};
  disk.losePower();
  const next = new PersistedStore({ disk, fsync });
  const missing: string[] = [];
  for (let i = Math.max(1, answered - KEYS + 1); i <= answered; i++) {
    if (!(Number(next.harness.run("get", `key${i % KEYS}`)) >= i)) missing.push(`write ${i}`);
  }
  // A node that has lost data must know that.
  if (missing.length !== 0) expect(next.restored.isWhole).toBe(false);
  return missing;
}

const KEYS = 20;
const SEEDS = Array.from({ length: 30 }, (_, seed) => seed);

describe("a power loss", () => {
  test("at any point loses no acknowledged write with fsync always", async () => {
    for (const seed of SEEDS) {
      expect(await answeredAndLost(seed, "always"), `seed ${seed}`).toEqual([]);
    }
  });

  test("loses acknowledged writes that were not yet synced (negative control)", async () => {
    let found = 0;
    for (const seed of SEEDS) found += (await answeredAndLost(seed, "everysec")).length;
    expect(found).toBeGreaterThan(0);
  });

  test("can lose the last second with fsync everysec, and the restart reports possible loss", async () => {
    const disk = newDisk();
    const kept = new PersistedStore({ disk });
    await kept.begin();
    await write(kept, "set", "old", "1");
    await kept.runtime.advance(1100);
    await write(kept, "set", "new", "x".repeat(5000));
    kept.kill();
    disk.losePower();
    const next = new PersistedStore({ disk });
    expect(next.restored.isWhole).toBe(false);
    expect(next.harness.run("get", "old")).toBe("1");
  });

  test.each(["always", "everysec"] as const)(
    "at any point of crash recovery leaves a loadable directory with fsync %s",
    async (fsync) => {
      for (const seed of SEEDS) {
        const disk = newDisk(String(seed));
        const first = new PersistedStore({ disk, fsync });
        await first.begin();
        const answered = await write(first, "set", "key", "x".repeat(2000));
        expect(answered).toBe(true);
        first.kill();
        const second = new PersistedStore({ disk, fsync });
        expect(second.restored.isWhole).toBe(true);
        let untilLoss = seed % 10;
        disk.onChange = () => {
          if (untilLoss-- === 0) second.kill();
        };
        let isBegun = false;
        void second.table.begin().then(() => {
          isBegun = true;
        });
        for (let ms = 0; ms < 50; ms++) await second.runtime.advance(1);
        second.kill();
        disk.onChange = () => {};
        disk.losePower();
        const third = new PersistedStore({ disk, fsync });
        const isThere = third.harness.run("strlen", "key") === 2000;
        if (isBegun || fsync === "always") expect(isThere, `seed ${seed}`).toBe(true);
        if (!isThere) expect(third.restored.isWhole).toBe(false);
      }
    },
  );

  test("loses nothing after a clean shutdown", async () => {
    const disk = newDisk();
    const kept = new PersistedStore({ disk, fsync: "no" });
    await kept.begin();
    await write(kept, "set", "a", "1");
    await kept.close();
    disk.losePower();
    const next = new PersistedStore({ disk });
    expect(next.restored.isWhole).toBe(true);
    expect(next.harness.run("get", "a")).toBe("1");
  });
});

describe("a full disk", () => {
  test("makes the node refuse writes but serve reads, and loses no acknowledged write", async () => {
    const disk = newDisk();
    const kept = new PersistedStore({ disk, reserveBytes: 20_000 });
    await kept.begin();
    disk.maxBytes = disk.usedBytes + 3000;
    let answered = 0;
    while (kept.harness.store.refusal === undefined) {
      expect(await write(kept, "set", `key${answered}`, "v".repeat(500))).toBe(true);
      answered++;
    }
    expect(answered).toBeGreaterThan(3);
    expect(kept.harness.run("set", "more", "1")).toMatchObject({ error: expect.any(String) });
    expect(kept.harness.run("get", "key1")).toBe("v".repeat(500));
    expect(kept.table.isSettled).toBe(true);

    kept.kill();
    const next = new PersistedStore({ disk, reserveBytes: 20_000 });
    await next.begin();
    expect(next.harness.run("dbsize")).toBe(answered);
    expect(next.harness.store.refusal).toContain("MISCONF");
    disk.maxBytes = Number.POSITIVE_INFINITY;
    await next.runtime.advance(1100);
    expect(next.harness.run("set", "more", "1")).toBe("OK");
  });

  test("fails a pending write that exceeds the reserve, and the node recovers once space is free", async () => {
    const disk = newDisk();
    const kept = new PersistedStore({ disk });
    await kept.begin();
    disk.maxBytes = disk.usedBytes;
    expect(await write(kept, "set", "a", "v".repeat(50_000))).toBe(false);
    expect(kept.table.isSettled).toBe(true);
    disk.maxBytes = Number.POSITIVE_INFINITY;
    await kept.runtime.advance(1100);
    expect(await write(kept, "set", "b", "1")).toBe(true);
    kept.kill();
    expect(new PersistedStore({ disk }).harness.run("dbsize")).toBe(2);
  });
});

describe("a data directory", () => {
  async function written(): Promise<ReturnType<typeof newDisk>> {
    const disk = newDisk();
    const kept = new PersistedStore({ disk });
    await kept.begin();
    for (let i = 0; i < 20; i++) {
      await write(kept, "set", `key${i}`, "value");
      await kept.runtime.advance(200);
    }
    kept.kill();
    return disk;
  }

  test("is refused and left unchanged if it is damaged before the last write", async () => {
    const disk = await written();
    const { files } = disk;
    const name = "changes-00000001";
    for (const at of [3, 40, 100, 500, 900]) {
      disk.damage(name, at);
      const before = files();
      expect(() => new PersistedStore({ disk }), `byte ${at}`).toThrow(
        expect.objectContaining({ code: at < 16 ? "DATA_FOREIGN" : "DATA_CORRUPT" }),
      );
      expect(files()).toEqual(before);
      disk.damage(name, at);
    }
    expect(new PersistedStore({ disk }).harness.run("dbsize")).toBe(20);
  });

  test("with damage in unsynced data is refused after a crash, but truncated after a power loss", async () => {
    const disk = newDisk();
    const kept = new PersistedStore({ disk });
    await kept.begin();
    const before = disk.files()["changes-00000001"]!.length;
    for (let i = 0; i < 3; i++) await write(kept, "set", `key${i}`, "value");
    kept.kill();
    disk.damage("changes-00000001", before + 40);
    expect(() => new PersistedStore({ disk })).toThrow(
      expect.objectContaining({ code: "DATA_CORRUPT" }),
    );
    disk.losePower();
    expect(new PersistedStore({ disk }).harness.run("dbsize")).toBe(0);
  });

  test("of another node is refused with an error that names both nodes", async () => {
    const disk = await written();
    const owner = { cluster: "shop", node: "the node dc1/r1 with the token 7" };
    expect(() => new PersistedStore({ disk, owner })).toThrow(
      /a standalone node.*the node dc1\/r1 with the token 7 of the cluster shop/,
    );
  });

  test("written with the other hsieh hash variant is refused unchanged, and the error names the setting", async () => {
    const member = { cluster: "shop", node: "the node dc1/r1 with the token 7" };
    // Earlier releases say nothing of it, as members with hsieh_signed.
    const owners: readonly Owner[] = [member, { ...member, hash: "hsieh" }];
    for (const [i, owner] of owners.entries()) {
      const disk = newDisk();
      const kept = new PersistedStore({ disk, owner });
      await kept.begin();
      await write(kept, "set", "key", "value");
      await kept.close();
      const before = disk.files();
      expect(() => new PersistedStore({ disk, owner: owners[1 - i]! })).toThrow(
        expect.objectContaining({
          code: "DATA_HASH",
          message: expect.stringMatching(
            i === 0 ? /set hash: hsieh_signed on .* export a snapshot/ : /set hash: hsieh on/,
          ),
        }),
      );
      expect(disk.files()).toEqual(before);
      expect(new PersistedStore({ disk, owner }).harness.run("dbsize")).toBe(1);
    }
  });

  test("with a missing file is refused", async () => {
    const disk = await written();
    new PersistedStore({ disk }).kill();
    disk.lend(new PersistedStore().runtime).remove("changes-00000001");
    expect(() => new PersistedStore({ disk })).toThrow(
      expect.objectContaining({ code: "DATA_CORRUPT" }),
    );
  });
});
