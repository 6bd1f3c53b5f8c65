// The health and the messages of instances on the simulated network.

import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { statusText } from "../../../src/cli/status/status.ts";
import { describeRing } from "../../../src/cluster/report/view.ts";
import { SimDisk } from "../../../src/sim/disk.ts";
import { MemoryPersistence } from "../../../src/store/memory-persistence.ts";
import { breadth } from "../../breadth.ts";
import { SETTINGS } from "../../sim/autopilot/deployment.ts";
import { GRACE_MS } from "../../sim/autopilot/episodes.ts";
import type { SimInstance } from "../../sim/autopilot/instance.ts";
import { TestDeployment } from "./deployment.ts";

const OF_SERVERS = /--join|rack|token|localdc|ring format/i;
let deployment: TestDeployment;

beforeEach(({ task }) => {
  deployment = new TestDeployment(task.name);
});

afterEach(() => {
  deployment.end();
  expect(deployment.world.failures).toEqual([]);
  const lines = deployment.log.map(({ message, fields }) => JSON.stringify([message, fields]));
  expect(lines.filter((line) => OF_SERVERS.test(line))).toEqual([]);
});

const healthAt = ({ pilot }: SimInstance) => pilot.owner!.served.clusterHealth!();
const statusAt = ({ pilot }: SimInstance) =>
  statusText(describeRing(pilot.owner!.served.ring!), deployment.world.nowMs).replace(/\s+/g, " ");

async function settled(): Promise<SimInstance[]> {
  expect(await deployment.until(() => deployment.isSettled, 60_000)).toBe(true);
  await deployment.world.advance(1000);
  return deployment.owners;
}

it.each([
  ["a b c", "healthy", 1],
  ["a a b", "at-risk", 0],
  ["a a a", "at-risk", 0],
])("counts the owners on the machines %s", async (names, status, machines) => {
  for (const machine of names.split(" ")) deployment.start({ machine });
  for (const owner of await settled()) {
    const health = healthAt(owner);
    expect(health).toMatchObject({ status, availability: { members: 1, machines } });
    expect(health.data.machines).toBe(machines);
    if (machines === 0) expect(health.summary).toContain("are on the machine a");
  }
});

it.each([
  ["a b c", false],
  ["a a a", true],
])("judges an owner that cannot store, on the machines %s", async (names, isReady) => {
  for (const machine of names.split(" ")) {
    const disk = new SimDisk(deployment.world.random.fork(machine));
    deployment.start({ machine, volume: { disk, records: new MemoryPersistence() } });
  }
  const [owner, other] = (await settled()) as [SimInstance, SimInstance];
  const { settings, store } = owner.pilot.owner!.served.node;
  settings.set("maxMemoryBytes", 1);
  await deployment.world.advance(5000);
  expect(healthAt(other).summary).toMatch(/^Degraded: .* out of memory/);
  expect(owner.pilot.state.isReady).toBe(true);
  settings.set("maxMemoryBytes", 0);
  await deployment.world.advance(5000);
  const failure = vi.spyOn(store, "refusal", "get").mockReturnValue("MISCONF");
  await deployment.world.advance(2000);
  expect([owner.pilot.state.isReady, other.pilot.state.isReady]).toEqual([isReady, true]);
  failure.mockRestore();
  await deployment.world.advance(2000);
  expect(owner.pilot.state.isReady).toBe(true);
});

it.each([1, 3])("reports no failure while %i of 3 owners hand over", async (count) => {
  deployment.startMany(3);
  const stopping = (await settled()).slice(0, count);
  deployment.startMany(count);
  await settled();
  for (const owner of stopping) owner.stop(GRACE_MS);
  const seen = new Set<string>();
  const wrong = new Set<string>();
  const sample = () => {
    for (const { pilot } of deployment.instances) {
      if (OF_SERVERS.test(pilot.state.reason ?? "")) wrong.add(pilot.state.reason!);
    }
    for (const owner of deployment.owners) {
      const { status, summary, availability } = healthAt(owner);
      const isChanging = owner.ring!.keeper.document.change !== undefined;
      const isAlarm = availability.members === -1 || /down|responding|Degraded/.test(summary);
      if (isAlarm || (isChanging && status === "healthy") || availability.members! > 1) {
        wrong.add(`${summary} ${availability.members}: ${availability.limitedBy}`);
      }
      seen.add(summary);
    }
  };
  const stepMs = breadth(30, 10);
  for (let ms = 0; ms < 1000 || stopping.some(({ process }) => process.isAlive); ms += stepMs) {
    await deployment.world.advance(stepMs);
    sample();
  }
  expect([...wrong]).toEqual([]);
  expect([...seen].join()).toMatch(/Catching up: the owners are changing \(\S+ takes the place/);
  const owners = await settled();
  const isHealthy = () => owners.every((owner) => healthAt(owner).status === "healthy");
  expect(await deployment.until(isHealthy, 20_000)).toBe(true);
});

it("judges a new owner that was slow while it copied by its speed afterwards", async () => {
  deployment.startMany(3);
  const [stopping, ...staying] = await settled();
  const joiner = deployment.start();
  await settled();
  const delayJoiner = (ms: number) => {
    for (const { host } of [stopping!, ...staying]) deployment.network.delay(joiner.host, host, ms);
  };
  const isSlow = () => staying[0]!.pilot.owner!.served.ring!.members().some((one) => one.isSlow);
  stopping!.stop(GRACE_MS);
  expect(await deployment.world.until(() => joiner.ring !== undefined, 5000)).toBe(true);
  const copied = vi.spyOn(joiner.ring!.keeper.copies, "hasNewRanges", "get").mockReturnValue(false);
  delayJoiner(100);
  expect(await deployment.until(isSlow, 10_000)).toBe(true);
  delayJoiner(-100);
  copied.mockRestore();
  const statuses = new Set<string>();
  const isHealthy = () => statuses.add(healthAt(staying[0]!).status).has("healthy");
  expect(await deployment.until(isHealthy, 30_000)).toBe(true);
  expect([...statuses]).toEqual(["catching-up", "healthy"]);

  delayJoiner(100);
  expect(await deployment.until(isSlow, 10_000)).toBe(true);
  expect(healthAt(staying[0]!).summary).toContain("1 of 3 owners is slow");
});

it("reports owners that crash during a handover, and how to recover", async () => {
  deployment.startMany(4);
  const [stopping, ...others] = await settled();
  stopping!.stop(GRACE_MS);
  const isChanging = () => stopping!.ring!.keeper.document.change !== undefined;
  expect(await deployment.world.until(isChanging, 5000)).toBe(true);
  for (const owner of others) owner.crash("process");
  await deployment.world.advance(1500);
  expect(healthAt(stopping!)).toMatchObject({
    status: "unavailable",
    summary: expect.stringContaining("2 of 3 owners are down"),
    availability: { members: -1 },
  });
  const status = statusAt(stopping!);
  expect(status).toMatch(new RegExp(`recover --lost \\S+ --instance ${stopping!.host}:8101`));
  expect(status).not.toMatch(OF_SERVERS);
});

it.each(["vote", "answer reads"])(
  "is not ready while too few connected owners can %s",
  async (lost) => {
    const given = { ...SETTINGS, readConsistency: "dc_quorum" } as const;
    for (const name of "abc") {
      const disk = new SimDisk(deployment.world.random.fork(name));
      deployment.start({ given, volume: { disk, records: new MemoryPersistence() } });
    }
    const [intact, damaged, down] = (await settled()) as [SimInstance, SimInstance, SimInstance];
    down.crash("process");
    await deployment.world.advance(500);
    const { node, dispatcher } = damaged.pilot.owner!.served;
    if (lost === "vote") dispatcher.strict!.group.fail(new Error("a test"));
    else node.ring!.missedWrites.lose("a test");
    await deployment.until(() => !intact.pilot.state.isReady, 20_000);
    expect(intact.pilot.state).toMatchObject({
      isReady: false,
      reason: expect.stringContaining("no quorum"),
    });
    expect(healthAt(intact).status).toBe("unavailable");
    deployment.start(down.options);
    expect(await deployment.until(() => intact.pilot.state.isReady, 30_000)).toBe(true);
  },
);
