// Tests the allocation and reuse of memory for Raft log entries.

import { expect, it } from "vitest";
import { LogMemory } from "../../../../src/strict/log/log-memory.ts";

const command = (index: number): Uint8Array =>
  new Uint8Array(1 + ((index * 7919) % 90_000)).fill(index);

it("reuses only the memory of entries that were removed from the log", () => {
  const memory = new LogMemory();
  const log = new Map<number, Uint8Array>();
  const buffers = new Set<ArrayBufferLike>();
  for (let index = 1; index <= 2000; index++) {
    const kept = memory.keep(command(index), index);
    log.set(index, kept);
    buffers.add(kept.buffer);
    if (index % 100 !== 0) continue;
    const gone = index - 50;
    for (const old of [...log.keys()]) if (old <= gone) log.delete(old);
    memory.free(gone);
    memory.settle();
    for (const [at, bytes] of log) expect(Buffer.compare(bytes, command(at))).toBe(0);
  }
  expect(buffers.size).toBeLessThan(10);
});

it("does not reuse memory that outgoing messages still reference", () => {
  const memory = new LogMemory();
  const sent = memory.keep(command(1), 1);
  for (let index = 2; index < 200; index++) memory.keep(command(index), index);
  memory.free(199);
  for (let index = 200; index < 400; index++) memory.keep(command(index), index);
  expect(Buffer.compare(sent, command(1))).toBe(0);
});

it("allocates few buffers for a long log, and little more memory than it needs", () => {
  const memory = new LogMemory();
  const entry = new Uint8Array(256 * 1024);
  const buffers = new Set<ArrayBufferLike>();
  for (let index = 1; index <= 400; index++) buffers.add(memory.keep(entry, index).buffer);
  expect(buffers.size).toBeLessThan(25);
  const bytes = [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0);
  expect(bytes).toBeLessThanOrEqual((100 + 32) * 1024 * 1024);
});

it("holds no free block after it has shrunk", () => {
  const memory = new LogMemory();
  const entry = new Uint8Array(512 * 1024);
  const buffers = new Set<ArrayBufferLike>();
  for (let index = 1; index <= 50; index++) buffers.add(memory.keep(entry, index).buffer);
  memory.free(50);
  memory.settle();
  memory.shrink();
  expect(buffers).not.toContain(memory.keep(entry, 51).buffer);
});
