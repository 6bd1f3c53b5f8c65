// Tests that readiness, status, metrics and Sentinel agree, because they read one table of rules.
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { openMetrics } from "../../../src/doors/admin-http/open-metrics.ts";
import { healthOfStandalone, watchRules } from "../../../src/doors/node-health.ts";
import type { NodeRule } from "../../../src/health/rule.ts";
import { NODE_RULES } from "../../../src/health/rules.ts";
import { clusterHealth } from "../../../src/health/status.ts";
import { places, type SimNode } from "../../../src/sim/cluster.ts";
import { RawClient, startCluster } from "../doors/watch/watched-cluster.ts";
import { SimulatedRing } from "../ring/simulated-ring.ts";
import { monitorWith } from "./monitor-under-test.ts";

type Three = [SimNode, SimNode, SimNode];

const summaryAt = ({ served }: SimNode) => served!.clusterHealth!().summary;
const statusAt = ({ served }: SimNode) => served!.clusterHealth!().status;
const conditionOf = (member: SimNode, { served }: SimNode) =>
  served!.ring!.members().find((one) => one.member.address.host === member.host)!.condition!;

async function healthyCluster(mode: "strict" | "ring") {
  const ring = await startCluster(mode, mode === "strict" ? { strictDatabases: "all" } : {});
  await ring.until(() => ring.nodes.every((node) => statusAt(node) === "healthy"));
  return [ring, ...(ring.nodes as Three)] as const;
}

function addRule(rule: NodeRule): void {
  NODE_RULES.push(rule);
  onTestFinished(() => void NODE_RULES.pop());
}

it("all strict members report one whose clock is wrong, and whose commands still work", async () => {
  const [ring, first, second, wrong] = await healthyCluster("strict");
  wrong.process!.clock.jump(ring.world.nowMs, 3_600_000);
  await ring.until(() => wrong.served!.health!.whyNotReady() !== undefined);
  await ring.settle(1000);
  expect(wrong.served!.health!.whyNotReady()).toMatch(/^wrong clock: the clock of this node/);
  for (const node of [first, second, wrong])
    expect(summaryAt(node)).toBe(`Degraded: ${wrong.host}:8102 has a wrong clock.`);
});

it("a new row reaches readiness, clients, status, metrics, Sentinel and release 0.9.0", async () => {
  const [ring, first, , hot] = await healthyCluster("ring");
  let isHot = false;
  addRule({
    code: "hot",
    text: "the machine is too hot",
    test: ({ readiness }) => isHot && readiness === hot.served!.node.ring!.readiness,
    delayMs: 1000,
    unready: "node",
    closes: "majority",
    status: "Degraded",
  });
  const { health, metrics, dispatcher } = hot.served!;
  const subscriber = await RawClient.connect(ring, hot);
  subscriber.send("SUBSCRIBE news");
  await ring.settle(3000);

  isHot = true;
  await ring.settle(800);
  expect([health!.whyNotReady(), subscriber.isClosed]).toEqual([undefined, false]);
  await ring.settle(1000);
  expect([health!.whyNotReady(), subscriber.isClosed]).toEqual([
    "hot: the machine is too hot",
    true,
  ]);
  expect(openMetrics(metrics)).toContain('ringlet_health_rule{code="hot"} 1');
  expect(statusAt(first)).toBe("healthy");

  await ring.settle(2500);
  for (const node of ring.nodes)
    expect(summaryAt(node)).toBe(`Degraded: ${hot.host}:8102 is not ready (hot).`);
  expect(dispatcher.clustering.serving.all().map(({ isReady }) => isReady)).toEqual([
    true,
    true,
    false,
  ]);
  // This is the field for which release 0.9.0 reports Degraded.
  expect(conditionOf(hot, first).hasSteppedAside).toBe(true);
  expect(first.served!.clusterHealth!().availability.members).toBe(0);

  isHot = false;
  await ring.settle(700);
  expect(ring.nodes.map(statusAt)).toEqual(["healthy", "healthy", "healthy"]);
});

it("reports the conditions that members of release 0.9.0 and of newer releases publish", async () => {
  const [ring, first, , other] = await healthyCluster("strict");
  const { members } = other.served!.node.ring!;
  const say = members.sayCondition.bind(members);
  members.sayCondition = () => {};
  const summaryWith = async (fields: object) => {
    say({ ...conditionOf(other, other), ...fields });
    await ring.settle(1000);
    return summaryAt(first);
  };
  expect(await summaryWith({ findings: ["hot"] })).toMatch(/^Degraded: .* a problem \(hot\)/);
  expect(await summaryWith({ findings: undefined, hasWrongClock: true })).toMatch(/wrong clock/);
  const description = first.served!.dispatcher.state.describeRing!();
  const ofOlderRelease = description.members.map(({ findings: _, ...member }) => member);
  expect(clusterHealth({ ...description, members: ofOlderRelease })[0]).toBe("Degraded");
});

it("a standalone node that stays unready is not Healthy", async () => {
  // A single node has no links to wait for.
  const whole = vi.spyOn(SimulatedRing.prototype, "whole").mockResolvedValue();
  onTestFinished(() => whole.mockRestore());
  const ring = await SimulatedRing.start(places({ dc: 1 }));
  await ring.settle(1000);
  const served = ring.nodes[0]!.served!;
  watchRules(served);
  served.dispatcher.state.set("standby");
  await ring.settle(3000);
  expect(healthOfStandalone(served.dispatcher).summary).toBe(
    "Degraded: the standalone node is not ready (restricted).",
  );
});

describe("a node's findings", () => {
  function node() {
    const state = { now: 0, facts: {} };
    const health = monitorWith(() => state.facts, { monotonic: () => state.now });
    return (facts: object, ms: number) => {
      state.facts = facts;
      for (const end = state.now + ms; state.now < end; state.now += 100) health.tick();
      return health.findings.map(({ code }) => code);
    };
  }

  it("omit an election, and count the time of successive reasons together", () => {
    const findingsAfter = node();
    expect(findingsAfter({ strictDelay: "no leader" }, 1500)).toEqual([]);
    expect(findingsAfter({}, 1000)).toEqual([]);
    expect(findingsAfter({ strictDelay: "no leader" }, 1500)).toEqual([]);
    expect(findingsAfter({ pendingUsers: "outdated" }, 1500)).toEqual(["users"]);
    expect(findingsAfter({}, 100)).toEqual([]);
  });
});
