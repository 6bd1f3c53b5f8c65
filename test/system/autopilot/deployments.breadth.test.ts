// Deploys, scales and kills real processes with 20,000 keys, under continuous writes. Set
// RINGLET_DEPLOYMENTS to change the number of rolling deployments in each order, and RINGLET_KEYS
// to change the number of keys. Runs alone.
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { JoinClusterOptions } from "../../../src/runtime/node/exports.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { Fleet, NO_VIOLATIONS } from "./fleet.ts";

const DEPLOYMENTS = Number(process.env.RINGLET_DEPLOYMENTS ?? 1);
const KEYS = Number(process.env.RINGLET_KEYS ?? 20_000);
const LONG = { timeout: 1_800_000 };

async function newFleet(options?: JoinClusterOptions): Promise<Fleet> {
  const fleet = new Fleet(options && (await freePorts(1))[0], options);
  onTestFinished(() => fleet.close());
  return fleet;
}

describe.each([
  ["a ring", { strict: false }],
  ["strict databases", { strict: "all" }],
])("%s", (_, options) => {
  it("shows no error and loses nothing in deployments and scaling", LONG, async () => {
    const fleet = await newFleet(options);
    await fleet.scaleTo(3);
    await fleet.fill(KEYS);
    for (let i = 0; i < DEPLOYMENTS; i++) {
      await fleet.deploy("start first");
      await fleet.deploy("stop first");
    }
    await fleet.scaleTo(10);
    await fleet.scaleTo(3);
    expect(fleet.errors).toEqual([]);
    expect(await fleet.violations()).toEqual(NO_VIOLATIONS);
  });

  it("hands over to a standby, and prints the duration", LONG, async () => {
    const fleet = await newFleet(options);
    await fleet.scaleTo(3);
    await fleet.fill(KEYS);
    await fleet.start();
    const startedAt = performance.now();
    await fleet.stop(fleet.running[0]!);
    console.log(`Handover of ${KEYS} keys: ${Math.round(performance.now() - startedAt)} ms`);
    expect(fleet.errors).toEqual([]);
    expect(await fleet.violations()).toEqual(NO_VIOLATIONS);
  });

  it("replaces a killed owner with a standby, and survives the next kill", LONG, async () => {
    const fleet = await newFleet({ ...options, replaceAfterMs: 3000 });
    await fleet.scaleTo(3);
    await fleet.fill(KEYS);
    const standby = await fleet.start();
    await fleet.stop(fleet.running[0]!, "SIGKILL");
    await expect
      .poll(() => fleet.statusOf(standby), { timeout: 120_000, interval: 500 })
      .toMatchObject({ role: "owner", health: { availability: { members: 1 } } });
    await fleet.stop(fleet.running[0]!, "SIGKILL");
    await expect.poll(() => fleet.run("SET", "after", "kill")).toBe("OK");
    expect(await fleet.violations()).toEqual(NO_VIOLATIONS);
  });

  it("keeps data directories through a reload of workers and a crash of all", LONG, async () => {
    const fleet = await newFleet(options);
    const startOn = (disk: number, host?: string) =>
      fleet.start({ data: join(fleet.folder, `disk${disk}`) }, host);
    const writers = await Promise.all([0, 1, 2].map((disk) => startOn(disk)));
    await fleet.fill(1000);
    await startOn(0, writers[0]!.host);
    await fleet.stop(writers[0]!);
    expect(await fleet.violations()).toEqual(NO_VIOLATIONS);
    expect(fleet.errors).toEqual([]);
    await Promise.all(fleet.running.map((writer) => fleet.stop(writer, "SIGKILL")));
    await Promise.all([0, 1, 2].map((disk) => startOn(disk)));
    expect(await fleet.violations()).toEqual(NO_VIOLATIONS);
  });
});

it("shares a directory between processes that are reloaded and killed", LONG, async () => {
  const fleet = await newFleet();
  await fleet.scaleTo(3);
  await fleet.fill(KEYS);
  await fleet.deploy("start first");
  await fleet.deploy("stop first");
  expect(fleet.errors).toEqual([]);
  for (const old of [...fleet.running]) {
    await fleet.start();
    await fleet.stop(old, "SIGKILL");
  }
  await expect.poll(() => fleet.run("PING")).toBe("PONG");
  expect(await fleet.violations()).toEqual(NO_VIOLATIONS);
});
