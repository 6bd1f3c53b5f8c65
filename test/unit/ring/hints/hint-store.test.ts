/** Tests hint storage: pages by member and range, size and age limits, and restarts. */
import { describe, expect, test } from "vitest";
import { compareBytes } from "../../../../src/base/compare-bytes.ts";
import { encodeBatch, encodeWrite } from "../../../../src/link/frame.ts";
import {
  decodeHintKey,
  encodeHintKey,
  HINT_HEAD_BYTES,
  hintsOf,
  putHintHead,
  readHintHead,
} from "../../../../src/ring/hints/hint-pages.ts";
import { HINT_PAGE_BYTES, HintStore } from "../../../../src/ring/hints/hint-store.ts";
import { MemoryPersistence } from "../../../../src/store/memory-persistence.ts";

const OWNERS = ["dc/rack1/0", "dc/rack1/01", "dc/rack2/0"];
const KIB = 1024;

function open(persistence = new MemoryPersistence(), owners: readonly string[] = OWNERS) {
  const limits = { memberBytes: 200 * KIB, totalBytes: 300 * KIB, windowMs: 1000 };
  const lacks: [link: number, oldest: bigint][] = [];
  const time = { now: 5000 };
  const hints = new HintStore({
    persistence,
    owners,
    now: () => time.now,
    limits: () => limits,
    lacks: (link, oldest) => lacks.push([link, oldest]),
  });
  const add = (link: number, name: string, ms: number, rangeEnd = 7n, valueBytes = 1) => {
    const frame = frameOf(name, ms, valueBytes);
    // As they lie in the kernel's memory: among others.
    const source = new Uint8Array(frame.length + 20);
    source.set(frame, 10);
    hints.add(link, rangeEnd, source, 10, frame.length, ms);
  };
  return { hints, add, lacks, time, limits, persistence };
}

function frameOf(name: string, ms: number, valueBytes = 1): Uint8Array {
  const key = new TextEncoder().encode(name);
  const value = new Uint8Array(valueBytes);
  return encodeWrite({
    database: 0,
    flags: 0,
    expiry: 0n,
    node: 0,
    key,
    value,
    stamp: BigInt(ms) << 16n,
  });
}

/** Everything that waits for a member, as it is delivered. */
async function drain(hints: HintStore, link: number): Promise<string> {
  const parts: Uint8Array[] = [];
  for (;;) {
    const batch = await hints.next(link, 256 * KIB);
    if (batch === undefined) return Buffer.concat(parts).toString("latin1");
    parts.push(...batch.parts);
    hints.deliver(batch);
  }
}

const text = (...frames: Uint8Array[]): string => Buffer.concat(frames).toString("latin1");

test("each write of a batch counts as a hint", async () => {
  const { hints } = open();
  const writes = ["a", "b", "c"].map((name) => frameOf(name, 1));
  const batch = encodeBatch({ database: 0, stamp: 1n << 16n, node: 0, writes });
  hints.add(0, 7n, batch, 0, batch.length, 1);
  expect(hints.waiting(0).hints).toBe(3);
  expect(await drain(hints, 0)).toBe(text(batch));
  expect([hints.waiting(0).hints, hints.kept, hints.delivered]).toEqual([0, 3, 3]);
});

describe("hint keys and page headers", () => {
  test("round-trip through encoding and decoding", () => {
    const name = { owner: "dc/räck/12", rangeEnd: (5n << 64n) | 9n, page: 77 };
    expect(decodeHintKey(encodeHintKey(name))).toEqual(name);
    expect(decodeHintKey(Uint8Array.of(0x20, 1, 2))).toBeUndefined();
    const page = new Uint8Array(HINT_HEAD_BYTES);
    putHintHead(page, { hints: 3, writtenAt: 1e12, oldest: 5n << 20n });
    expect(readHintHead(page)).toEqual({ hints: 3, writtenAt: 1e12, oldest: 5n << 20n });
    expect(readHintHead(page.subarray(1))).toBeUndefined();
  });

  test("sort by member, range and page, even if member names share a prefix", () => {
    const keys = OWNERS.flatMap((owner) =>
      [3n, 1n << 70n].flatMap((rangeEnd) =>
        [0, 1, 300].map((page) => encodeHintKey({ owner, rangeEnd, page })),
      ),
    );
    const [from, to] = hintsOf(OWNERS[0]!);
    const isIn = (key: Uint8Array) => compareBytes(key, from) >= 0 && compareBytes(key, to) < 0;
    expect(keys.map(isIn)).toEqual(keys.map((_, i) => i < 6));
    for (let i = 1; i < 6; i++) expect(compareBytes(keys[i - 1]!, keys[i]!)).toBeLessThan(0);
  });
});

describe("hints", () => {
  test("are delivered unchanged and in order per range, and deleted once acknowledged", async () => {
    const { hints, add, persistence } = open();
    add(0, "a", 10);
    add(0, "other range", 11, 8n);
    add(0, "b", 12);
    add(2, "other member", 13);
    const batch = await hints.next(0, 256 * KIB);
    expect(text(...batch!.parts)).toBe(text(frameOf("a", 10), frameOf("b", 12)));
    // It is there until then, and the same again.
    expect(hints.waiting(0).hints).toBe(3);
    expect(text(...(await hints.next(0, 256 * KIB))!.parts)).toBe(text(...batch!.parts));
    add(0, "c", 14);
    hints.deliver(batch!);
    expect(hints.waiting(0).hints).toBe(2);
    const rest = await drain(hints, 0);
    expect(rest).toBe(text(frameOf("c", 14), frameOf("other range", 11)));
    expect(hints.waiting(0)).toEqual({ hints: 0, bytes: 0, since: undefined, isFull: false });
    expect(hints.delivered).toBe(4);
    expect(await drain(hints, 2)).toBe(text(frameOf("other member", 13)));
    expect(hints.bytes).toBe(0);
    expect(await persistence.usedBytes()).toBe(0);
  });

  test("are delivered in batches of bounded size, without splitting a large hint", async () => {
    const { hints, add, limits } = open();
    Object.assign(limits, { memberBytes: 1e9, totalBytes: 1e9 });
    const expected: Uint8Array[] = [];
    for (let i = 0; i < 300; i++) {
      const valueBytes = i === 100 ? 3 * HINT_PAGE_BYTES : 997;
      add(0, `k${i}`, i, 7n, valueBytes);
      expected.push(frameOf(`k${i}`, i, valueBytes));
    }
    const sizes: number[] = [];
    const parts: Uint8Array[] = [];
    for (;;) {
      const batch = await hints.next(0, 2 * HINT_PAGE_BYTES);
      if (batch === undefined) break;
      sizes.push(batch.bytes);
      parts.push(...batch.parts);
      hints.deliver(batch);
    }
    expect(text(...parts)).toBe(text(...expected));
    expect(sizes.filter((bytes) => bytes > 2 * HINT_PAGE_BYTES)).toHaveLength(1);
  });

  test("survive a restart once they are saved", async () => {
    const first = open();
    first.add(0, "a", 10);
    first.hints.save();
    first.add(0, "b", 11);
    first.add(2, "c", 12, 9n);
    first.hints.save();
    first.add(0, "lost", 13);
    const second = open(first.persistence);
    await second.hints.load();
    expect(second.hints.waiting(0)).toMatchObject({ hints: 2, since: 5000 });
    expect(second.hints.oldestOf(0)).toBe(10n << 16n);
    expect(second.hints.bytes).toBeGreaterThan(0);
    second.add(0, "d", 14);
    expect(await drain(second.hints, 0)).toBe(
      text(frameOf("a", 10), frameOf("b", 11), frameOf("d", 14)),
    );
    expect(await drain(second.hints, 2)).toBe(text(frameOf("c", 12)));
    expect(second.hints.bytes).toBe(0);
  });

  test("for a removed member are dropped at the next start", async () => {
    const first = open();
    first.add(0, "a", 10);
    first.add(2, "b", 10);
    first.hints.save();
    const second = open(first.persistence, [OWNERS[2]!]);
    await second.hints.load();
    expect(second.hints.dropped.left).toBe(1);
    expect(await drain(second.hints, 0)).toBe(text(frameOf("b", 10)));
    expect(await first.persistence.usedBytes()).toBe(0);
  });
});

describe("hints that cannot be stored", () => {
  test("are dropped and reported at the size limit, and accepted again once half of the space is free", async () => {
    const { hints, add, lacks } = open();
    for (let i = 0; i < 250; i++) add(0, `k${i}`, 100 + i, 7n, 1000);
    const { hints: kept, bytes } = hints.waiting(0);
    expect(bytes).toBeLessThanOrEqual(200 * KIB);
    expect(hints.dropped.full).toBe(250 - kept);
    expect(lacks[0]).toEqual([0, BigInt(100 + kept) << 16n]);
    expect(hints.isFull(0)).toBe(true);
    // Another member has room of its own, up to the bound of all.
    for (let i = 0; i < 250; i++) add(1, `k${i}`, 100 + i, 7n, 1000);
    expect(hints.bytes).toBeLessThanOrEqual(300 * KIB);
    expect(hints.bytes).toBeGreaterThan(250 * KIB);
    hints.deliver((await hints.next(0, 64 * KIB))!);
    const before = hints.waiting(0).hints;
    add(0, "too soon", 500);
    expect(hints.waiting(0).hints).toBe(before);
    await drain(hints, 0);
    await drain(hints, 1);
    add(0, "again", 600);
    expect(hints.isFull(0)).toBe(false);
    expect(await drain(hints, 0)).toBe(text(frameOf("again", 600)));
  });

  test("are all dropped when the oldest expires, and the member must copy from the oldest stamp", async () => {
    const { hints, add, lacks, time, persistence } = open();
    add(0, "a", 20);
    add(0, "older stamp", 10, 8n);
    time.now += 900;
    add(0, "b", 30);
    add(2, "c", 30);
    expect(hints.expire()).toEqual([]);
    time.now += 101;
    expect(hints.expire()).toEqual([0]);
    expect(lacks).toEqual([[0, 10n << 16n]]);
    expect(hints.dropped.expired).toBe(3);
    expect(hints.waiting(0).hints).toBe(0);
    expect(hints.waiting(2).hints).toBe(1);
    await drain(hints, 2);
    expect(await persistence.usedBytes()).toBe(0);
  });

  test("are reported and never delivered if a bit of their page is flipped, before or after a restart", async () => {
    for (const isRestarted of [false, true]) {
      for (let at = 0; at < 100; at += 3) {
        const first = open();
        first.add(0, "a", 10);
        first.hints.save();
        first.add(2, "b", 20);
        first.hints.save();
        const [page] = await first.persistence.scan(...hintsOf(OWNERS[0]));
        const byte = at % page!.value.length;
        page!.value[byte]! ^= 1 << (at % 8);
        const { hints, lacks } = isRestarted ? open(first.persistence) : first;
        if (isRestarted) await hints.load();
        expect(await drain(hints, 0), `byte ${byte}`).toBe("");
        expect(lacks, `byte ${byte}`).toEqual([[0, isRestarted ? 0n : 10n << 16n]]);
        expect(hints.dropped.disk).toBe(1);
        expect(await drain(hints, 2)).toBe(text(frameOf("b", 20)));
      }
    }
  });

  test("are reported if the disk is full, and the other hints are still delivered", async () => {
    const { hints, add, lacks, persistence } = open();
    add(0, "a", 10);
    hints.save();
    persistence.maxBytes = 200;
    add(2, "b", 20, 7n, 500);
    hints.save();
    await hints.next(2, KIB);
    expect(lacks).toEqual([[2, 20n << 16n]]);
    expect(hints.dropped.disk).toBe(1);
    expect(hints.waiting(2).hints).toBe(0);
    expect(await drain(hints, 0)).toBe(text(frameOf("a", 10)));
  });
});

test("a batch that is acknowledged after its member lost its data does not remove newer hints", async () => {
  const { hints, add, lacks } = open();
  add(0, "a", 10);
  const batch = await hints.next(0, KIB);
  hints.drop(0, "forgotten", false);
  add(0, "b", 20);
  hints.deliver(batch!);
  expect(hints.delivered).toBe(0);
  expect(lacks).toEqual([]);
  expect(await drain(hints, 0)).toBe(text(frameOf("b", 20)));
});
