/** Tests that the size of the Raft log, in memory and on disk, follows the size of the data. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { LOG_VERSION } from "../../../../src/base/log-version.ts";
import { LogLimits } from "../../../../src/strict/log/log-limits.ts";
import { Cluster, proposalOf } from "../cluster-under-test.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const filled = (write: number, bytes: number): string => String(write).padEnd(bytes, ".");

describe("the limits", () => {
  const limitsFor = (dataMib: number, rewriteMinMib = 64, freeMib = 100_000) =>
    new LogLimits({
      dataBytes: () => dataMib * MIB,
      rewriteMinBytes: () => rewriteMinMib * MIB,
      mayBeLong: () => true,
      freeDiskBytes: () => freeMib * MIB,
      maxLogBytes: undefined,
    });

  it.each([
    { data: 0, retained: 16, catchUp: 48, disk: 64 },
    { data: 100, retained: 50, catchUp: 150, disk: 100 },
    { data: 4000, retained: 128, catchUp: 384, disk: 4000 },
  ])("follow $data MiB of data", ({ data, retained, catchUp, disk }) => {
    const { retainedBytes, catchUpBytes, diskBytes } = limitsFor(data);
    expect([retainedBytes, catchUpBytes, diskBytes]).toEqual(
      [retained, catchUp, disk].map((mib) => mib * MIB),
    );
  });

  it("never compact the log on disk below --rewrite-min", () => {
    expect(limitsFor(400, 1000).diskBytes).toBe(1000 * MIB);
    expect(limitsFor(4000, 1000, 0).diskBytes).toBe(1000 * MIB);
  });

  it.each([
    { free: 12_000, disk: 4000 },
    { free: 9000, disk: 1000 },
    { free: 8000, disk: 256 },
  ])("allow $disk MiB of log on a disk with $free MiB free", ({ free, disk }) => {
    expect(limitsFor(4000, 64, free).diskBytes).toBe(disk * MIB);
  });

  it("grow only for a member that needs another snapshot, and only until it has caught up", () => {
    const limits = limitsFor(0);
    limits.offered("a", 10);
    limits.offered("a", 10);
    limits.offered("b", 20);
    expect(limits.catchUpBytes).toBe(48 * MIB);
    limits.offered("a", 30);
    expect(limits.catchUpBytes).toBe(96 * MIB);
    for (let matches = 40; matches < 50; matches++) limits.offered("a", matches);
    expect(limits.catchUpBytes).toBe(512 * MIB);
    limits.caughtUp();
    limits.offered("a", 60);
    expect(limits.catchUpBytes).toBe(48 * MIB);
  });
});

it("allows a long log only after the switch of the log version, and while the disk has space", async () => {
  const cluster = await Cluster.start({
    durable: true,
    nodes: 1,
    versions: [LOG_VERSION.longLogs - 1],
  });
  const seat = cluster.leader;
  const limit = vi.spyOn(LogLimits.prototype, "diskBytes", "get");
  onTestFinished(() => void vi.restoreAllMocks());
  const limitMib = async () => {
    const store = seat.machine.store!;
    const counter = store.counter.bind(store);
    store.counter = (name) => (name === "usedBytes" ? 1000 * MIB : counter(name));
    await cluster.advance(1200);
    return limit.mock.results.at(-1)!.value / MIB;
  };
  expect(await limitMib()).toBe(256);
  seat.node.crash();
  seat.options = {};
  seat.node.start();
  await cluster.ready();
  expect(await limitMib()).toBe(1000);
  seat.disk.maxBytes = 2000 * MIB;
  expect(await limitMib()).toBe(256);
  seat.disk.maxBytes = Number.POSITIVE_INFINITY;
  expect(await limitMib()).toBe(1000);
  await cluster.settle(seat.store!.markCopy(1));
  expect(await limitMib()).toBe(256);
});

it("bounds the log in memory under overwrites while a member is down", async () => {
  const cluster = await Cluster.start();
  const away = cluster.followers[0]!;
  away.node.crash();
  await cluster.advance(1000);
  for (let write = 0; write < 56; write++) {
    await cluster.run(cluster.leader, "SET", "key", filled(write, 512 * KIB));
  }
  await cluster.advance(200);
  for (const { member } of cluster.running) {
    expect(member.log!.bytes).toBeLessThanOrEqual(16 * MIB);
    expect(member.log!.bytes).toBeGreaterThan(12 * MIB);
  }
  away.node.start();
  await cluster.ready();
  expect(away.member.takenStates).toBe(1);
  expect(away.holds("GETRANGE", "key", "0", "2")).toBe("$3 55.");
});

it("bounds the files under overwrites, and loses no write when all members crash", async () => {
  const cluster = await Cluster.start({ durable: true, settings: { rewriteMinBytes: MIB } });
  const writes = 300;
  let peakBytes = 0;
  for (let write = 0; write < writes; write++) {
    await cluster.run(cluster.leader, "SET", `key${write % 4}`, filled(write, 16 * KIB));
    await cluster.run(cluster.leader, "INCR", "writes");
    peakBytes = Math.max(peakBytes, ...cluster.seats.map(({ disk }) => disk.usedBytes));
  }
  expect(peakBytes).toBeGreaterThan(MIB);
  // A log file outlives one snapshot if its last entry was not applied yet.
  expect(peakBytes).toBeLessThan(2.5 * MIB);
  for (const { node } of cluster.seats) node.crash();
  for (const { node } of cluster.seats) node.start();
  await cluster.ready();
  for (const seat of cluster.seats) {
    expect(await cluster.run(seat, "GET", "writes")).toBe(`$3 ${writes}`);
    expect(seat.holds("GETRANGE", "key3", "0", "3")).toBe("$4 299.");
  }
});

it("lets a member catch up although more is written during a copy than the log retains", async () => {
  const cluster = await Cluster.start({ durable: true, maxLogBytes: KIB });
  const { leader } = cluster;
  const away = cluster.followers[0]!;
  // The disk of the member is so slow that storing a snapshot outlasts the leader's log.
  away.snapshotDelayMs = 1000;
  let write = 0;
  const writeFor = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 20) {
      cluster.send(leader, proposalOf(["SET", "key", filled(write++, 100)]));
      await cluster.advance(20);
    }
  };
  away.node.crash();
  await writeFor(1000);
  away.node.start();
  await writeFor(12_000);
  const copies = away.member.takenStates;
  expect(copies).toBeGreaterThan(1);
  await writeFor(3000);
  expect(away.member.takenStates).toBe(copies);
  expect(leader.machine.index - away.machine.index).toBeLessThan(5);
  expect(leader.member.log!.bytes).toBeLessThan(2 * KIB);
});
