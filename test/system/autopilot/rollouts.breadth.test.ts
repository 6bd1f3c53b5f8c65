// Rolls out real processes under continuous writes, at the pace of the files in deploy/app. Runs alone.
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { freePorts } from "../helpers/cluster-harness.ts";
import { readDeployFile } from "../helpers/deploy-files.ts";
import { Fleet, NO_VIOLATIONS, type Writer } from "./fleet.ts";

const LONG = { timeout: 600_000 };
const POLL = { timeout: 120_000, interval: 200 };

const paceOf = (file: string, pattern: RegExp) =>
  1000 * Number(pattern.exec(readDeployFile(file))?.[1] ?? 0);

/** Starts three owners, which come first in `running`, and a standby. */
async function newFleet(): Promise<Fleet> {
  const fleet = new Fleet((await freePorts(1))[0], { strict: "all" });
  onTestFinished(() => fleet.close());
  await fleet.scaleTo(3);
  await fleet.fill(20_000);
  await fleet.start();
  return fleet;
}

/** Starts an instance that crashes `crashMs` after it is ready. */
async function startBad(fleet: Fleet, crashMs: number) {
  const { child } = await fleet.start();
  setTimeout(() => child.kill("SIGKILL"), crashMs);
  return { crashed: once(child, "close") };
}

const survives = (bad: readonly { crashed: Promise<unknown> }[], ms: number) =>
  Promise.race([sleep(ms, true), ...bad.map(({ crashed }) => crashed.then(() => false))]);

async function stopWithin({ child }: Writer, graceMs: number): Promise<void> {
  child.kill("SIGTERM");
  const timer = setTimeout(() => child.kill("SIGKILL"), graceMs);
  await once(child, "close");
  clearTimeout(timer);
}

it("survives a bad release and its rollback under Kubernetes", LONG, async () => {
  const minReadyMs = paceOf("app/kubernetes.yaml", /^\s*minReadySeconds: (\d+)/m);
  const fleet = await newFleet();
  const bad = [];
  for (const old of [...fleet.running]) {
    bad.push(await startBad(fleet, 30_000));
    if (!(await survives(bad, minReadyMs))) break;
    void stopWithin(old, 60_000);
  }
  await Promise.all(bad.map(({ crashed }) => crashed));
  await fleet.start();
  expect(fleet.errors).toEqual([]);
  expect(await fleet.violations()).toEqual(NO_VIOLATIONS);
});

it("survives a bad release under Compose, during which an owner is killed", LONG, async () => {
  const minReadyMs = paceOf("app/rollout.sh", /^MIN_READY_SECONDS=(\d+)/m);
  const fleet = await newFleet();
  const [killed, ...old] = fleet.running;
  const bad = await Promise.all([0, 1, 2, 3].map(() => startBad(fleet, 30_000)));
  await fleet.stop(killed!, "SIGKILL");
  if (await survives(bad, minReadyMs)) for (const writer of old) await fleet.stop(writer);
  await Promise.all(bad.map(({ crashed }) => crashed));
  for (const writer of old) {
    await expect.poll(() => fleet.statusOf(writer), POLL).toMatchObject({ role: "owner" });
  }
  expect(await fleet.violations()).toEqual(NO_VIOLATIONS);
});

it("survives a kill in the middle of a rollout with 2 s of grace", LONG, async () => {
  const fleet = await newFleet();
  const [first, killed, ...others] = fleet.running;
  await fleet.start();
  await Promise.all([stopWithin(first!, 2000), fleet.start()]);
  await fleet.stop(killed!, "SIGKILL");
  const killedAt = performance.now();
  await fleet.start();
  console.log(`Ready after the kill: ${Math.round(performance.now() - killedAt)} ms`);
  for (const old of others) await Promise.all([stopWithin(old, 2000), fleet.start()]);
  expect(await fleet.violations()).toEqual(NO_VIOLATIONS);
});

it("keeps new instances ready in a blue/green switch, and prints the stalls", LONG, async () => {
  const fleet = await newFleet();
  const measure = async (name: string, deploy: () => Promise<unknown>) => {
    await sleep(1000);
    fleet.longestWaitMs = 0;
    await deploy();
    console.log(`Slowest write, ${name}: ${Math.round(fleet.longestWaitMs)} ms`);
  };
  await measure("rolling", () => fleet.deploy("start first"));
  await fleet.scaleTo(8);
  const green = fleet.running.slice(4);
  const watch = async () => {
    for (; fleet.running.length > green.length; await sleep(100)) {
      const states = await Promise.all(green.map((writer) => fleet.statusOf(writer)));
      expect(states.filter(({ isReady }) => !isReady)).toEqual([]);
    }
  };
  await measure("blue/green", () => Promise.all([fleet.scaleTo(4), watch()]));
  expect(fleet.errors).toEqual([]);
  expect(await fleet.violations()).toEqual(NO_VIOLATIONS);
});

it("moves an owner to a free machine without an error", LONG, async () => {
  const fleet = new Fleet((await freePorts(1))[0], { strict: "all" });
  onTestFinished(() => fleet.close());
  await Promise.all(["a", "a", "b"].map((machine) => fleet.start({ machine })));
  await fleet.fill(1000);
  const standby = await fleet.start({ machine: "c" });
  await expect
    .poll(() => fleet.statusOf(standby), POLL)
    .toMatchObject({ role: "owner", health: { standbys: 1, availability: { machines: 1 } } });
  expect(fleet.errors).toEqual([]);
  expect(await fleet.violations()).toEqual(NO_VIOLATIONS);
});
