/**
 * Tests hint delivery to a nearby member: one batch at a time, within the rate limit, at lower
 * priority than clients, and with retries.
 */
import { describe, expect, test } from "vitest";
import { RingletError } from "../../../../src/base/errors.ts";
import { SILENT } from "../../../../src/base/logger.ts";
import { encodeWrite } from "../../../../src/link/frame.ts";
import { HintDelivery } from "../../../../src/ring/hints/hint-delivery.ts";
import { HINT_PAGE_BYTES, HintStore } from "../../../../src/ring/hints/hint-store.ts";
import { MemoryPersistence } from "../../../../src/store/memory-persistence.ts";
import type { Change } from "../../../../src/store/persistence.ts";
import { settle, TestRuntime } from "../../server/node-under-test.ts";
import { nearWindow } from "../transfer/near-window.ts";

const ALL = 1e9;

/** Resolves when the pages that were kept are written, however many they are. */
const written = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Takes for ever to say that something is deleted. */
class SlowToDelete extends MemoryPersistence {
  override write(changes: readonly Change[], sync: boolean): Promise<void> {
    const written = super.write(changes, sync);
    return changes.some(({ kind }) => kind === "delete") ? new Promise(() => {}) : written;
  }
}

function open(persistence = new MemoryPersistence()) {
  const runtime = new TestRuntime();
  /** The members that were told to copy writes. */
  const copying = new Set<number>();
  const warnings: [message: string, fields: unknown][] = [];
  const hints = new HintStore({
    persistence,
    owners: ["one", "other"],
    lacks: (link) => copying.add(link),
    now: () => runtime.now(),
    limits: () => ({ memberBytes: ALL, totalBytes: ALL, windowMs: ALL }),
  });
  const sent: { link: number; bytes: number; atMs: number }[] = [];
  const state = { isFree: true, isBusy: false, bytesPerSecond: ALL, answerMs: 1, fails: false };
  /** The error codes of the requests that the member cannot read, by their position in `sent`. */
  const unreadable = new Map<number, string>();
  const delivered: [link: number, hints: number][] = [];
  const delivery = new HintDelivery({
    runtime,
    hints,
    log: { ...SILENT, warn: (message, fields) => void warnings.push([message, fields]) },
    nameOf: (link) => `member ${link}`,
    windowOf: () => nearWindow(runtime),
    isFree: () => state.isFree,
    isBusy: () => state.isBusy,
    bytesPerSecond: () => state.bytesPerSecond,
    send: (link, parts) => {
      const bytes = parts.reduce((sum, { length }) => sum + length, 0);
      const code = unreadable.get(sent.length);
      sent.push({ link, bytes, atMs: runtime.monotonic() });
      return new Promise((resolve, reject) => {
        runtime.after(state.answerMs, () => {
          if (state.fails) reject(new RingletError("LINK_LOST", "the link is lost"));
          else if (code !== undefined) reject(new RingletError(code, "the hints are malformed"));
          else resolve(undefined);
        });
      });
    },
    delivered: (link, count) => delivered.push([link, count]),
  });
  /** Keeps so many pages for a member. */
  const keep = (link: number, pages: number) => {
    const value = new Uint8Array(HINT_PAGE_BYTES - 100);
    const key = new Uint8Array(1);
    const frame = encodeWrite({
      database: 0,
      flags: 0,
      stamp: 1n,
      expiry: 0n,
      node: 0,
      key,
      value,
    });
    for (let i = 0; i < pages; i++) hints.add(link, 1n, frame, 0, frame.length, 0);
  };
  /** Lets a delivery to the first member start, and waits until it may be retried. */
  const attempt = async () => {
    delivery.consider(0);
    await written();
    await runtime.advance(1100);
  };
  const observed = { sent, delivered, copying, warnings };
  return { runtime, hints, delivery, state, unreadable, keep, attempt, ...observed };
}

describe("hints", () => {
  test("are sent one batch at a time, each after the previous one is acknowledged", async () => {
    const { runtime, hints, delivery, sent, delivered, keep } = open();
    keep(0, 9);
    delivery.consider(0);
    delivery.consider(0);
    delivery.consider(1);
    await settle();
    expect(sent).toHaveLength(1);
    expect(hints.waiting(0).hints).toBe(9);
    await runtime.advance(1);
    expect(sent).toHaveLength(2);
    expect(hints.waiting(0).hints).toBeLessThan(9);
    await runtime.advance(100);
    expect(delivered).toEqual([[0, 9]]);
    expect(hints.isWaiting(0)).toBe(false);
  });

  test("continue to be sent while the disk deletes acknowledged hints", async () => {
    const { runtime, delivery, delivered, keep } = open(new SlowToDelete());
    keep(0, 9);
    delivery.consider(0);
    await settle();
    await runtime.advance(100);
    expect(delivered).toEqual([[0, 9]]);
  });

  test("are kept if they are not acknowledged, and resent after a second", async () => {
    const { runtime, hints, delivery, sent, state, delivered, keep } = open();
    keep(0, 1);
    state.fails = true;
    delivery.consider(0);
    await written();
    await runtime.advance(1);
    expect(hints.waiting(0).hints).toBe(1);
    state.fails = false;
    delivery.consider(0);
    await written();
    await runtime.advance(998);
    expect(sent).toHaveLength(1);
    await runtime.advance(2);
    delivery.consider(0);
    await written();
    await runtime.advance(1);
    expect(sent).toHaveLength(2);
    expect(delivered).toEqual([[0, 1]]);
  });

  test.each(["BAD_HINTS", "BAD_FRAME"])(
    "are dropped if the member cannot read them (%s), and do not block the later ones",
    async (code) => {
      const { hints, unreadable, delivered, copying, warnings, keep, attempt } = open();
      keep(0, 9);
      unreadable.set(0, code);
      await attempt();
      expect(hints.isWaiting(0)).toBe(false);
      expect([...copying]).toEqual([0]);
      const { disk: dropped } = hints.dropped;
      expect(dropped).toBeGreaterThan(0);
      expect(dropped).toBeLessThan(9);
      expect(delivered).toEqual([[0, 9 - dropped]]);
      expect(warnings).toEqual([
        [expect.stringContaining("could not read"), { node: "member 0", hints: dropped }],
      ]);
    },
  );

  test("cause one warning with the reason if five attempts in a row fail", async () => {
    const { hints, state, copying, warnings, keep, attempt } = open();
    const fail = async (times: number) => {
      keep(0, 1);
      state.fails = true;
      for (let i = 0; i < times; i++) await attempt();
      state.fails = false;
      await attempt();
      expect(hints.isWaiting(0)).toBe(false);
    };
    await fail(4);
    await fail(4);
    expect(warnings).toEqual([]);
    await fail(12);
    expect(warnings).toEqual([
      [
        expect.stringContaining("cannot be delivered"),
        { node: "member 0", reason: "the link is lost" },
      ],
    ]);
    expect([...copying]).toEqual([]);
  });

  test("are not sent while the link accepts no requests", async () => {
    const { runtime, hints, delivery, sent, state, keep } = open();
    keep(0, 9);
    delivery.consider(0);
    await settle();
    state.isFree = false;
    await runtime.advance(100);
    expect(sent).toHaveLength(1);
    delivery.consider(0);
    await written();
    await runtime.advance(100);
    expect(sent).toHaveLength(1);
    state.isFree = true;
    delivery.consider(0);
    await written();
    await runtime.advance(100);
    expect(hints.isWaiting(0)).toBe(false);
  });

  test("are sent no faster than the rate limit", async () => {
    const { runtime, delivery, sent, state, keep } = open();
    keep(0, 40);
    state.bytesPerSecond = 10 * HINT_PAGE_BYTES;
    delivery.consider(0);
    await written();
    await runtime.advance(2000);
    const bytes = sent.reduce((sum, batch) => sum + batch.bytes, 0);
    expect(bytes).toBeGreaterThan(18 * HINT_PAGE_BYTES);
    // The one that is under way was not counted yet.
    expect(bytes).toBeLessThan(26 * HINT_PAGE_BYTES);
  });

  test("pause for three times the duration of a batch while clients are waiting", async () => {
    const { runtime, delivery, sent, state, keep } = open();
    keep(0, 40);
    Object.assign(state, { isBusy: true, answerMs: 10 });
    delivery.consider(0);
    await written();
    await runtime.advance(119);
    expect(sent.map(({ atMs }) => atMs)).toEqual([0, 40, 80]);
    state.isBusy = false;
    await runtime.advance(31);
    expect(sent.map(({ atMs }) => atMs).slice(3)).toEqual([120, 130, 140, 150]);
  });
});
