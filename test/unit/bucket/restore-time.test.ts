// A restore to a time has the writes that were acknowledged before it, or fails.
import { describe, expect, it } from "vitest";
import { loadAt } from "../../../src/bucket/restore.ts";
import type { Machine } from "../../sim/bucket/machine.ts";
import { SimTable } from "../../sim/bucket/table.ts";
import { BackedUpCluster } from "./backed-up-cluster.ts";
import { failure, Site } from "./site.ts";

const SKEW_MS = 600_000;
const LATE = failure("BUCKET_TIME", /paused or lagging.*--allow-older/);
const UNCONFIRMED = failure("BUCKET_TIME", /has not confirmed.*omit --at/);

/** Gives the store's replies a date, which is `aheadMs` ahead of the real time. */
function withDates(site: Site, machine: Machine, aheadMs = 0): Machine {
  const real = site.machine();
  for (const method of ["get", "list"]) {
    const request = machine.store[method].bind(machine.store);
    machine.store[method] = async (name, options) => {
      const result = await request(name, options);
      options?.onReply?.({ date: Math.floor((real.now() + aheadMs) / 1000) * 1000 });
      return result;
    };
  }
  return machine;
}

/** write() resolves to a real time that lies 3 s after its write, and 3 s before the next one. */
async function writerOn(site: Site, machine = site.machine(), aheadMs = 0) {
  const jump = (ms: number) => machine.process.clock.jump(site.world.nowMs, ms);
  jump(aheadMs);
  const { table, opened } = site.candidate({}, machine);
  const home = await site.result(opened);
  const write = async (value: number) => {
    table.write([0], value);
    await site.world.advance(6000);
    return site.machine().now() - 3000;
  };
  return { jump, write, stop: () => site.result(home.release()) };
}

describe("a paused writer", () => {
  it("makes only the times of its pauses fail, also in later terms", async () => {
    const site = new Site();
    const { machine, table, home, store } = await site.home();
    const pauses: number[] = [];
    for (const value of [1, 2]) {
      await store(100);
      table.write([0], value);
      await site.world.advance(10);
      pauses.push(machine.now());
      machine.freeze(5000);
      await site.world.advance(10_000);
    }
    await site.result(home.release());
    await site.home();
    for (const [index, time] of pauses.entries()) {
      await expect(site.restore(time + 3000)).rejects.toMatchObject(LATE);
      expect(await site.restore(time + 3000, true)).toBe(100);
      expect(await site.restore(time + 7000)).toBe(index + 1);
    }
    expect((await site.inspect()).latePeriods).toHaveLength(2);
  });

  it("is distinguished from an idle one", async () => {
    const site = new Site();
    const { machine, store } = await site.home();
    await store(1);
    await site.world.advance(5000);
    expect(await site.restore(machine.now())).toBe(1);
    machine.freeze(30_000);
    await site.world.advance(5000);
    const time = machine.now();
    await expect(site.restore(time)).rejects.toMatchObject(UNCONFIRMED);
    await site.world.advance(30_000);
    expect(await site.restore(time)).toBe(1);
  });

  it("does not matter in the synchronous mode", async () => {
    const site = new Site();
    const { machine, store } = await site.home({ isSynchronous: true });
    await store(1);
    machine.freeze(60_000);
    await site.world.advance(5000);
    expect(await site.restore(machine.now())).toBe(1);
  });

  it("is noticed if other members have acknowledged the writes", async () => {
    const cluster = await BackedUpCluster.start();
    const { runtime } = cluster.bucket("a");
    const writer = await cluster.writer();
    writer.process!.pause();
    await cluster.ring.settle(2000);
    expect(await cluster.run("SET", "key", "1")).toBe("OK");
    await cluster.ring.settle(2000);
    const time = runtime.now() - 500;
    writer.process!.resume();
    await cluster.ring.settle(5000);
    await expect(cluster.dataOf("a", time)).rejects.toMatchObject(LATE);
    expect(await (await cluster.dataOf("a", runtime.now())).run("GET", "key")).toBe("1");
  });
});

it("a stopped backup does not cover later times, even after it has resumed", async () => {
  const site = new Site();
  const { machine, table, backup } = site.backup();
  table.write([0], 1);
  await site.result(backup.release());
  await site.world.advance(5000);
  const time = machine.now();
  const before = new Map(site.objects);
  await expect(site.restore(time)).rejects.toMatchObject(
    failure("BUCKET_TIME", /backup stopped at.*omit --at.*--allow-older/),
  );
  expect([await site.restore(time, true), await site.restore()]).toEqual([1, 1]);
  expect(site.objects).toEqual(before);
  await site.backup().reach("current");
  await expect(site.restore(time)).rejects.toMatchObject(failure("BUCKET_TIME", "lies in a gap"));
});

describe("a wrong clock", () => {
  it.for([SKEW_MS, -SKEW_MS])("is corrected by the store's dates: %i ms", async (skewMs) => {
    const site = new Site();
    const times: number[] = [];
    for (const aheadMs of [0, skewMs, 0]) {
      const writer = await writerOn(site, withDates(site, site.machine()), aheadMs);
      times.push(await writer.write(times.length + 1));
      writer.jump(skewMs);
      times.push(await writer.write(times.length + 1));
      await writer.stop();
    }
    for (const [index, time] of times.entries()) expect(await site.restore(time)).toBe(index + 1);
    expect(site.logged.join()).toContain(skewMs > 0 ? "is ahead of the store" : "is behind");
  });

  it.for(["a successor", "a step"])("makes restores fail without dates, after %s", async (fix) => {
    const site = new Site();
    const first = await writerOn(site);
    const before = await first.write(1);
    await first.stop();
    let writer = await writerOn(site, site.machine(), SKEW_MS);
    const times = [await writer.write(2)];
    await expect(site.restore(times[0])).rejects.toMatchObject(LATE);
    if (fix === "a step") writer.jump(-SKEW_MS);
    else writer = await writer.stop().then(() => writerOn(site));
    times.push(await writer.write(3));
    await site.world.advance(SKEW_MS);
    const after = await writer.write(4);
    for (const time of times) await expect(site.restore(time)).rejects.toMatchObject(LATE);
    expect([await site.restore(before), await site.restore(after)]).toEqual([1, 4]);
  });

  it("makes a restore fail if it is the store's", async () => {
    const site = new Site();
    const machine = () => withDates(site, site.machine(), 10_000);
    const writer = await writerOn(site, machine());
    for (const value of [1, 2]) await writer.write(value);
    const at = await writer.write(3);
    const reader = machine();
    await expect(
      site.result(loadAt(reader.bucket, new SimTable(reader), { at })),
    ).rejects.toMatchObject(failure("BUCKET_TIME", "ahead of this machine's"));
  });
});
