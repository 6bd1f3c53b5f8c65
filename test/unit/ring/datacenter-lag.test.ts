// The lag between datacenters, compared with the age of the writes that clients cannot read yet.
import { describe, expect, it } from "vitest";
import { statusText } from "../../../src/cli/status/status.ts";
import { describeRing } from "../../../src/cluster/report/view.ts";
import { RingReport } from "../../../src/ring/report/report.ts";
import { places, type SimNode } from "../../../src/sim/cluster.ts";
import { CALM_PATH } from "../../../src/sim/network.ts";
import { breadth } from "../../breadth.ts";
import { SimulatedRing } from "./simulated-ring.ts";

const HEALTHY = /^Healthy.* dc\d live 0\.1\d s 2 of 2/;

const describeAt = ({ served }: SimNode) =>
  describeRing(new RingReport(served!.node.ring!, served!.node.store));
const lagsAt = ({ served }: SimNode) => served!.node.ring!.datacenterLags;
const statusAt = (node: SimNode) => statusText(describeAt(node), 0).replace(/\s+/g, " ");

/** Starts datacenters of two members. `link` is the path of each connection to the last one. */
async function start(settings = {}, sizes: Record<string, number> = { dc1: 2, dc2: 2 }) {
  const shape = places(sizes);
  const link = { ...CALM_PATH, latencyMs: 60, windowBytes: 65_536 };
  const sides = new Map(shape.map(({ host }, i) => [host, i < shape.length - 2 ? -1 : 1]));
  const ring = await SimulatedRing.start(shape, settings, {}, (from, to) =>
    (sides.get(from) ?? 0) * (sides.get(to) ?? 0) < 0 ? link : CALM_PATH,
  );
  const far = ring.nodes.slice(-2);
  await ring.settle(breadth(4000, 15_000));
  const writer = await ring.connect(ring.nodes[0]!);
  const reader = await ring.connect(far[0]!);
  const missing: { key: string; at: number }[] = [];
  /** Runs for some seconds with writes of 10 kB, and checks the lag on every member each second. */
  const run = async (seconds: number, writesPerSecond: number) => {
    for (let second = 0; second < seconds; second++) {
      for (let i = 0; i < writesPerSecond; i++) {
        const at = ring.network.nowMs;
        missing.push({ key: `${at}:${i}`, at });
        await writer.run(`SET ${at}:${i} ${"x".repeat(10_000)}`);
      }
      await ring.settle(1000);
      while (missing[0] && (await reader.run(`GET ${missing[0].key}`)) !== null) missing.shift();
      const actual = missing[0] ? (ring.network.nowMs - missing[0].at) / 1000 : 0;
      const least = Math.min(
        ...ring.nodes.map((node) => Math.max(...lagsAt(node).map((lag) => lag.lagSeconds))),
      );
      expect(least).toBeGreaterThan(actual * 0.75 - 4);
    }
  };
  /** Runs without writes until all have arrived and the ring is healthy, for at most `seconds`. */
  const drain = async (seconds: number) => {
    const isDone = () =>
      missing.length === 0 && ring.nodes.every((node) => HEALTHY.test(statusAt(node)));
    for (let second = 0; second < seconds && !isDone(); second++) await run(1, 0);
  };
  return { ring, far, link, run, drain };
}

function expectHealthy({ nodes }: SimulatedRing): void {
  for (const node of nodes) {
    expect(statusAt(node)).toMatch(HEALTHY);
  }
}

const VARIANTS = [
  ["with hints", {}],
  ["without hints", { hintBytes: 0 }],
] as const;

describe.each(VARIANTS)("the lag %s", (_, settings) => {
  it("grows on both sides of a cut, and stays until the missed writes have arrived", async () => {
    const { ring, far, link, run, drain } = await start(settings);
    expectHealthy(ring);
    ring.partition("block", ...far);
    await run(15, 2);
    for (const node of ring.nodes) node.jumpClock(far.includes(node) ? -4000 : 4000);
    await run(15, 2);
    for (const node of ring.nodes) {
      expect(statusAt(node)).toMatch(/^Degraded: .* is unreachable \(lag (2[89]|3[012]) s\)/);
    }
    link.bandwidth = 20;
    ring.partition("unblock", ...far);
    await run(12, 0);
    for (const node of ring.nodes) expect(statusAt(node)).toMatch(/^Catching up: .* the lag to/);
    link.bandwidth = CALM_PATH.bandwidth;
    await drain(25);
    expectHealthy(ring);
  });

  it("is reported with the remedy on a link that is slower than the writes", async () => {
    const { ring, link, run, drain } = await start(settings);
    link.bandwidth = 20;
    await run(35, 8);
    for (const node of ring.nodes) {
      expect(statusAt(node)).toMatch(/^Degraded: .*slower than the write rate.* Add bandwidth/);
    }
    link.bandwidth = CALM_PATH.bandwidth;
    await drain(30);
    expectHealthy(ring);
  });
});

it("does not carry the lag of one cut over to later cuts", async () => {
  const { ring, far, run } = await start();
  const lags = () => ring.nodes.map((node) => lagsAt(node)[0]!.lagSeconds);
  const isNeighbourLive = ({ served, place }: SimNode) =>
    served!.node
      .ring!.peers.filter(({ member }) => member.datacenter === place.datacenter)
      .every(({ state }) => state?.lags?.[0]?.state === "live");
  for (let cut = 0; cut < breadth(2, 3); cut++) {
    const cutAt = ring.network.nowMs;
    ring.partition("block", ...far);
    await run(12, 1);
    ring.partition("unblock", ...far);
    await ring.until(() => ring.nodes.every((node) => lagsAt(node)[0]!.state === "catching-up"));
    await run(2, 1);
    expect(Math.max(...lags())).toBeLessThan((ring.network.nowMs - cutAt) / 1000 + 3);
    // The next cut begins when all members have caught up, before the other side has heard that.
    await ring.until(() => ring.nodes.every(isNeighbourLive));
  }
});

it("reports no lag for one member that is down", async () => {
  const { ring, far, run } = await start();
  ring.partition("block", far[1]!);
  await run(12, 1);
  expect(statusAt(ring.nodes[0]!)).toMatch(/ dc2 live 0\.1\d s 1 of 2/);
});

it("reports the lag for each of several datacenters", async () => {
  const { ring, far, run } = await start({}, { dc1: 2, dc2: 2, dc3: 2 });
  ring.partition("block", ...far);
  await run(12, 1);
  expect(lagsAt(ring.nodes[0]!).map(({ state }) => state)).toEqual(["live", "unreachable"]);
});
