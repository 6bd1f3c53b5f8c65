// Tests the pool of large buffers, and the writers that borrow from it.
import { describe, expect, it } from "vitest";
import { BufferPool } from "../../../src/base/buffer-pool.ts";
import { GrowingBytes } from "../../../src/base/growing-bytes.ts";
import { ReplyTooLong, RespWriter } from "../../../src/codec/resp-writer.ts";
import type { ClientMemory } from "../../../src/doors/client-memory.ts";
import { InputBlocks } from "../../../src/doors/resp/input-blocks.ts";
import { processBuffers } from "../../../src/runtime/node/process-buffers.ts";
import { LogMemory } from "../../../src/strict/log/log-memory.ts";

const MIB = 1024 * 1024;

function newPool(maxFreeBytes = 16 * MIB) {
  const timers: (() => void)[] = [];
  const discarded: ArrayBuffer[] = [];
  const pool = new BufferPool({
    maxFreeBytes,
    afterIdle: (task) => timers.push(task),
    discard: (buffer) => discarded.push(buffer),
    overwrites: true,
  });
  return { pool, timers, discarded };
}

const filled = (length: number, byte: number) => new Uint8Array(length).fill(byte);
const isSame = (one: Uint8Array, other: Uint8Array) => Buffer.compare(one, other) === 0;

describe("BufferPool", () => {
  it("reuses a returned buffer for a similar length, but not for a much shorter or a longer one", () => {
    const { pool } = newPool();
    const first = pool.take(1_000_000);
    pool.give(first.subarray(0, 10));
    expect(pool.take(100_000).buffer === first.buffer).toBe(false);
    expect(pool.take(MIB + 1).buffer === first.buffer).toBe(false);
    expect(pool.take(900_000).buffer === first.buffer).toBe(true);
    expect(pool.take(900_000).buffer === first.buffer).toBe(false);
  });

  it("discards the oldest buffers beyond its limit", () => {
    const { pool, discarded } = newPool(2 * MIB);
    const buffers = [MIB, MIB, MIB, 3 * MIB].map((bytes) => pool.take(bytes));
    for (const buffer of buffers) pool.give(buffer);
    expect(pool.freeBytes).toBe(2 * MIB);
    expect(discarded.map((one) => buffers.findIndex(({ buffer }) => buffer === one))).toEqual([
      0, 3,
    ]);
  });

  it("discards the buffers that stay unused, and then needs no timer", () => {
    const { pool, timers } = newPool();
    for (const bytes of [MIB, 4 * MIB]) pool.give(pool.take(bytes));
    timers.pop()!();
    pool.give(pool.take(MIB));
    timers.pop()!();
    expect(pool.freeBytes).toBe(MIB);
    timers.pop()!();
    expect([pool.freeBytes, timers.length]).toEqual([0, 0]);
  });

  it("frees the memory of an idle process without a garbage collection", async () => {
    const buffer = processBuffers().take(3 * MIB);
    processBuffers().give(buffer);
    await expect.poll(() => buffer.buffer.byteLength).toBe(0);
  });
});

describe("the borrowers", () => {
  it("GrowingBytes preserves its contents while it grows, and returns every buffer", () => {
    const { pool } = newPool();
    const bytes = new GrowingBytes(16, undefined, pool);
    const parts = [10, 300_000, MIB].map((length, at) => filled(length, at + 1));
    for (const part of parts) bytes.add(part);
    expect(isSame(bytes.taken, Buffer.concat(parts))).toBe(true);
    const [before, { length }] = [pool.freeBytes, bytes.bytes];
    bytes.release();
    expect([before > 300_000, pool.freeBytes - before, bytes.bytes.length]).toEqual([
      true,
      length,
      16,
    ]);
  });

  it("RespWriter enforces its limit although the borrowed buffer is longer", () => {
    const { pool } = newPool();
    const writer = new RespWriter(pool);
    writer.limitBytes = 100_000;
    writer.raw(filled(100_000, 1));
    expect(() => writer.ok()).toThrow(ReplyTooLong);
    writer.clear();
    expect(pool.freeBytes).toBeGreaterThan(100_000);
  });

  it("LogMemory returns a long command only after the log has released it and its messages are sent", () => {
    const { pool } = newPool();
    const memory = new LogMemory(pool);
    const [first, second] = [1, 2].map((index) => memory.keep(filled(MIB, index), index));
    memory.free(1);
    expect(isSame(first!, filled(MIB, 1))).toBe(true);
    memory.settle();
    expect([pool.freeBytes, isSame(second!, filled(MIB, 2))]).toEqual([MIB, true]);
  });

  it("InputBlocks limits the memory for input that has only been announced", () => {
    // A connection reports the whole length of its block to the account.
    const memory = { inputBytes: 0, limits: { inFlightBudgetBytes: 256 * MIB } };
    const blocks = new InputBlocks(memory as ClientMemory, newPool(0).pool);
    const block = blocks.lendLong(40 * MIB)!;
    memory.inputBytes = block.length;
    expect(blocks.lendLong(40 * MIB) === undefined).toBe(true);
    blocks.takeBack(block);
    memory.inputBytes = 0;
    expect(blocks.lendLong(40 * MIB)?.length).toBe(40 * MIB);
  });
});
