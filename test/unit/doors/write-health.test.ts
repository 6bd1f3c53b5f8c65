// Slow writes and their causes, as status, the metrics and the log report them, in virtual time.
import { expect, it, onTestFinished, vi } from "vitest";
import type { Sample } from "../../../src/base/metrics.ts";
import { describeRing } from "../../../src/cluster/report/view.ts";
import { healthOfStandalone } from "../../../src/doors/node-health.ts";
import { WriteHealth, watchWrites } from "../../../src/doors/write-health/write-health.ts";
import { bottleneckNote } from "../../../src/health/slow-writes.ts";
import { places, type SimNode } from "../../../src/sim/cluster.ts";
import { SimDisk } from "../../../src/sim/disk.ts";
import { CALM_PATH } from "../../../src/sim/network.ts";
import { DiskMeter } from "../../../src/store/disk/disk-meter.ts";
import { busy } from "../../../src/strict/error.ts";
import { groupOf, SLOW_RAFT, strictRing } from "../cluster/membership/strict-ring.ts";
import { type Connection, QUORUM, SimulatedRing, THREE } from "../ring/simulated-ring.ts";
import { TestNode } from "../server/node-under-test.ts";

/** Gives the simulated disks the meter that a real directory has. */
function meterDisks(): void {
  const { lend } = SimDisk.prototype;
  const spy = vi.spyOn(SimDisk.prototype, "lend").mockImplementation(function (
    this: SimDisk,
    ...parts
  ) {
    const disk = lend.apply(this, parts);
    const meter = new DiskMeter(parts[0]);
    const create = (name: string) => {
      const [file, fileMeter] = [disk.create(name), meter.file(name)];
      const sync = () => {
        const ended = fileMeter.beginSync();
        return file.sync().then(() => ended(true));
      };
      return { ...file, sync };
    };
    return { ...disk, meter, create };
  });
  onTestFinished(() => spy.mockRestore());
}

const MODES = {
  strict: () => strictRing(THREE, { groupHeartbeatMs: 200, groupElectionMs: 2000 }),
  shards: () => strictRing(THREE, { ...SLOW_RAFT, strictShards: true }),
  ring: () => SimulatedRing.start(THREE, { ...QUORUM, fsync: "always" }, { disks: true }),
  everysec: () => SimulatedRing.start(THREE, QUORUM, { disks: true }),
  standalone: async () => {
    // A standalone node has no links to wait for.
    const whole = vi.spyOn(SimulatedRing.prototype, "whole").mockResolvedValue();
    onTestFinished(() => whole.mockRestore());
    const ring = await SimulatedRing.start(places({ dc: 1 }), { fsync: "always" }, { disks: true });
    await ring.settle(1000);
    return ring;
  },
};

async function start(mode: keyof typeof MODES) {
  meterDisks();
  const ring = await MODES[mode]();
  for (const { served } of ring.nodes) watchWrites(served!);
  await ring.settle(2000);
  const first = ring.nodes[0]!;
  const client = await ring.connect(first);
  const slowDisks = (ms: number, nodes = ring.nodes) => {
    for (const { disk } of nodes) disk!.delayMs = ms;
  };
  return { ring, first, slowDisks, write: (ms: number) => write(ring, client, ms) };
}

/** Writes for `ms`, one command at a time. Resolves to the share of the writes that have failed. */
async function write(ring: SimulatedRing, client: Connection, ms: number): Promise<number> {
  const replies = [];
  for (const end = ring.world.nowMs + ms; ring.world.nowMs < end; await ring.settle(100)) {
    replies.push(await client.run("SET key 1"));
  }
  return replies.filter((reply) => reply !== "OK").length / replies.length;
}

const summaryAt = ({ served }: SimNode) =>
  (served!.clusterHealth?.() ?? healthOfStandalone(served!.dispatcher)).summary;

/** Returns the label values of a gauge's samples that are 1. */
function raised({ served }: SimNode, family: string): string[] {
  const samples = [...served!.metrics].find(({ name }) => name === family)!.read() as Sample[];
  return samples.flatMap(({ labels, value }) => (value === 1 ? Object.values(labels!) : []));
}

const linesOf = ({ cluster }: SimulatedRing) =>
  cluster.log.filter(({ message }) => message.startsWith("Writes at this node"));

it.each([
  ["strict", 8000, /^Degraded: writes time out at \S+, because all 3 members have slow disks/],
  ["shards", 1500, /^Degraded: writes take seconds at \S+, because all 3 members have slow disks/],
  ["ring", 700, /^Degraded: .*writes take seconds at .*, because .* slow disks/],
  [
    "standalone",
    1100,
    /^Degraded: writes take seconds at the standalone node, because it has a slow disk/,
  ],
] as const)("names the disks that slow all writes alike: %s", async (mode, syncMs, summary) => {
  const { ring, first, slowDisks, write } = await start(mode);
  await write(1000);
  expect(summaryAt(first)).toMatch(/^Healthy/);
  slowDisks(syncMs);
  expect(await write(12_000)).toBe(mode === "strict" ? 1 : 0);
  for (const node of ring.nodes) expect(summaryAt(node)).toMatch(summary);
  expect(raised(first, "ringlet_slow_writes")).toEqual(["disk"]);
  expect(raised(first, "ringlet_bottleneck")).toEqual(["disk"]);
  slowDisks(0);
  await write(syncMs + 12_000);
  for (const node of ring.nodes) expect(summaryAt(node)).toMatch(/^Healthy/);
  expect(linesOf(ring).filter(({ node }) => node === first.host)).toMatchObject([
    { level: "warn", message: expect.stringContaining("The disk is slow") },
    { level: "info" },
  ]);
});

it("names the disks of other members, and reports no slow writes while a majority is fast", async () => {
  const { ring, first, slowDisks, write } = await start("strict");
  const [, second, third] = ring.nodes;
  const follower = groupOf(third!).leads ? second! : third!;
  slowDisks(1500, [follower]);
  await write(8000);
  expect(raised(first, "ringlet_slow_writes")).toEqual([]);
  expect(raised(follower, "ringlet_bottleneck")).toEqual(["disk"]);
  slowDisks(1500, [second!, third!]);
  await write(12_000);
  expect(summaryAt(first)).toMatch(
    `because ${second!.host}:8102 and ${third!.host}:8102 have slow`,
  );
  expect(raised(first, "ringlet_slow_writes")).toEqual(["disk"]);
  expect(raised(first, "ringlet_bottleneck")).toEqual([]);
});

it("stays healthy with slow disks for which no client waits", async () => {
  const { first, slowDisks, write } = await start("everysec");
  slowDisks(3000);
  await write(10_000);
  expect(summaryAt(first)).toMatch(/^Healthy/);
  expect(raised(first, "ringlet_bottleneck")).toEqual(["disk"]);
  const note = bottleneckNote(describeRing(first.served!.ring!), false);
  expect(note).toMatch(/^Note: all 3 members have slow disks\. .*IOPS/);
});

it("names the disk, and not the processor, if writes to it block the process", async () => {
  const { ring, first, write } = await start("standalone");
  for (let i = 0; i < 4; i++) {
    await write(1);
    first.pause();
    await ring.settle(3000);
    first.served!.node.persisted!.disk.meter!.blockedMs += 3000;
    first.resume();
  }
  expect(raised(first, "ringlet_slow_writes")).toEqual(["disk"]);
});

it("names the script and the processor while a script makes the strict databases refuse commands", async () => {
  const { ring, first } = await start("strict");
  const { dispatcher } = first.served!;
  // The member itself would look for the script that runs, so only the watch sees this one.
  const { leader, progress } = groupOf(first);
  const group = { leader, progress, busy: busy("BUSY"), isHeldUp: true };
  const strict = { group };
  const { facts, state, pause } = dispatcher;
  const health = new WriteHealth(
    { ...first.served!, dispatcher: { facts, state, pause, strict } as never },
    100,
  );
  first.served!.node.onTick(() => health.tick());
  await ring.settle(7000);
  expect(health.findings).toEqual({
    slowWrites: "slow",
    bottlenecks: ["processor"],
    blockedBy: { script: "script" },
  });
});

it.each(["strict", "everysec"] as const)("names a slow network: %s", async (mode) => {
  const { ring, first, write } = await start(mode);
  for (const latencyMs of [200, 400, 600]) {
    ring.path = { ...CALM_PATH, latencyMs };
    await write(2000);
  }
  await write(20_000);
  expect(summaryAt(first)).toMatch(/writes take seconds .*all 3 members have a slow network/);
  expect(raised(first, "ringlet_slow_writes")).toEqual(["network"]);
});

it.each([
  ["processor", 0, "are short of processor time"],
  ["memory", 1000, "are short of memory"],
])("names the %s if all members stall", async (cause, faultsPerStall, text) => {
  const { ring, first, write } = await start("strict");
  let faults = 0;
  for (const { served } of ring.nodes) served!.dispatcher.facts.majorPageFaults = () => faults;
  const scheduler = ring.world.process("scheduler");
  scheduler.every(1300, () => {
    for (const node of ring.nodes) node.pause();
    faults += faultsPerStall;
    scheduler.after(1200, () => {
      for (const node of ring.nodes) node.resume();
    });
  });
  await write(15_000);
  expect(summaryAt(first)).toMatch(`because all 3 members ${text}.`);
  expect(raised(first, "ringlet_slow_writes")).toEqual([cause]);
});

it("a node without a disk reports stalls, and does not take its sleep for one", async () => {
  const node = new TestNode();
  const { served, runtime } = node;
  watchWrites(served);
  const client = node.connect();
  // A command ends every other sleep, and an expiry the others.
  for (let i = 0; i < 8; i++, await runtime.advance(4000)) client.run("SET", "key", 1, "PX", 2000);
  expect(served.node.sleeps).toBeGreaterThan(8);
  expect(served.dispatcher.state.writeFindings!()).toEqual({});
  // Each stall begins with the command that wakes the node.
  for (let i = 0; i < 8; i++, await runtime.advance(500)) {
    client.run("SET", "key", 1);
    await runtime.standStill(1500);
  }
  expect(healthOfStandalone(served.dispatcher).summary).toMatch(
    /^Degraded: writes take seconds .* short of processor time/,
  );
});

it("a member whose majority has full disks names the disks, and not its links", async () => {
  const { ring, first } = await start("strict");
  for (const { disk } of ring.nodes.slice(1)) disk!.maxBytes = 0;
  (await ring.connect(first)).send("SET key 1");
  await ring.settle(12_000);
  expect(groupOf(first).own.unavailableReason).toMatch(/ cannot write to their disks: free disk/);
  const warnings = ring.cluster.log.filter(({ node }) => node === first.host);
  expect(warnings.map(({ message }) => message).join()).not.toMatch(/or reconnect|not connected/);
});

it("adds up rare writes that time out, and ends the report when writes stop", async () => {
  const { ring, first, slowDisks, write } = await start("strict");
  slowDisks(8000);
  const seen = [];
  for (let i = 0; i < 2; i++) {
    await write(1);
    seen.push(summaryAt(first).split(":")[0]);
    await ring.settle(22_000);
  }
  expect([...seen, summaryAt(first).split(":")[0]]).toEqual(["Healthy", "Degraded", "Healthy"]);
});

it("does not report one long pause of the process", async () => {
  const { ring, first, write } = await start("standalone");
  await write(1000);
  const writing = await ring.connect(first);
  first.disk!.delayMs = 100;
  writing.send("SET key 2");
  await ring.settle(10);
  first.pause();
  await ring.settle(30_000);
  first.resume();
  await write(3000);
  expect(linesOf(ring)).toEqual([]);
});

it("forgets the writes that have waited for members when these return", async () => {
  const { ring, first } = await start("strict");
  const others = ring.nodes.slice(1);
  for (const node of others) node.pause();
  for (let i = 0; i < 12; i++, await ring.settle(1000)) (await ring.connect(first)).send("SET k 1");
  for (const node of others) node.resume();
  await ring.until(() => groupOf(first).isReady && groupOf(first).leader !== undefined);
  await write(ring, await ring.connect(first), 2000);
  expect(raised(first, "ringlet_slow_writes")).toEqual([]);
});

it.each([
  ["strict", /^Degraded: CLIENT PAUSE blocks all writes at \S+:8102 until \d{4}-.*Z\.$/],
  ["everysec", /^Degraded: CLIENT PAUSE blocks all writes at \S+:8102 until \d{4}-.*Z\.$/],
  [
    "standalone",
    /^Degraded: CLIENT PAUSE blocks all writes at the standalone node until \d{4}-.*Z\.$/,
  ],
] as const)("reports a long pause on every member, but no short one: %s", async (mode, summary) => {
  const { ring, first } = await start(mode);
  const operator = await ring.connect(first);
  const logged = () => ring.cluster.log.filter(({ message }) => /CLIENT PAUSE/.test(message));
  const expectAll = (pattern: RegExp) => {
    for (const node of ring.nodes) expect(summaryAt(node)).toMatch(pattern);
  };
  for (let i = 0; i < 2; i++) {
    await operator.run("CLIENT PAUSE 30000 WRITE");
    await ring.settle(6000);
    expectAll(/^Healthy/);
    await operator.run("CLIENT UNPAUSE");
  }
  expect(logged()).toEqual([]);

  await operator.run("CLIENT PAUSE 600000 WRITE");
  await ring.settle(12_000);
  expectAll(summary);
  await operator.run("CLIENT UNPAUSE");
  await ring.settle(2000);
  expectAll(/^Healthy/);
  expect(logged().map(({ message }) => message)).toEqual([
    expect.stringMatching(/has blocked all writes for 10 s, and lasts until .* CLIENT UNPAUSE/),
    "CLIENT PAUSE has ended.",
  ]);
});

it("an idle cluster publishes nothing", async () => {
  const { ring } = await start("strict");
  const spies = ring.nodes.map(({ served }) =>
    vi.spyOn(served!.node.ring!.members, "sayCondition"),
  );
  await ring.settle(10_000);
  expect(spies.flatMap(({ mock }) => mock.calls)).toEqual([]);
});

it("every member reports the one that refuses connections at maxclients", async () => {
  const { ring, first } = await start("everysec");
  first.served!.node.settings.set("maxClients", 1);
  for (let i = 0; i < 2; i++) await ring.connect(first);
  await ring.settle(1000);
  const summary = `Degraded: ${first.host}:8102 has reached maxclients, so new connections are refused.`;
  expect(ring.nodes.map(summaryAt)).toEqual(Array(3).fill(summary));
  expect(ring.cluster.log.filter(({ message }) => /maxclients/.test(message))).toHaveLength(1);
  await ring.settle(20_000);
  expect(summaryAt(ring.nodes[1]!)).toMatch(/^Healthy/);
});
