/** Tests whole nodes whose disks fill up, in virtual time. */
import { expect, it, onTestFinished, vi } from "vitest";
import { RingletError } from "../../../../src/base/errors.ts";
import { healthOfStandalone } from "../../../../src/doors/node-health.ts";
import { diskWarning } from "../../../../src/server/disk-use.ts";
import { places, type SimNode } from "../../../../src/sim/cluster.ts";
import { groupOf, SLOW_RAFT, strictRing } from "../../cluster/membership/strict-ring.ts";
import { type Connection, SimulatedRing, THREE } from "../../ring/simulated-ring.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const SETTINGS = { ...SLOW_RAFT, diskReserveBytes: 256 * KIB };
const REFUSED = /MISCONF the strict databases are running out of disk space/;

const valueFor = (key: number) => String(key).padEnd(20_000, ".");
const textOf = (reply: unknown) => (typeof reply === "string" ? reply : JSON.stringify(reply));
const summaryAt = ({ served }: SimNode) =>
  (served!.clusterHealth?.() ?? healthOfStandalone(served!.dispatcher)).summary;
const warningAt = ({ served }: SimNode) => diskWarning(served!.dispatcher);

async function start(diskBytes: readonly number[], settings = {}, isStrict = true) {
  const shape = diskBytes.length === 1 ? places({ dc: 1 }) : THREE;
  if (diskBytes.length === 1) {
    // A standalone node has no links to wait for.
    const whole = vi.spyOn(SimulatedRing.prototype, "whole").mockResolvedValue();
    onTestFinished(() => whole.mockRestore());
    whole.mockImplementation(function (this: SimulatedRing) {
      return this.settle(1000);
    });
  }
  const all = { ...SETTINGS, ...settings };
  const ring = await (isStrict
    ? strictRing(shape, all)
    : SimulatedRing.start(shape, all, { disks: true }));
  for (const [at, { disk }] of ring.nodes.entries()) disk!.maxBytes = diskBytes[at]!;
  await ring.settle(1200);
  const client = await ring.connect(ring.nodes.at(-1)!);
  const run = async (line: string) => textOf(await client.run(line));
  return { ring, client, run };
}

/** Adds keys until a write is refused, and returns their number. */
async function fill(client: Connection): Promise<number> {
  for (let keys = 0; ; keys++) {
    const reply = await client.run(`SET ${keys} ${valueFor(keys)}`);
    if (reply === "OK") continue;
    expect(textOf(reply)).toMatch(REFUSED);
    return keys;
  }
}

async function restartAll(ring: SimulatedRing): Promise<Connection> {
  for (const node of ring.nodes) node.crash("process");
  for (const node of ring.nodes) node.start();
  await ring.until(() => ring.nodes.every((node) => node.served && groupOf(node).isReady));
  return ring.connect(ring.nodes[0]!);
}

it.each([
  ["three equal disks", [4 * MIB, 4 * MIB, 4 * MIB]],
  ["two small disks, and a client at the large one", [4 * MIB, 4 * MIB, 100_000 * MIB]],
  ["a standalone node", [4 * MIB]],
])("refuses growth, and recovers after deletions: %s", async (_, disks) => {
  const { ring, client, run } = await start(disks);
  const keys = await fill(client);
  // The data needs space twice, for the old snapshot and for the new one.
  expect(keys * 20_000).toBeGreaterThan(1.3 * MIB);
  await ring.settle(2000);
  for (let key = 0; (await run(`SET small${key} ${"x".repeat(2000)}`)) === "OK"; key++);
  await ring.settle(1500);
  expect(summaryAt(ring.nodes[0]!)).toMatch(/^Degraded: .*refuse writes that add data/);
  expect(warningAt(ring.nodes[0]!)).toContain("is low on disk space");
  for (const node of ring.nodes) expect(groupOf(node).isReady).toBe(true);
  expect(await run(`EVAL|return redis.call('SET', 'k', ARGV[1])|0|${valueFor(0)}`)).toMatch(
    REFUSED,
  );
  expect(await run("GET 0")).toBe(valueFor(0));
  const deleted = Math.floor(keys / 2);
  const { log } = groupOf(ring.nodes.at(-1)!).own.raft!;
  const before = log.last.index;
  client.send(...Array.from({ length: deleted }, (_, key) => `DEL ${key}`));
  for (let key = 0; key < deleted; key++) expect(await client.read()).toBe(1);
  // A pipeline of deletions shares its entries, as it does while there is space.
  expect(log.last.index - before).toBeLessThan(3);
  await ring.settle(2500);
  expect(await run(`SET again ${valueFor(1)}`)).toBe("OK");
  expect(summaryAt(ring.nodes[0]!)).toMatch(/^Healthy/);
  expect(warningAt(ring.nodes[0]!)).toBeUndefined();
  const later = await restartAll(ring);
  for (let key = 0; key <= keys; key++) {
    expect(await later.run(`GET ${key}`)).toBe(
      key < deleted || key === keys ? null : valueFor(key),
    );
  }
});

it.each([
  ["strict", [3 * MIB, 3 * MIB, 3 * MIB], true],
  ["standalone", [3 * MIB], false],
])("overwrites on a disk far below --rewrite-min never fail: %s", async (_, disks, isStrict) => {
  const { ring, run } = await start(disks, {}, isStrict);
  for (let write = 0; write < 200; write++) {
    expect(await run(`SET ${write % 10} ${valueFor(write)}`)).toBe("OK");
    await ring.settle(isStrict ? 0 : 50);
    if (write % 10 !== 0) continue;
    expect(summaryAt(ring.nodes[0]!)).toMatch(/^Healthy/);
    expect(warningAt(ring.nodes[0]!)).toBeUndefined();
  }
});

it("lets a single full member withdraw, and protects the last majority", async () => {
  const { ring, client } = await start([MIB, 5 * MIB, 100_000 * MIB]);
  const [small, medium] = ring.nodes as [SimNode, SimNode];
  expect((await fill(client)) * 20_000).toBeGreaterThan(1.7 * MIB);
  expect(groupOf(small)).toMatchObject({ isReady: false, hasDiskFailure: true });
  expect(groupOf(medium).isReady).toBe(true);
  expect(await client.run("FLUSHALL")).toBe("OK");
  await ring.settle(1500);
  expect(await client.run(`SET again ${valueFor(1)}`)).toBe("OK");
});

it("uses the reserve if other files have filled all disks, and leaves its end to FLUSHALL", async () => {
  const { ring, client, run } = await start([MIB, MIB, MIB].map((bytes) => 100_000 * bytes));
  for (let key = 0; key < 50; key++) await run(`SET ${key} ${valueFor(key)}`);
  // A follower that is still behind would get a smaller disk than the others.
  await ring.settle(500);
  for (const { disk } of ring.nodes) disk!.maxBytes = disk!.usedBytes;
  await ring.settle(2000);
  expect(await run("SET key 1")).toMatch(REFUSED);
  expect(await run("EVAL|return 1|0")).toMatch(REFUSED);
  expect(await client.run("DEL 0")).toBe(1);
  let reply: unknown;
  do {
    reply = await client.run(`DEL ${"long".repeat(1000)}`);
    await ring.settle(100);
  } while (reply === 0);
  expect(textOf(reply)).toContain("Only reads, FLUSHDB and FLUSHALL still work");
  expect(await run("GET 1")).toBe(valueFor(1));
  expect(await run("FLUSHALL")).toBe("OK");
  await ring.settle(12_000);
  expect(await run("SET key 1")).toBe("OK");
  expect(summaryAt(ring.nodes[0]!)).toMatch(/^Healthy/);
  for (const { disk } of ring.nodes) expect(disk!.files().reserve).toHaveLength(256 * KIB);
  expect(await (await restartAll(ring)).run("KEYS *")).toEqual(["key"]);
});

it.each([
  ["a strict member", [0, 0, 0], true, /^create strict-state/],
  ["a ring member", [0, 0, 0], false, /^create table/],
  ["a standalone node", [0], false, /^create table/],
])("%s is degraded while its rewrites keep failing", async (_, disks, isStrict, pattern) => {
  const unlimited = disks.map(() => Number.POSITIVE_INFINITY);
  const { ring, run } = await start(unlimited, { rewriteMinBytes: 64 * KIB }, isStrict);
  const [first, last] = [ring.nodes[0]!, ring.nodes.at(-1)!];
  first.disk!.onChange = (what) => {
    if (pattern.test(what)) throw new RingletError("DISK_FAILED", what);
  };
  for (let key = 0; key < 10; key++) await run(`SET ${key} ${valueFor(key)}`);
  await ring.settle(3000);
  expect(summaryAt(last)).toMatch(/^Healthy/);
  await ring.settle(11_000);
  expect(summaryAt(last)).toMatch(/^Degraded: .* cannot write a snapshot or rewrite/);
  expect(await (await ring.connect(first)).run("SET key 1")).toBe("OK");
  first.disk!.onChange = () => {};
  await ring.settle(11_000);
  expect(summaryAt(last)).toMatch(/^Healthy/);
});
